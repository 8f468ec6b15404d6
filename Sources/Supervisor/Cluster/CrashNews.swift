import Basics
import ClusterFiles
import CommandKit
import ControlAPI
import Inspect

/// Tells of each node that crashes or is given up, and of each hook that fails, for `up --foreground` and `--watch`.
struct CrashNews {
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
    mutating func take(besides explained: Set<String>, _ client: ControlClient) throws(Failure) -> [String] {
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
        return news.compactMap { event in
            let labels = roles.read()
            let message = labels.message(of: event)
            if event.kind == .hookFailed { return ReadableText.harmless(message) }
            guard event.kind == .nodeState, let node = event.node else { return nil }
            if event.state == .failed, event.message.hasPrefix("\(node): failed") {
                return message
                    + (failed.first { $0.name == node }.map { Advice.start([$0]).offered("\nStart it again with") }
                        ?? "")
            }
            if event.message.contains("its folder was deleted") { return message }
            guard !explained.contains(node), let reason = event.crash else { return nil }
            let exit = event.message.dropFirst("\(node): ".count)
            let verb = exit.hasPrefix("exit code 0;") ? "exited" : "crashed"
            return "\(labels.label(of: node)) \(verb): \(exit)" + (exit.hasPrefix(reason) ? "" : "\n    \(reason)")
        }
    }
}
