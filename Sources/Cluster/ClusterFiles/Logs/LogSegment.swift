import Glibc
import Posix

/// A file of a log, and the range of the whole log that it contains.
///
/// Positions count from the first byte ever written. Rotation moves older bytes into other files and removes them from
/// the beginning of the live file. A note on each file, the extended attribute ``startAttribute``, stores the position
/// of its first byte.
package struct LogSegment: Equatable {
    /// The extended attribute with a ``LogStart``.
    package static let startAttribute = "user.supervisor.start"

    package let path: String
    /// The position of the file's first byte, released or not.
    package let start: Int64
    /// The positions of the bytes in the file.
    package let range: Range<Int64>
    package let modifiedMilliseconds: Int64
    package let identity: FileInfo.Identity

    /// Returns the files of a log, the oldest first. Skips unreadable ones.
    ///
    /// A file without a note, as on file systems without extended attributes, is assumed to end where the next one
    /// begins.
    package static func all(of path: String) -> [LogSegment] {
        var segments: [LogSegment] = []
        // During a rotation one number may be missing.
        var (number, missing) = (0, 0)
        while missing < 2 {
            let name = number == 0 ? path : "\(path).\(number)"
            if let segment = LogSegment(name, before: segments.last?.range.lowerBound) {
                segments.append(segment)
            } else {
                missing += 1
            }
            number += 1
        }
        // After a killed rotation some bytes are in two files; the newer file counts.
        return segments.reversed().filter { !$0.range.isEmpty }
    }

    /// Returns the position behind the last byte of a log's live file; nil if there is no such file.
    package static func end(ofLiveFile path: String) -> Int64? { LogSegment(path, before: nil)?.range.upperBound }

    /// - Parameter next: where the next file begins; nil for the live file.
    init?(_ path: String, before next: Int64?) {
        guard let file = try? File.open(path, .reading), let info = try? FileInfo(of: file, path: path) else {
            return nil
        }
        let size = info.sizeInBytes
        let offset = (try? file.firstData()) ?? size
        let start = LogStart(of: file)?.settled(dataFrom: offset) ?? next.map { $0 - size } ?? 0
        let first = start + offset
        let end = max(first, min(start + size, next ?? .max))
        self.path = path
        self.start = start
        range = first..<end
        modifiedMilliseconds = info.modifiedMilliseconds
        identity = info.identity
    }
}

/// The note on a log file.
///
/// A rotation first releases the bytes at the beginning of a file, which then read as zeros, and then removes them. If
/// it is killed, the note shows the step, and the file shows how far it came.
struct LogStart: Equatable {
    private static let releasing = "releasing"

    /// The position of the file's first byte.
    let position: Int64
    /// How many bytes are being removed.
    let cut: Int64
    /// Whether the bytes are still being released, and none is removed yet.
    let isReleasing: Bool

    init(position: Int64, cut: Int64 = 0, isReleasing: Bool = false) {
        self.position = position
        self.cut = cut
        self.isReleasing = isReleasing
    }

    init?(of file: borrowing FileDescriptor) {
        guard let words = file.attribute(LogSegment.startAttribute)?.split(separator: " ") else { return nil }
        guard let position = words.first.flatMap({ Int64($0) }), position >= 0, words.count <= 3 else { return nil }
        let cut = words.count > 1 ? Int64(words[1]) ?? 0 : 0
        self.init(position: position, cut: max(0, cut), isReleasing: words.last == Self.releasing[...])
    }

    /// The position, followed by ``cut`` if bytes are being removed, followed by a word while they are being released.
    var text: String {
        if cut == 0 { return "\(position)" }
        return "\(position) \(cut)" + (isReleasing ? " \(Self.releasing)" : "")
    }

    /// Writes the note on a file. Returns false if the file system does not support extended attributes.
    @discardableResult
    func note(on file: borrowing FileDescriptor) throws(SystemCallError) -> Bool {
        do {
            try file.setAttribute(LogSegment.startAttribute, to: text)
            return true
        } catch let error where error.code == EOPNOTSUPP {
            return false
        }
    }

    /// Returns the position of the file's first byte, however far the rotation came.
    ///
    /// - Parameter first: the offset of the file's first data.
    func settled(dataFrom first: Int64) -> Int64 {
        // If the bytes were not removed yet, the file has data only behind them.
        isReleasing || first >= cut ? position : position + cut
    }
}

/// Finds the last lines of a log by reading backwards.
struct LogTail {
    private static let blockBytes: Int64 = 64 << 10

