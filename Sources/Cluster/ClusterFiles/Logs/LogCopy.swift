import Basics
import Posix

/// Copies a log, together with its rotated parts, into one file while programs keep writing to it.
package enum LogCopy {
    private static let pause: Duration = .milliseconds(10)
    private static let portionBytes: Int64 = 1 << 20

    /// Makes no file if there is no log.
    ///
    /// - Parameter deadline: ends the wait for a running rotation, because the program may hold the log's lock itself.
    /// - Returns: false if the copy may have a gap: the log was still locked then, or a part could not be read.
    /// - Throws: EEXIST if the target's name is taken.
    package static func make(of path: String, at target: String, masking secrets: Secrets? = nil, deadline: Instant)
        throws(SystemCallError) -> Bool
    {
        guard try FileInfo.ifExists(at: path) != nil else { return true }
        // This lock keeps a ``LogRotation`` from renaming and shortening the files during the copy.
        let live = try File.open(path, .reading)
        var hasLock = try live.tryLocking()
        while !hasLock, MonotonicClock.now() < deadline {
            _ = try Readable.wait(for: [], until: MonotonicClock.now() + pause)
            hasLock = try live.tryLocking()
        }
        let copy = try File.open(target, .creating, mode: LogFile.mode)
        var isWhole = hasLock
        do throws(SystemCallError) {
            for segment in LogSegment.all(of: path) {
                if try !append(segment, to: copy) { isWhole = false }
            }
            try secrets?.mask(fileAt: target)
        } catch {
            // An unfinished copy still has its secrets.
            if secrets != nil { _ = try File.remove(target) }
            throw error
        }
        _ = consume live
        return isWhole
    }

    /// Appends a segment to the copy. Returns false if its file is missing, unreadable or shorter than expected.
    static func append(_ segment: LogSegment, to copy: borrowing FileDescriptor) throws(SystemCallError) -> Bool {
        guard let file = OpenLog(segment) else { return false }
        var position = segment.range.lowerBound
        while position < segment.range.upperBound {
            let count = min(portionBytes, segment.range.upperBound - position)
            let bytes = file.read(at: position - segment.start, atMost: Int(count))
            if bytes.isEmpty { return false }
            try copy.writeAll(bytes)
            position += Int64(bytes.count)
        }
        return true
    }
}
