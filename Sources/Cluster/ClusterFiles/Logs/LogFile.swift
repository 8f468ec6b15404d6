import Basics
import Posix
import Supervision

// The daemon is not in the way between a node and its log. Readers address its bytes by position, counted
// from the first byte ever written.
//
//     LogSegment            one file of a log, with its range of positions
//     LogFile               reads one log across its segments, as LogLines
//     LogFollower           follows the logs of several nodes; LogMerge orders their history by time
//     LineTime, LogGrowth   tell when a line was written: from its text, or else from when the log grew
//     LogRotation           moves old bytes to a new segment while the node keeps writing
//     StrayLog              copies the lines back if the log was deleted or moved
//     LogBackup             puts back the last lines if a starting program erases the log

/// Reads a node's log from a point in its history and follows it through rotation, replacement and truncation.
package final class LogFile {
    /// The permissions of a new log. Other users cannot read it, even in a folder that the user has made.
    package static let mode: UInt32 = 0o600

    /// The size of one read, which bounds the memory for each log.
    private static let portion = 64 << 10
    package let node: NodeName
    package let path: String
    private let timeout: Duration
    /// Whether ``readNew()`` has more to return.
    package private(set) var hasMore = false
    /// Whether the rest can be read only after a running rotation.
    package private(set) var isUnsettled = false
    /// Called if bytes were rotated away before they were read. Without it, a line of ours tells the reader.
    private var missedBytes: (() -> Void)?
    private var current: OpenLog?
    /// Whether the file stays open between two portions of the history. A follower needs that to notice a replacement;
    /// others can read any number of logs with one descriptor.
    private var holdsFile = false
    /// The next position to read, counted from the beginning of the whole log; nil for the beginning of the file.
    private var position: Int64?
    private var historyEnd: Int64 = 0
    /// The position from which bytes are read but not returned.
    private var cutoff: Int64 = .max
    private var earliest: Int64 = .min
    private var unsettledSince: Instant?
    private var splitter: LineSplitter

    /// - Parameter timeout: how long to wait for a rotation, which may have been killed and never end.
    package init(of node: NodeName, at path: String, timeout: Duration = .seconds(5)) {
        self.node = node
        self.path = path
        self.timeout = timeout
        splitter = LineSplitter(node: node)
    }

    // MARK: History

    /// Seeks to the beginning of the last lines, for ``nextOfHistory()``.
    ///
    /// - Parameters:
    ///   - since: skips earlier lines; milliseconds since 1970.
    ///   - holdsFile: whether the log is followed afterwards.
    package func begin(last count: Int, since: Int64 = .min, holdsFile: Bool = false) {
        self.holdsFile = holdsFile
        // Skip the files that were last modified before `since`: they have no wanted lines.
        let segments = LogSegment.all(of: path).filter { $0.modifiedMilliseconds >= since || $0.path == path }
        let tail = LogTail(segments: segments)
        current = nil
        position = segments.isEmpty ? nil : tail.start(ofLast: count)
        historyEnd = tail.end
        var clock = LineClock()
        if let live = segments.last {
            clock.growth = LogGrowth(ofLog: path, end: tail.end, modified: live.modifiedMilliseconds)
        }
        splitter = LineSplitter(node: node, clock: clock)
        earliest = since
    }

    /// Seeks to the beginning, for a search that must not miss a line.
    ///
    /// - Parameter missedBytes: called if a rotation has deleted unread bytes, before this call or later.
    package func beginSearch(holdsFile: Bool = false, missedBytes: @escaping () -> Void) {
        self.missedBytes = missedBytes
        begin(last: .max, holdsFile: holdsFile)
        if position ?? LogSegment.end(ofLiveFile: path) ?? 0 > 0 { missedBytes() }
    }

    /// Returns the next portion of the lines that existed at ``begin(last:since:)``, or nil at the end. Later lines are
    /// for followers: they might never end.
    package func nextOfHistory() -> [LogLine]? {
        guard let position, position < historyEnd else { return nil }
        defer { if !holdsFile { current = nil } }
        let lines = readNew()
        return isUnsettled || hasMore || self.position != position
            ? lines.filter { $0.writtenMilliseconds >= earliest } : nil
    }

    /// Returns the incomplete last line.
    package func finish() -> [LogLine] {
        splitter.finish().filter { $0.writtenMilliseconds >= earliest }
    }

    /// Returns a few last lines, including an incomplete one.
    ///
    /// - Parameter start: an earlier ``end``, before which no line is returned.
    package func tail(lines count: Int, from start: Int64 = 0) -> [LogLine] {
        begin(last: count)
        // A log that is shorter than it was has been replaced.
        if start <= historyEnd { position = position.map { max($0, start) } }
        var lines: [LogLine] = []
        while let more = nextOfHistory() { lines = (lines + more).suffix(count) }
        return (lines + finish()).suffix(count)
    }

    /// Returns the text of the last lines of any log file, such as the daemon's.
    package static func lastLines(_ count: Int, at path: String) -> [String] {
        LogFile(of: .first, at: path).tail(lines: count).map(\.text)
    }

    /// The position behind the last byte, counted from the beginning of the whole log.
    package var end: Int64 { LogTail(segments: LogSegment.all(of: path)).end }

    /// Returns the lines behind an earlier ``end``, or the last of them, including an incomplete one.
    ///
    /// - Parameter end: leaves out the bytes from this position on.
    package func lines(from start: Int64, to end: Int64 = .max, atMostBytes limit: Int64) -> [LogLine] {
        begin(last: 0)
        (historyEnd, cutoff) = (min(historyEnd, end), end)
        defer { cutoff = .max }
        position = max(start, historyEnd - limit)
        var lines: [LogLine] = []
        while let more = nextOfHistory() { lines += more }
        return lines + finish()
    }

    // MARK: Following

    /// Returns unread complete lines, up to a portion; none if the file is missing or unreadable.
    package func readNew() -> [LogLine] {
        hasMore = false
        isUnsettled = false
        var lines: [LogLine] = []
        while let file = current ?? OpenLog(path) {
            current = file
            switch fetch(from: file) {
            case .bytes(let bytes):
                let start = position.map { $0 - Int64(bytes.count) }
                let isNew = start.map { $0 >= historyEnd } ?? true
                let wanted = bytes.dropLast(Int(max(position ?? cutoff, cutoff) - cutoff))
                lines += splitter.take(wanted, at: start, arrival: isNew ? Timestamp.now().milliseconds : nil)
                hasMore = bytes.count == Self.portion
                if hasMore || !leave(file, &lines) { return lines }
            case .unsettled:
                (hasMore, isUnsettled) = (true, true)
                return lines
            case .gone(let first):
                findPassed(first, &lines)
            }
        }
        return lines
    }

    /// Moves from the end of a file to the next one; returns false at the end of the log.
    private func leave(_ file: OpenLog, _ lines: inout [LogLine]) -> Bool {
        if file.segment == nil {
            guard file.isReplaced else { return false }
            if let position, let copy = continuation(of: file) {
                // The new file gets a copy of the old one's lines, and has yet to catch up.
                if position > copy.range.upperBound { return false }
            } else {
                lines += splitter.finish()
                position = nil
            }
        }
        current = nil
        return true
    }

    /// Returns the live file if a ``StrayLog`` copies the replaced file to it.
    private func continuation(of replaced: OpenLog) -> LogSegment? {
        guard replaced.start != nil, OpenLog(path)?.start != nil, let live = LogSegment(path, before: nil),
            live.start <= position ?? .min
        else { return nil }
        return live
    }

    /// Continues in the rotated file with the bytes that have left this one, or at the log's first available byte.
    private func findPassed(_ first: Int64, _ lines: inout [LogLine]) {
        let wanted = position ?? first
        let segment = LogSegment.all(of: path).first { $0.range.upperBound > wanted && $0.range.lowerBound < first }
        let next = max(wanted, segment?.range.lowerBound ?? first)
        if next > wanted {
            lines += splitter.finish()
            if let missedBytes {
                missedBytes()
            } else {
                lines += splitter.take(Array("(\(next - wanted) bytes are no longer available)\n".utf8))
            }
        }
        position = next
        // If the file was renamed meanwhile, the search starts again at the live file.
        if let segment { current = segment.path == path ? nil : OpenLog(segment) }
    }

    // MARK: Reading

    private enum Portion {
        case bytes([UInt8])
        /// The wanted bytes have left this file, which now begins at this position of the log.
        case gone(first: Int64)
        /// A rotation is removing the beginning of the file, so positions are uncertain.
        case unsettled
    }

    /// Reads at ``position``. Discards the result if a rotation moved the file's beginning meanwhile.
    private func fetch(from file: OpenLog) -> Portion {
        let before = file.start
        if isRotating(before) { return .unsettled }
        guard let range = file.range else { return .bytes([]) }
        let start = before?.settled(dataFrom: range.lowerBound) ?? file.segment?.start ?? 0
        // Starts at the beginning of the data if the file was truncated.
        let offset = position.map { $0 - start }.flatMap { $0 > range.upperBound ? nil : $0 } ?? range.lowerBound
        let isGone = offset < range.lowerBound
        let bytes = isGone ? [] : file.read(at: offset, atMost: Self.portion)
        guard file.start == before else { return .unsettled }
        if isGone { return .gone(first: start + range.lowerBound) }
        position = start + offset + Int64(bytes.count)
        return .bytes(bytes)
    }

    private func isRotating(_ start: LogStart?) -> Bool {
        guard let start, start.cut > 0 else {
            unsettledSince = nil
            return false
        }
        let now = MonotonicClock.now()
        let since = unsettledSince ?? now
        unsettledSince = since
        return now - since < timeout
    }
}
