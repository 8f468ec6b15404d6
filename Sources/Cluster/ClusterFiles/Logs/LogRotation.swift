import Posix

/// Moves the older part of a log into `node.log.1`, `.2` and so on, while programs keep writing to it.
///
/// Programs hold an open descriptor of their log, so the file itself has to stay. Its older bytes are copied into
/// another file and then removed from its beginning (FALLOC_FL_COLLAPSE_RANGE). Programs append, so whatever they write
/// meanwhile lands at the new end: nothing is lost, and no program has to reopen its log. If the file system cannot
/// remove bytes, their space is released, and the file keeps its apparent size with zeros at the beginning. If it cannot
/// do that either, the log is copied and truncated, which loses what is written between the last look and the cut.
///
/// If the rotation is killed, some bytes may exist in two files. Readers detect that from the files' notes and show
/// nothing twice.
package struct LogRotation {
    /// The hidden verb that performs a rotation in a process of its own, so that a slow disk does not delay the daemon.
    package static let verb = "rotate-log"

    package let path: String
    /// The size at which a log is rotated, and the size of the rotated files.
    package let maxSizeBytes: Int64
    /// How many rotated files are kept.
    package let keep: Int

    package init(path: String, maxSizeBytes: Int64, keep: Int) {
        self.path = path
        self.maxSizeBytes = maxSizeBytes
        self.keep = keep
    }

    /// Returns the size of a log without released space, or nil if there is no such file.
    package static func liveBytes(of path: String) throws(SystemCallError) -> Int64? {
        guard let info = try FileInfo.ifExists(at: path), info.kind == .regular else { return nil }
        let file = try File.open(path, .reading)
        return try info.sizeInBytes - (file.firstData() ?? info.sizeInBytes)
    }

    /// Rotates the log if it is large enough and no other rotation is running.
    package func perform() throws(SystemCallError) {
        let file = try File.open(path, .updating)
        guard try file.tryLocking() else { return }
        let size = try FileInfo(of: file, path: path).sizeInBytes
        let first = try file.firstData() ?? size
        let start = LogStart(of: file)?.settled(dataFrom: first) ?? 0
        guard size - first >= maxSizeBytes else { return }
        guard try canReleaseSpace(of: file, size: size) else {
            for piece in pieces(first..<size) { try save(piece, of: file, at: start + piece.lowerBound) }
            return try truncate(file, savedUpTo: size, at: start)
        }
        // Only whole blocks can be removed, and never all of the file.
        let end = (size - 1) / Self.blockBytes * Self.blockBytes
        guard end > first else { return }
        for piece in pieces(first..<end) { try save(piece, of: file, at: start + piece.lowerBound) }
        try takeAway(first..<end, of: file, at: start)
    }

    /// Tests whether the file system can release space. The test uses a range far behind the file's end, where nothing
    /// is lost.
    private func canReleaseSpace(of file: borrowing FileDescriptor, size: Int64) throws(SystemCallError) -> Bool {
        let offset = size + 1 << 30
        do {
            try file.releaseSpace(offset..<offset + Self.blockBytes)
            return true
        } catch let error where error.isUnsupported {
            return false
        }
    }

    /// Empties the log. What was written while it was being saved goes to the end of the newest rotated file.
    private func truncate(_ file: borrowing FileDescriptor, savedUpTo saved: Int64, at start: Int64)
        throws(SystemCallError)
    {
        var rest: [UInt8] = []
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 64 << 10, alignment: 1)
        defer { buffer.deallocate() }
        while rest.count < Self.maxCaughtUpBytes {
            let count = try file.read(into: buffer, at: saved + Int64(rest.count))
            if count == 0 { break }
            rest += buffer[..<count]
        }
        try file.truncate(toBytes: 0)
        if keep > 0 { try File.open("\(path).1", .appending, mode: LogFile.mode).writeAll(rest) }
        try LogStart(position: start + saved + Int64(rest.count)).note(on: file)
    }

    /// The most new bytes to copy before truncating, because a program may write faster than the rotation reads.
    private static let maxCaughtUpBytes = 64 << 20

    /// A multiple of the block size of all file systems that can remove blocks.
    private static let blockBytes: Int64 = 4 << 10

    /// Returns the part of a range that is kept, in pieces of the maximum size, the oldest first.
    private func pieces(_ range: Range<Int64>) -> [Range<Int64>] {
        var pieces: [Range<Int64>] = []
        var upper = range.upperBound
        while upper > range.lowerBound, pieces.count < keep {
            let lower = max(range.lowerBound, upper - max(maxSizeBytes, Self.blockBytes))
            pieces.append(lower..<upper)
            upper = lower
        }
        return pieces.reversed()
    }

    /// Saves a piece as the newest rotated file and drops the oldest.
    private func save(
        _ piece: Range<Int64>,
        of file: borrowing FileDescriptor,
        at position: Int64
    ) throws(SystemCallError) {
        try Self.addPart(to: path, at: position, keep: keep) { part throws(SystemCallError) in
            try file.copy(piece, to: part)
        }
    }

    /// Makes a new `.1` of a log, whose first byte has this position, and drops the oldest part.
    static func addPart(
        to path: String,
        at position: Int64,
        keep: Int,
        fill: (borrowing FileDescriptor) throws(SystemCallError) -> Void
    ) throws(SystemCallError) {
        let unfinished = "\(path).part"
        try File.remove(unfinished)
        do {
            let part = try File.open(unfinished, .creating, mode: LogFile.mode)
            try fill(part)
            try LogStart(position: position).note(on: part)
            for number in stride(from: keep - 1, to: 0, by: -1) { try shift(number, of: path) }
            try File.rename(unfinished, to: "\(path).1")
        } catch {
            try File.remove(unfinished)
            throw error
        }
    }

    private static func shift(_ number: Int, of path: String) throws(SystemCallError) {
        do {
            try File.rename("\(path).\(number)", to: "\(path).\(number + 1)")
        } catch let error where error.isNoSuchPath {
            // A missing file is no error: the log has not been rotated that often yet.
        }
    }

    private func takeAway(
        _ range: Range<Int64>,
        of file: borrowing FileDescriptor,
        at start: Int64
    ) throws(SystemCallError) {
        let unchanged = LogStart(position: start)
        let hasNotes = try LogStart(position: start, cut: range.upperBound, isReleasing: true).note(on: file)
        do {
            try file.releaseSpace(range)
        } catch {
            if hasNotes { try unchanged.note(on: file) }
            throw error
        }
        // Without notes readers could not follow the bytes to their new positions.
        guard hasNotes else { return }
        try LogStart(position: start, cut: range.upperBound).note(on: file)
        do {
            try file.removeStart(bytes: range.upperBound)
        } catch {
            // Readers skip the released space, and positions stay the same.
            try unchanged.note(on: file)
            return
        }
        try LogStart(position: start + range.upperBound).note(on: file)
    }
}
