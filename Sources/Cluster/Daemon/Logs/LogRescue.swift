import Basics
import ClusterFiles
import Posix

/// Notices when a node's log leaves its path, and brings the lines that the process writes afterwards back there.
package final class LogRescue {
    /// How long to wait before recreating a deleted log. An `rm -r` that is still running would fail on the new file.
    private static let delay: Duration = .seconds(1)

    private let path: String
    private let writer: () -> Int32?
    private let isFolderOurs: () -> Bool
    private let report: (String) -> Void
    /// The log as it was last seen at its path; nil before the first look.
    private var last: (identity: FileInfo.Identity?, end: Int64)?
    private var stray: StrayLog?
    /// Nothing is copied before this instant.
    private var pauseEnd = Instant.origin

    /// - Parameters:
    ///   - writer: returns the process that has the log as its output; nil if there is none.
    ///   - isFolderOurs: returns whether the log's folder is still the node's.
    ///   - report: called with a sentence for the user.
    init(
        _ path: String,
        writer: @escaping () -> Int32?,
        isFolderOurs: @escaping () -> Bool,
        report: @escaping (String) -> Void
    ) {
        self.path = path
        self.writer = writer
        self.isFolderOurs = isFolderOurs
        self.report = report
    }

    /// The file that the process writes to instead of the log; nil while the log is in its place.
    var strayPath: String? { stray?.watchedPath }

    /// Checks the log, and copies new lines. Returns whether to call again soon, even if nothing is written.
    func look(now: Instant) throws(SystemCallError) -> Bool {
        guard now >= pauseEnd else { return true }
        if stray?.isBack == true { stray = nil }
        if stray == nil { try notice(now: now) }
        guard let stray, isFolderOurs() else { return false }
        return now < pauseEnd ? true : try stray.copy()
    }

    /// Notes the log's new end if `live` is still the same file. If it returns false, call ``look(now:)``.
    func confirm(_ live: LogSegment) -> Bool {
        guard stray == nil, live.identity == last?.identity else { return false }
        last?.end = live.range.upperBound
        return true
    }

    func pause(until end: Instant) { pauseEnd = end }

    /// Copies the last lines, because the process has exited.
    func finish(now: Instant) throws(SystemCallError) {
        if stray == nil, try FileInfo.ifExists(at: path)?.identity != last?.identity { try notice(now: now) }
        guard let log = stray, !log.isBack, isFolderOurs() else { return }
        for _ in 0..<Self.maxLastPortions where try !log.copy() { return }
    }

    /// Children of the process may go on writing for ever.
    private static let maxLastPortions = 64

    private func notice(now: Instant) throws(SystemCallError) {
        let identity = try FileInfo.ifExists(at: path)?.identity
        let end = LogSegment.end(ofLiveFile: path)
        // An adopted process may have lost its log earlier. The file at the path then says how far it was copied.
        let seen = last ?? (nil, end ?? 0)
        let hasChanged = last == nil || identity != seen.identity
        last = (identity, end ?? seen.end)
        guard hasChanged, let writer = writer(), !isOutput(identity, of: writer) else { return }
        if let log = try StrayLog(of: path, writer: writer, last: seen) {
            (stray, pauseEnd) = (log, now + Self.delay)
            if isFolderOurs() { report("node.log was deleted or moved; later lines go to a new node.log") }
        } else if identity == nil, isFolderOurs() {
            report("node.log was deleted or moved, and later lines may be lost until the node is restarted")
        }
    }

    private func isOutput(_ identity: FileInfo.Identity?, of writer: Int32) -> Bool {
        identity != nil && (try? FileInfo(at: "/proc/\(writer)/fd/1", followingLinks: true))?.identity == identity
    }
}
