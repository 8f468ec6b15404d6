import Posix

/// A copy of a log's last lines, taken before a program starts, in case the program truncates or deletes the log.
///
/// `server > node.log` and `rm *.log` in a start script would otherwise erase the reason of the last crash.
package struct LogBackup {
    /// Enough for a stack trace. Each restart has to read this much.
    private static let maxBytes: Int64 = 32 << 10

    private let path: String
    private let identity: FileInfo.Identity
    /// The positions of ``bytes`` in the log.
    private let range: Range<Int64>
    private let bytes: [UInt8]

    /// Returns nil if the log is empty or missing.
    package init?(of path: String) {
        guard let live = LogSegment(path, before: nil), let file = OpenLog(live) else { return nil }
        let end = live.range.upperBound
        let start = max(live.range.lowerBound, end - Self.maxBytes)
        let read = file.read(at: start - live.start, atMost: Int(end - start))
        guard !read.isEmpty, read.count == end - start else { return nil }
        let firstWholeLine = start == live.range.lowerBound ? nil : read.dropLast().firstIndex(of: UInt8(ascii: "\n"))
        bytes = firstWholeLine.map { Array(read[($0 + 1)...]) } ?? read
        range = (end - Int64(bytes.count))..<end
        identity = live.identity
        self.path = path
    }

    /// Whether the live file shows that nothing is lost, which is the usual case and quick to find out.
    package var isIntact: Bool { LogSegment(path, before: nil).map(accountsForBytes) ?? false }

    /// Saves the bytes as the newest rotated part if the log has lost them, and returns whether it had.
    package func restoreIfErased(keep: Int) throws(SystemCallError) -> Bool {
        if LogSegment.all(of: path).contains(where: accountsForBytes) { return false }
        let live = try File.open(path, .updating)
        // A running rotation moves the bytes.
        guard try live.tryLocking() else { return false }
        try LogRotation.addPart(to: path, at: range.lowerBound, keep: keep) { part throws(SystemCallError) in
            try part.writeAll(bytes)
        }
        // Readers order the files by their positions.
        if LogStart(of: live)?.position ?? 0 < range.upperBound {
            try LogStart(position: range.upperBound).note(on: live)
        }
        return true
    }

    /// Whether a file has the bytes, or has had them until a rotation, or is the log under the name of a part.
    private func accountsForBytes(_ segment: LogSegment) -> Bool {
        if segment.identity == identity, segment.path != path || segment.range.lowerBound > range.lowerBound {
            return true
        }
        return OpenLog(segment)?.read(at: range.lowerBound - segment.start, atMost: bytes.count) == bytes
    }
}
