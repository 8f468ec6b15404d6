import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Supervision

/// Tells of each node that crashes or is given up, and of each hook that fails, for `up --foreground` and `--watch`.
struct CrashNotes {
    private let roles: RecordedLabels
    /// Nil once the daemon has exited.
    private var events: EventStream<ClusterEvent>?
    /// Whether the daemon has said that the cluster goes down.
    private(set) var hasSeenShutdown = false

    /// Subscribes, so that no later crash is missed.
    init(_ layout: Layout, _ waiter: DaemonWaiter, _ roles: RecordedLabels) throws(Failure) {
        self.roles = roles
        events = try EventStream(layout, waiter)
    }

    /// Readable when there may be news.
    var descriptor: Int32? { events?.rawValue }

    /// Returns a note for each crash, and for each node that was given up, since the last call.
    ///
    /// - Parameter explained: the nodes that only repeat a crash of which the user has been told.
    mutating func take(besides explained: Set<NodeName>, _ client: ControlClient) throws(Failure) -> [String] {
        var news: [ClusterEvent] = []
        do {
            while let next = try events?.next(until: .origin) {
                if case .end = next { events = nil }
                guard case .event(let event) = next else { break }
                news.append(event)
            }
        } catch {
            // The caller watches the daemon's process itself.
            guard error.exitCode == .noCluster else { throw error }
            events = nil
        }
        if news.contains(where: \.announcesShutdown) { hasSeenShutdown = true }
        // If the daemon has exited meanwhile, there is nothing to advise.
        let failed = news.contains { $0.state == .failed } ? (try? client.status().nodes) ?? [] : []
        return news.compactMap { note(on: $0, besides: explained, failed) }
    }

    /// - Parameter nodes: the status of the nodes, for the advice on one that was given up.
    private func note(on event: ClusterEvent, besides explained: Set<NodeName>, _ nodes: [NodeStatus]) -> String? {
        let labels = roles.read()
        let message = event.message.text(with: labels)
        if event.kind == .hookFailed { return ReadableText.harmless(message) }
        guard event.kind == .nodeState, let node = event.node else { return nil }
        switch event.code {
        case .gaveUp:
            guard let status = nodes.first(where: { $0.name == node }) else { return message }
            return message + Advice.start([status]).instruction("\nStart it again").text(with: labels)
        case .folderDeleted: return message
        case .goingDown, nil: break
        }
        guard !explained.contains(node), let reason = event.crash else { return nil }
        let exit = event.exit
        let verb = exit?.code == 0 ? "exited" : "crashed"
        // The message begins with the node's label at the time of the crash, which need not be the present one.
        let beginsWithNode = event.messageAfterNode != nil
        let details = (beginsWithNode ? message[...].cut(at: ": ")?.after : nil) ?? message[...]
        let line = "\(labels.label(of: node)) \(verb): \(details)"
        // The line already has the exit status.
        return exit?.isExplained == false ? line : "\(line)\n    \(reason.plain)"
    }
}
