import Basics
import Posix
import Supervision

/// Reads and follows the logs of a cluster's nodes, including nodes that are added later.
package final class LogFollower {
    private let layout: Layout
    /// The requested nodes; nil for all.
    private let wanted: Set<NodeName>?
    private var files: [NodeName: LogFile] = [:]
    private var watch: FileNotifications?
    /// False until the logs were read once: no event tells of the lines that are older than the watch.
    private var hasReadOnce = false

    package init(_ layout: Layout, nodes wanted: Set<NodeName>?) throws(SystemCallError) {
        self.layout = layout
        self.wanted = wanted
        try findNodes()
    }

    /// The nodes that have a folder, ordered by number.
    package var nodes: [NodeName] {
        files.keys.sorted()
    }

    /// Returns the existing lines in order of time: at most the last `count` of each node, and none before `since`.
    package func history(last count: Int, since: Int64) -> LogMerge {
        let logs = nodes.compactMap { files[$0] }
        for log in logs { log.begin(last: count, since: since, holdsFile: watch != nil) }
        return LogMerge(logs)
    }

    /// Returns the incomplete last lines.
    package func finish() -> [LogLine] {
        nodes.compactMap { files[$0] }.flatMap { $0.finish() }
    }

    /// Starts to watch the logs, so that new lines wake ``next(orUntil:)``.
    package func follow() throws(SystemCallError) {
        watch = try FileNotifications()
        try watchAll()
    }

    /// Waits for new lines and returns them, or nil if one of the descriptors becomes readable. Returns an empty array at the
    /// deadline.
    ///
    /// Returns only a part of a fast-growing log; the next call continues at once.
    package func next(
        orUntil ends: [Int32] = [],
        before deadline: Instant = .distantFuture
    ) throws(SystemCallError) -> [LogLine]? {
        guard let watch else { preconditionFailure("follow() comes first") }
        let readable = try Readable.which(of: ends + [watch.rawValue], until: min(nextPoll, deadline))
        if readable.contains(where: ends.contains) { return nil }
        return try readNewLines()
    }

    /// When to read again even without a notification.
    private var nextPoll: Instant {
        if !hasReadOnce { return .origin }
        let unread = files.values.filter(\.hasMore)
        if unread.isEmpty { return .distantFuture }
        return unread.allSatisfy(\.isUnsettled) ? MonotonicClock.now() + Self.rotationPause : .origin
    }

    /// The pause before reading a log again that is being rotated.
    package static let rotationPause: Duration = .milliseconds(5)

    /// Whether a log has more lines than ``readNewLines()`` has returned.
    package var hasMore: Bool { files.values.contains(where: \.hasMore) }

    /// Readable when ``readNewLines()`` has new lines; nil before ``follow()``.
    package var descriptor: Int32? { watch?.rawValue }

    /// Returns the lines written since the last call, without waiting.
    package func readNewLines() throws(SystemCallError) -> [LogLine] {
        guard let watch else { preconditionFailure("follow() comes first") }
        let changed = try watch.changes()
        let contents = changed.intersection(files.values.map(\.path))
        let hasNewNames = contents.count < changed.count || !hasReadOnce
        hasReadOnce = true
        if hasNewNames { try namesAppeared() }
        return nodes.compactMap { files[$0] }.filter { hasNewNames || $0.hasMore || contents.contains($0.path) }
            .flatMap { $0.readNew() }.merged()
    }

    private func namesAppeared() throws(SystemCallError) {
        try findNodes()
        try watchAll()
    }

    /// Files and folders that do not exist yet are added when their parent folder reports them.
    private func watchAll() throws(SystemCallError) {
        guard let watch else { return }
        // Fail if the descriptors do not suffice. Otherwise the logs that cannot be opened would be left out silently.
        guard files.count + Self.otherDescriptors <= CurrentProcess.maxDescriptors else {
            throw SystemCallError.tooManyFiles("follow", "the logs of \(files.count) nodes")
        }
        try watch.addFolder(layout.directory)
        for file in files.values {
            try watch.addFolder(layout.nodePath(file.node))
            try watch.addFile(file.path)
        }
    }

    /// The descriptors of a follower besides those of the logs: standard streams, watches, the daemon.
    private static let otherDescriptors = 10

    private func findNodes() throws(SystemCallError) {
        for name in try layout.nodesWithFolders() where files[name] == nil && wanted?.contains(name) ?? true {
            files[name] = LogFile(of: name, at: layout.logPath(of: name))
        }
    }
}
