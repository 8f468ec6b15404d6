import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

/// What `status` says about the network.
extension Network {
    private static let searchedLogLines = 200

    package var hasDatagrams: Bool { links.hasDatagrams }
    package var connectsOnDemand: Bool { links.connectsOnDemand }
    package var hasSeenWebSocket: Bool { links.hasSeenWebSocket }
    /// Whether nodes have spoken anything but WebSocket and HTTP, the two protocols that carry transactions.
    package var hasSeenOtherProtocol: Bool { links.hasSeenOtherProtocol }
    /// What the traffic shows of programs that do not dial again.
    package var notesOnLostLinks: [Sentence] { links.notes }

    package var onDemandLinks: Set<NodePair> { links.onDemandLinks }
    /// The latest attempts to connect to another node that have failed, the oldest first.
    package var failedDials: [FailedDial] { connector.failures.dials }

    package func onDemandPeers(of node: NodeName) -> Set<NodeName> { links.onDemandPeers(of: node) }

    /// Fills in the wire, the nodes' sockets, and what faults do not reach.
    package func describe(in status: inout ClusterStatus) {
        let remarks = book.remarks
        status.unreached = intercepted.notes + remarks.filter(\.limitsFaults).map(\.sentence)
        if let noteOnOutsideServers { status.unreached.append(noteOnOutsideServers) }
        status.hasClient = hasClient
        status.traps = traps.all
        status.hasSharedSocket = book.hasSharedSocket
        status.interruptions = intercepted.interrupted.sentences(among: endpoints.all) { node in
            LogFile(of: node, at: layout.logPath(of: node), timeout: .zero).tail(lines: Self.searchedLogLines).map(
                \.text
            )
        }
        status.caveats = remarks.filter { !$0.limitsFaults }.map(\.sentence) + links.overflows + status.interruptions
        if let obstacle = wire.obstacle {
            status.notes.append(
                "the supervisor cannot show the nodes' messages or inject network faults, because \(obstacle)"
            )
        }
        status.notes += notesOnUnguarded + status.unreached + status.caveats
        // The nodes may have begun to talk only after the fault was set.
        let obstacle = firstObstacle(to: faults.impaired)
        if let obstacle { status.notes.append("one of your faults does not fit the traffic: \(obstacle)") }
        status.voidFault = voidFault ?? obstacle
        status.notes += lateness.notes(now: loop.now) + links.fullLines
        if hasWire { status.wirePID = wire.process.pid.map(Int.init) }
        if endpoints.all.contains(where: \.settings.place.delaysMessages) { status.lateness = lateness.total }
        guard intercepts else { return }
        var open = OpenSockets(book)
        for (index, node) in status.nodes.enumerated() {
            status.nodes[index].listens = open.described(of: node.name)
            guard let calls = node.pid.flatMap({ intercepted[pid: $0] }) else { continue }
            status.nodes[index].guardedPID = calls.signalGuard.guardedProcess(under: calls.pid).map(Int.init)
        }
    }

    func warnOfOutsideServers() {
        guard !hasWarnedOfOutsideServers, let noteOnOutsideServers else { return }
        hasWarnedOfOutsideServers = true
        report(.warning(noteOnOutsideServers, node: nil))
    }

    /// The warning about servers outside the cluster; nil while no fault or network setting affects the links.
    private var noteOnOutsideServers: Sentence? {
        guard !faults.isEmpty || book.places.values.contains(where: \.delaysMessages) else { return nil }
        let uses = book.outsideServers
        if uses.isEmpty { return nil }
        let nodes = uses.map(\.node).distinct
        let servers = ReadableText.few(Set(uses.map { "\($0.address)" }).sorted())
        return
            "\(nodes: nodes) talked to \(servers) outside the cluster. "
            + "Simulated distances and partitions do not apply to "
            + "that traffic. To make them apply, run the program at the other end as a node of this cluster"
    }

    /// Names the programs that are called private, and that other nodes can reach.
    private var notesOnUnguarded: [Sentence] {
        if hasWire { return [] }
        let names = endpoints.all.filter { !$0.settings.place.canBeDialled && $0.settings.driver == .observed }.map(
            \.name
        )
        if names.isEmpty { return [] }
        return [
            "other nodes can still reach \(Sentence.few(names.map(Sentence.node))) despite `public: false`. "
                + "That setting works only while the supervisor intercepts the nodes' connections (see the setting `wire`)"
        ]
    }
}
