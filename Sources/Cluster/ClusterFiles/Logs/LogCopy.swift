import Basics
import Posix

/// Copies a log, together with its rotated parts, into one file while programs keep writing to it.
package enum LogCopy {
    private static let pause: Duration = .milliseconds(10)
    private static let portionBytes: Int64 = 1 << 20

    /// Makes no file if there is no log.
    ///
    /// - Parameter deadline: ends the wait for a running rotation, because the program may hold the log's lock itself.
    /// - Returns: false if the log was still locked then. The copy is made anyway, but may have a gap.
    /// - Throws: EEXIST if the target's name is taken.
    package static func make(of path: String, at target: String, deadline: Instant) throws(SystemCallError) -> Bool {
        guard try FileInfo.ifExists(at: path) != nil else { return true }
        // This lock keeps a ``LogRotation`` from renaming and shortening the files during the copy.
        let live = try File.open(path, .reading)
        var hasLock = try live.tryLocking()
        while !hasLock, MonotonicClock.now() < deadline {
            _ = try Readable.wait(for: [], until: MonotonicClock.now() + pause)
            hasLock = try live.tryLocking()
        }
        let copy = try File.open(target, .creating, mode: 0o644)
        for segment in LogSegment.all(of: path) {
            let file = try File.open(segment.path, .reading)
            let (start, end) = (segment.range.lowerBound - segment.start, segment.range.upperBound - segment.start)
            for offset in stride(from: start, to: end, by: Int64.Stride(portionBytes)) {
                try copy.writeAll(file.read(offset..<min(offset + portionBytes, end)))
            }
        }
        _ = consume live
        return hasLock
    }
}
