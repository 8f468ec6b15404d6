import Basics
import Posix

/// Copies a log, together with its rotated parts, into one file while programs keep writing to it.
package enum LogCopy {
    /// How long to wait for a running rotation. The wait has a limit, because the program may hold the lock itself.
    private static let timeout: Duration = .seconds(10)
    private static let pause: Duration = .milliseconds(10)
    private static let portionBytes: Int64 = 1 << 20

    /// Makes no file if there is no log.
    ///
    /// - Throws: EEXIST if the target's name is taken.
    package static func make(of path: String, at target: String) throws(SystemCallError) {
        guard try FileInfo.ifExists(at: path) != nil else { return }
        // This lock keeps a ``LogRotation`` from renaming and shortening the files during the copy.
        let live = try File.open(path, .reading)
        let deadline = MonotonicClock.now() + timeout
        while try !live.tryLocking(), MonotonicClock.now() < deadline {
            _ = try Readable.wait(for: [], until: MonotonicClock.now() + pause)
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
    }
}
