import Posix

/// A log that was deleted, moved or replaced while a process writes to it.
///
/// The process keeps writing to the old file, which readers cannot find. This class copies its new lines to a file
/// at the log's path until the process exits. Byte positions (``LogSegment``) continue from the old file, so readers
/// show no line twice, even if the user has renamed the old file to `node.log.1`.
package final class StrayLog {
    /// The most bytes of one ``copy()``, so that a flood of output does not block the caller.
    private static let portionBytes: Int64 = 1 << 20

    private let path: String
    private let file: FileDescriptor
    private let identity: FileInfo.Identity
    /// The position of the file's first byte in the whole log.
    private let start: Int64
    /// The offset of the first byte that is not copied yet.
    private var copied: Int64
    /// The file at the log's path that has got the latest copy.
    private var target: FileInfo.Identity?

    /// Opens the output of a process or its descendants, if that is the log which has left its path; nil if it is not.
    ///
    /// - Parameter last: the log as it was last seen at its path; its `end` is the position from which to copy.
    package init?(
        of path: String,
        writer pid: Int32,
        last: (identity: FileInfo.Identity?, end: Int64)
    ) throws(SystemCallError) {
        let outputs = ProcessTree.members(under: pid).lazy.flatMap { ["/proc/\($0)/fd/1", "/proc/\($0)/fd/2"] }
        let output = outputs.first { output in
            guard let info = try? FileInfo(at: output, followingLinks: true), info.kind == .regular else {
                return false
            }
            return info.identity == last.identity || (try? Directory.linkTarget(output)) == "\(path) (deleted)"
        }
        guard let output else { return nil }
        // This access follows the link in /proc, and allows releasing space.
        let file = try File.open(output, .reopening)
        let info = try FileInfo(of: file, path: path)
        let first = try file.firstData() ?? info.sizeInBytes
        self.path = path
        identity = info.identity
        start = LogStart(of: file)?.settled(dataFrom: first) ?? 0
        copied = min(max(first, last.end - start), info.sizeInBytes)
        self.file = file
        try skipLinesInReplacement(upTo: info.sizeInBytes)
    }

    /// Skips the lines that a tool such as `sed -i` has copied into a new log, but that came after the caller's last look.
    private func skipLinesInReplacement(upTo size: Int64) throws(SystemCallError) {
        guard let found = try FileInfo.ifExists(at: path), found.kind == .regular, found.sizeInBytes > copied,
            found.sizeInBytes <= min(size, copied + Self.portionBytes)
        else { return }
        let range = copied..<found.sizeInBytes
        if try File.open(path, .reading).read(range) == file.read(range) { copied = range.upperBound }
    }

    /// A path by which the file can be watched.
    package var watchedPath: String { "/proc/self/fd/\(file.rawValue)" }

    /// Whether somebody has moved the file back.
    package var isBack: Bool { (try? FileInfo(at: path))?.identity == identity }

    /// Appends a portion of the new bytes to the file at the log's path, and makes that file if it is missing.
    ///
    /// - Returns: whether there were any.
    package func copy() throws(SystemCallError) -> Bool {
        let size = try FileInfo(of: file, path: path).sizeInBytes
        // The file was truncated.
        if size < copied { copied = 0 }
        let range = copied..<min(size, copied + Self.portionBytes)
        if range.isEmpty { return false }
        try prepareTarget()
        try File.open(path, .appending, mode: LogFile.mode).writeAll(file.read(range))
        copied = range.upperBound
        try releaseCopied()
        return true
    }

    /// Puts a file with the right position at the log's path, unless somebody else has written there.
    private func prepareTarget() throws(SystemCallError) {
        let found = try FileInfo.ifExists(at: path)
        if let found, found.identity == target || found.kind != .regular || found.sizeInBytes > 0 { return }
        // Followers must find the note as soon as they find the file.
        let unfinished = "\(path).part"
        try File.remove(unfinished)
        let new = try File.open(unfinished, .creating, mode: found?.mode ?? LogFile.mode)
        try LogStart(position: start).note(on: file)
        try LogStart(position: start + copied).note(on: new)
        try File.rename(unfinished, to: path)
        target = try FileInfo(of: new, path: path).identity
    }

    /// Frees the space of a deleted file, which no rotation reaches. A moved file is the user's, and stays whole.
    private func releaseCopied() throws(SystemCallError) {
        // The latest bytes stay for followers that still read this file.
        let end = copied - Self.portionBytes
        guard end > 0, try file.nameCount() == 0 else { return }
        do {
            try file.releaseSpace(0..<end)
        } catch let error where error.isUnsupported {
            // If releasing fails, the space is freed when the process exits.
        }
    }
}
