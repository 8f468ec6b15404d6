import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls
import WireModel

// A program of the user's own applies no faults and reports no messages. So the kernel suspends its calls on sockets, and
// the daemon leads connections and datagrams between nodes through the wire process, which does both.
//
//     Network        is told of nodes and faults, keeps them in Endpoints, and reports a NetworkEvent
//     Wire/          WireSupervisor starts the wire process or takes it over; WireRecovery repairs what has happened
//                    while no daemon ran
//     Calls/         NodeCalls receives the suspended calls of one node; the target WireCalls answers them;
//                    ClientGate takes those of the client
//     Connections/   Connector refuses, holds or relays one connection, as the pure ConnectRules decide; GuardedDials
//                    leads it through NATs and firewalls, and Handshakes lets it take a round trip
//     Links/         RelayedLinks turns connections and datagrams into the links of the mesh
//     Disks/         NodeDisk delays or fails a node's file calls, FileTraps suspends chosen ones, and PageCache tracks
//                    what a power cut would lose
//
// docs/internals/wire.md explains the mechanism.

/// Everything that lies between the nodes. Builds the parts of this target, and passes on what concerns several of them.
package final class Network {
    package var report: (NetworkEvent) -> Void = { _ in }
    package let book: SocketBook
    /// Whether the latest reset has allowed slow disks. Intercepting `fsync` costs time, so a hunt allows them only when
    /// it needs them.
    package var allowsSlowDisks = true
    /// False in a copy, whose published ports exist only for the programs whose calls are translated.
    package var opensPublishedPorts = true
    package private(set) lazy var traps = TrapRequests(wire.process)
    /// The bytes that the wire process has counted, by node.
    package internal(set) var traffic = TrafficPoll<[NodeName: PeerTraffic]>()

    private(set) var plan: ClusterPlan
    let layout: Layout
    let loop: EventLoop
    let endpoints = Endpoints()
    let wire: WireSupervisor
    private(set) lazy var links = RelayedLinks(endpoints, loop) { [unowned self] in report($0) }
    private(set) lazy var connector = Connector(plan, layout, book, wire.process, links)
    private(set) lazy var intercepted = InterceptedNodes(connector, wire, traps, layout, plan.signalGuard)
    var lateness = LatenessHistory()
    /// The latest sync request, and the latest one that the wire process has answered.
    var syncs = (requested: 0, answered: 0)
    var hasReaders = false
    var hasWarnedOfOutsideServers = false
    /// The reason why an earlier fault did not fit its link's protocol, such as --message-loss on HTTP; nil if none.
    package var voidFault: Sentence?
    private var clientGate: ClientGate?
    /// Whether the wire process is still reporting what it has kept from an earlier daemon.
    var isInHandover = false

    package init(_ plan: ClusterPlan, _ layout: Layout, _ loopback: Loopback, _ loop: EventLoop) {
        self.plan = plan
        self.layout = layout
        self.loop = loop
        book = SocketBook(loopback)
        wire = WireSupervisor(plan, layout, loop, book)
        wire.received = { [unowned self] in received($0, &$1) }
        wire.report = { [unowned self] in handle($0) }
        book.changed = { [unowned self] change in
            connector.guarded.tables.apply(change)
            wire.share(change)
            if case .usedOutsideServer = change { warnOfOutsideServers() }
        }
    }

    package var hasWire: Bool { wire.isActive }
    /// Whether faults depend on the wire. Otherwise the nodes apply them.
    package var needsWire: Bool { wire.isNeeded }
    /// Whether the calls of new processes are intercepted. Addresses are translated even without a wire process.
    package var intercepts: Bool { wire.isActive && plan.observesConnections || !book.loopback.isPlain }

    /// Takes a plan that needs the same wire as the present one.
    package func follow(_ plan: ClusterPlan) {
        self.plan = plan
        connector.follow(plan)
    }

    // MARK: The client

    package var hasClient: Bool { clientGate != nil }

    /// Makes the command of `run` a member of the network.
    package func admitClient() throws(SystemCallError) {
        clientGate = try ClientGate(layout, connector, wire.process)
        book.record(.added(node: .client, ports: []))
    }

    // MARK: Nodes

    /// Whether anybody asks the address book. A cluster of built-in nodes leaves it empty.
    private var keepsBook: Bool { wire.isNeeded || !book.loopback.isPlain }

    /// Adds a node, or replaces its settings.
    package func add(_ node: NodeSettings, _ aliases: NodeAliases = NodeAliases()) {
        if let known = endpoints[node.name] {
            known.settings = node
        } else {
            endpoints[node.name] = Endpoint(node, loop)
        }
        guard keepsBook else { return }
        book.record(.added(node: node.name, ports: node.listeningPorts))
        if node.place != book.places[node.name] ?? NetworkPlace() {
            book.record(.placed(node: node.name, node.place))
        }
        let hasNewAliases = aliases != book.aliases.byNode[node.name] ?? NodeAliases()
        if hasNewAliases { book.record(.aliased(node: node.name, aliases)) }
        // A node that keeps its ports may have another program now.
        if hasNewAliases || !aliases.published.isEmpty { publishPorts() }
    }

    /// Tells the wire process on which ports to listen.
    func publishPorts() {
        guard opensPublishedPorts, wire.sharesBook else { return }
        let published = book.aliases.published
        let privatePorts = published.filter { endpoints[$0.value.node]?.settings.isBuiltIn == true }
        wire.process.send(.publish(ports: published.keys.map(Int.init), privatePorts: privatePorts.keys.map(Int.init)))
    }

    /// The wire process, which holds the published ports.
    package var publisher: Int32? { wire.process.pid }

    package func exited(_ name: NodeName) {
        if keepsBook { book.record(.exited(node: name)) }
    }

    package func remove(_ node: NodeSettings) {
        update(node.name, state: .stopped, pid: nil)
        endpoints[node.name] = nil
        if keepsBook { book.record(.removed(node: node.name)) }
        publishPorts()
        wire.process.send(.forgetTraffic(node: node.name))
    }

    /// Updates the links and the held connections of a node whose state may have changed.
    package func update(_ name: NodeName, state: NodeState, pid: Int32?) {
        guard let node = endpoints[name] else { return }
        node.state = state
        node.pid = pid
        guard wire.isActive else { return }
        links.changed(node)
        switch state {
        case .starting, .unready, .paused: break
        case .ready:
            // On a busy machine, `listen` may take longer than the attempts that follow the call.
            connector.retryHeldConnections(to: name)
            if book.sockets(of: node.settings.name).isEmpty { remarkIf32Bit(node) }
        case .created, .stopping, .stopped, .backoff, .failed: connector.cancelHeldConnections(to: name)
        }
    }

    /// Tells the user of a program whose calls pass the filter, which knows only those of 64-bit programs.
    private func remarkIf32Bit(_ node: Endpoint) {
        guard let pid = node.pid, ProcessTree.members(under: pid).contains(where: ProcessTree.is32Bit) else { return }
        let text =
            " runs a 32-bit program, so the supervisor does not see its traffic, "
            + "and network faults do not affect it"
        book.remark([.node(node.name), .text(text)], on: [node.settings.name])
    }

    // MARK: Processes

    /// Spawns a node's program, with its calls intercepted if they have to be.
    package func spawn(_ request: SpawnRequest, for name: NodeName) throws(SpawnError) -> ProcessHandle {
        endpoints[name]?.wasRefusedRing = false
        endpoints[name]?.refusedPort = nil
        guard intercepts else { return try request.spawn() }
        return try intercepted.spawn(request, for: name, interceptingSyncs: interceptsSyncs)
    }

    /// Spawns a hook, a readiness check or a sealed job, which sees the loopback as its node does.
    ///
    /// Only this daemon answers these calls. If it is killed, they fail, so a job cannot leave its seal then.
    package func spawnCommand(_ request: SpawnRequest, in name: NodeName, behind seal: Seal? = nil) throws(SpawnError)
        -> ProcessHandle
    {
        let observer: CommandCalls.SyncObserver = { [unowned self] path, done in
            pageCache?.synchronised(path, among: endpoints.all.map(\.name))
            done()
        }
        return try CommandCalls.spawn(
            request,
            on: name,
            book,
            loop,
            CommandCalls.Observers(syncs: pageCache != nil && intercepts ? observer : nil),
            in: seal
        )
    }

    /// Whether descendants of an exited process may be left. Only the filter, which they inherit, can rule that out.
    package func mayHaveProcesses(under pid: Int32) -> Bool {
        !intercepts || wire.isLeftAlone || intercepted[pid: Int(pid)]?.hasProcesses == true
    }

    /// Guards the nodes against all signals, because a hunt or a test is going to judge them.
    package func markAsCopy() { intercepted.isInCopy = true }

    /// Returns the guard for the processes under a node's first one; nil if their calls are not intercepted.
    package func signalGuard(under pid: Int32) -> SignalGuard? {
        intercepts ? intercepted[pid: Int(pid)]?.signalGuard : nil
    }

    /// Ends the guard of a node's thread, so that a debugger can attach. Returns that node; nil if the thread has no guard.
    package func makeWay(forDebuggerOf thread: Int32) -> NodeName? {
        guard intercepts, GuardThread(of: thread) != nil, let process = GuardThread.process(of: thread) else {
            return nil
        }
        // A process whose parent has exited is in no node's tree, but any node's guard can release it.
        let all = intercepted.all
        let owner = all.first { ProcessTree.members(under: $0.pid).contains(process) } ?? all.first
        owner?.signalGuard.makeWay(forDebuggerOf: thread)
        return owner?.node
    }

    package func wasRefusedRing(_ name: NodeName) -> Bool { endpoints[name]?.wasRefusedRing == true }

    /// Returns why a node's process has not got the port that it has last asked for; nil if it has, or if nobody knows.
    package func refusalOfPort(to node: NodeSettings) -> LastExit.Explanation? {
        endpoints[node.name]?.refusedPort?.explanation(for: node.name, book)
    }

    package func openSockets(of name: NodeName) -> [Binding] {
        var open = OpenSockets(book)
        return open.of(name)
    }
}
