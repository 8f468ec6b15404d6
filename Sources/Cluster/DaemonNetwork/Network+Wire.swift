import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import WireCalls
import WireModel

/// The wire process relays the nodes' traffic. These methods start and stop it, send it requests, and handle its reports.
extension Network {
    /// Takes over the wire process of an earlier daemon, or starts one. Call this before any node is started or adopted.
    package func start(after record: ClusterRecord?, mayStartWire: Bool) {
        wire.takeOverOrStart(after: record, mayStart: mayStartWire)
    }

    /// Waits until an earlier daemon's wire process has returned the nodes' calls. Until then it has their only
    /// descriptors, and the address book is incomplete.
    package func awaitHandover() { wire.process.readReports { !wire.isTakingOver } }

    package var isTakingOver: Bool { wire.isTakingOver }

    package func willStop() { wire.restarts = false }

    package func stop() {
        intercepted.removeAll()
        traps.releaseAll()
        wire.stop()
    }

    // MARK: Requests

    /// Throws if the nodes need a wire process, and none runs.
    ///
    /// - Parameter purpose: what the client wants, such as `faults`.
    package func require(for purpose: String) throws(APIError) {
        guard wire.isNeeded, !hasWire else { return }
        let why = wire.obstacle ?? "the wire process has not started"
        throw APIError(.conflict, "\(purpose) are not available, because \(why)")
    }

    /// Throws unless a wire process runs, even if the nodes could do without one.
    package func requireWire(for purpose: String) throws(APIError) {
        try require(for: purpose)
        if hasWire { return }
        throw APIError(
            .conflict,
            "\(purpose) need `wire: all` in cluster.yaml; start again with: supervisor down --keep && supervisor up"
        )
    }

    /// - Throws: if a wire is missing that carries the nodes' messages, or that gives them separate hosts.
    package func requireForNodes() throws(APIError) {
        if let only = plan.carrier.onlyProtocol { try requireWire(for: "nodes that speak \(only.name)") }
        guard plan.hosts == .separate,
            let reason = hasWire ? Loopback.obstacle : wire.obstacle ?? "its process has not started"
        else { return }
        throw APIError(
            .configuration,
            "`hosts: separate` needs the supervisor to intercept connections, which is not possible here: "
                + "\(reason)\n"
                + "If you cannot fix that, let all nodes share this machine's address, each with its own port. "
                + "Delete `hosts` and `worker.port` from cluster.yaml. "
                + "Then replace the fixed port number in the nodes' commands and files with {{port}}"
        )
    }

    /// - Throws: if no wire process can forward the ports of `publish`.
    package func requireForPublishing() throws(APIError) {
        if opensPublishedPorts { try requireWire(for: "the ports of `publish`") }
    }

    package func sync(request: Int) {
        syncs.requested = request
        wire.process.send(.sync(request: request))
    }

    /// Whether the wire process has answered this sync request or a later one; true without a wire.
    package func hasSynced(_ request: Int) -> Bool { !hasWire || syncs.answered >= request }

    package func requestTraffic() {
        traffic.request(now: loop.now) { wire.process.send(.reportTraffic) }
    }

    /// Tells the wire process whether a client reads the messages.
    package func setHasReaders(_ hasReaders: Bool) {
        self.hasReaders = hasReaders
        wire.process.send(.watched(hasReaders))
    }

    /// Gives the wire process the standard input and output of a node.
    package func handOver(_ order: PipeOrder, input: Int32, output: Int32) {
        wire.process.send(.pipes(order), owning: [input, output])
    }

    // MARK: Reports

    private var recovery: WireRecovery {
        WireRecovery(endpoints: endpoints.all, intercepted: intercepted.all, book: book, report: report)
    }