    let segments: [LogSegment]

    var end: Int64 { segments.last?.range.upperBound ?? 0 }

    /// Returns where the last lines begin, or the beginning of the log if there are fewer.
    ///
    /// A line longer than ``LineSplitter/maxLineBytes`` counts as several.
    func start(ofLast count: Int) -> Int64 {
        let first = segments.first?.range.lowerBound ?? 0
        if count == .max { return first }
        if count == 0 { return end }
        var search = Search(count: count, end: end)
        for segment in segments.reversed() {
            guard let file = try? File.open(segment.path, .reading) else { return search.lineStart }
            let firstData = (try? file.firstData()) ?? .max
            let start = LogStart(of: file)?.settled(dataFrom: firstData) ?? segment.start
            var upper = segment.range.upperBound
            while upper > segment.range.lowerBound {
                let lower = max(segment.range.lowerBound, upper - Self.blockBytes)
                guard let block = Self.read(lower..<upper, of: file, at: start) else { return search.lineStart }
                if let found = search.scan(through: block, at: lower) { return found }
                upper = lower
            }
        }
        return first
    }

    private static func read(_ range: Range<Int64>, of file: borrowing FileDescriptor, at start: Int64) -> [UInt8]? {
        var block = [UInt8](repeating: 0, count: Int(range.upperBound - range.lowerBound))
        let count = try? block.withUnsafeMutableBytes { try file.read(into: $0, at: range.lowerBound - start) }
        return count == block.count ? block : nil
    }

    /// Counts lines backwards through a log.
    private struct Search {
        private var left: Int
        private let end: Int64
        /// Where the last counted line begins.
        private(set) var lineStart: Int64

        init(count: Int, end: Int64) {
            left = count
            self.end = end
            lineStart = end
        }

        /// Searches the block before the previous one. Returns the position of the first wanted line, once found.
        mutating func scan(through block: [UInt8], at position: Int64) -> Int64? {
            for index in block.indices.reversed() {
                let next = position + Int64(index) + 1
                let isLineStart = block[index] == UInt8(ascii: "\n") && next < end
                guard isLineStart || lineStart - next >= Int64(LineSplitter.maxLineBytes) else { continue }
                lineStart = next
                left -= 1
                if left == 0 { return next }
            }
            return nil
        }
    }
}

/// An open file of a log.
package final class OpenLog {
    /// Nil for the live file.
    let segment: LogSegment?
    private let path: String
    private let descriptor: FileDescriptor
    private let identity: FileInfo.Identity

    /// Opens the live file; fails if it is missing or unreadable.
    package convenience init?(_ path: String) {
        self.init(path, nil)
    }

    /// Opens a rotated file; fails if it is gone.
    convenience init?(_ segment: LogSegment) {
        self.init(segment.path, segment)
    }

    private init?(_ path: String, _ segment: LogSegment?) {
        do throws(SystemCallError) {
            descriptor = try File.open(path, .reading)
            identity = try FileInfo(of: descriptor, path: path).identity
        } catch {
            return nil
        }
        self.path = path
        self.segment = segment
    }

    /// The file's note.
    var start: LogStart? { LogStart(of: descriptor) }

    /// The offsets of the file's data, without released space; nil if the file cannot be examined.
    var range: Range<Int64>? {
        guard let size = try? FileInfo(of: descriptor, path: path).sizeInBytes else { return nil }
        let first = (try? descriptor.firstData()) ?? size
        return min(first, size)..<size
    }

    /// The position behind the live file's last byte; nil while a rotation makes it uncertain.
    package var end: Int64? {
        let before = start
        guard before?.cut ?? 0 == 0, let info = try? FileInfo(of: descriptor, path: path), start == before else {
            return nil
        }
        return (before?.position ?? 0) + info.sizeInBytes
    }

    /// Whether the file was replaced by another one with the same name.
    var isReplaced: Bool {
        guard let now = try? FileInfo.ifExists(at: path, followingLinks: true) else { return false }
        return now.identity != identity
    }

    /// Returns up to `count` bytes from an offset; none if reading fails.
    func read(at offset: Int64, atMost count: Int) -> [UInt8] {
        var buffer = [UInt8](repeating: 0, count: count)
        let count = (try? buffer.withUnsafeMutableBytes { try descriptor.read(into: $0, at: offset) }) ?? 0
        buffer.removeLast(buffer.count - count)
        return buffer
    }
}