    func handle(_ event: WireSupervisor.Event) {
        switch event {
        case .started:
            for calls in intercepted.all { calls.shareWithWire() }
            publishPorts()
            wire.process.send(.faults(faults))
            wire.process.send(.sync(request: syncs.requested))
        // The nodes of an earlier daemon are known only in the next turn.
        case .failedToStart: loop.schedule(at: loop.now) { [weak self] in self?.recovery.reportUnanswered() }
        case .exited:
            traffic = TrafficPoll()
            for calls in intercepted.all { calls.takeBackFromWire() }
            traps.releaseAll()
            links.wireExited()
            for id in book.crossings.keys { connector.guarded.closed(id) }
            report(.wireExited)
        case .crashed:
            let text: Sentence =
                "the wire process has exited; connections between nodes were closed, and bytes count from 0 again"
            report(.warning(text, node: nil))
        }
    }

    func received(_ news: WireReport, _ descriptors: inout ReceivedDescriptors) {
        switch news {
        case .hello: isInHandover = true
        case .complete: completeHandover()
        case .calls(let node, let pid): intercepted.takeBack(&descriptors, of: node, pid: pid)
        case .call(let pid, let bytes):
            if let call = InterceptedCall(bytes: bytes) { intercepted[pid: pid]?.answer(call) }
        case .answering(let pid, let call): intercepted[pid: pid]?.latest = call
        case .cannotReceive(let pid): intercepted[pid: pid]?.takeBackFromWire()
        case .book(let change): DaemonLog.noting { apply(try BookChange(decoding: change)) }
        case .sendsDatagrams(let from, let to, let areTyped):
            links.sendsDatagrams(from: from, to: to, areTyped: areTyped)
        case .overflowed(let from, let to, let count, let reason):
            links.overflowed(from: from, to: to, count: count, reason: reason)
        case .lateness(let late): lateness.reported(late, now: loop.now)
        case .relaying(let id, let from, let to): links.adopt(id, from: from, to: to)
        case .synced(let request):
            syncs.answered = request
            report(.answered)
        case .traffic(let nodes):
            traffic.answered(nodes)
            report(.answered)
        case .closed(let id):
            links.closed(id)
            connector.guarded.closed(id)
        case .speaks(let id, let form): links.speaks(id, form)
        case .sprung(let id, let from, let to, let type, let summary):
            traps.sprung(id, from: from, to: to, type: type, summary: summary)
        case .met(let revision, let contacts): connector.contacts.reported(contacts, before: revision)
        case .loop(let senders): report(.loop(senders: senders, beganBeforeThisDaemon: isInHandover))
        case .pipes(let pipes): report(.pipes(pipes))
        case .messages(let batch):
            report(.messages(batch))
            DaemonLog.noting { try batch.withUnsafeBytes(links.noteSenders) }
        }
    }

    private func apply(_ change: BookChange) {
        switch change {
        // This daemon's configuration decides about these.
        case .loopback, .added, .placed, .aliased: break
        case .crossed(let id, let crossing?): connector.guarded.opened(id, crossing)
        default: book.apply(change)
        }
        if case .usedOutsideServer = change, !isInHandover { warnOfOutsideServers() }
    }

    /// Finishes a start or a takeover, once the wire process has returned everything that it kept.
    private func completeHandover() {
        isInHandover = false
        wire.replaceIfIncompatible()
        wire.process.send(.faults(faults))
        setHasReaders(hasReaders)
        recovery.reportUnanswered()
        // A new wire process reports at once, when the first nodes are just starting and have nothing to repair.
        guard exchange(&wire.isTakingOver, with: false), hasWire else { return }
        wire.shareBook()
        // The book names only unusual places and aliases, and the earlier daemon may have had other ones.
        for node in endpoints.all.map(\.settings) {
            wire.share(.placed(node: node.name, node.place))
            wire.share(.aliased(node: node.name, book.aliases.byNode[node.name] ?? NodeAliases()))
        }
        publishPorts()
        // The wire process does not know of exits that no daemon has seen.
        for node in endpoints.all where node.pid == nil { exited(node.settings.name) }
        recovery.enterUnknownListeners()
        recovery.closeUnobservedConnections()
    }
}
