import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireModel

/// The connections between nodes, if any of them runs a program of the user's own, or with `wire: all`.
///
/// Such programs apply no faults. So the kernel suspends each of their calls of `connect` until this
/// process has answered it (``NodeCalls``). A connection to another node is led through the wire process
/// (`WireProcess`), which sees the messages and applies the faults. Everything else proceeds.
final class Wiring {
    /// How often the wire process may exit within ``exitTime``. Beyond that it would only crash again.
    private static let maxExits = 20
    private static let exitTime: Duration = .seconds(1)
    /// How many hanging attempts from one node to another end when their link heals. The kernel times older ones out.
    private static let maxHanging = 1_024

    private unowned let cluster: Cluster
    let loop: EventLoop
    private lazy var process = WireHandle(self, cluster.layout, loop)
    private lazy var redirection = Redirection(loop)
    private lazy var transactionLoop = TransactionLoop(cluster)
    /// Whether the wire process is telling what it has kept from an earlier daemon.
    private var isTakingOver = false
    private var calls: [Int32: NodeCalls] = [:]
    private var held: [ObjectIdentifier: HeldConnection] = [:]
    private var hasExplainedHolding = false
    private(set) lazy var links = RelayedLinks(cluster)
    private(set) lazy var traps = TrapRequests(process)
    /// The inodes of the sockets whose attempts to connect have met a silent cut, oldest first.
    private var hanging: [LinkHistory.Ends: [UInt64]] = [:]
    /// The peers that each node's current process has dialled; only with `mesh.start: independent`.
    private var dialled: [String: Set<String>] = [:]
    private var nextID = 1
    /// When the wire process has exited lately.
    private var exits: [Instant] = []
    private var lastSynced = 0
    /// Whether the connections of new processes are intercepted.
    private(set) var isActive = false
    /// Why they are not, although nodes run programs of the user's own.
    private(set) var obstacle: String?
    /// Nodes whose connections this process may not look at, with the reason.
    private(set) var unseen: [String: String] = [:]

    /// Whether faults depend on the wire. Otherwise the nodes apply them.
    var isNeeded: Bool { cluster.observer != nil || cluster.setup.plan.observesConnections }

    init(_ cluster: Cluster) {
        self.cluster = cluster
        loop = cluster.loop
    }

    /// What `status` says about connections that are not observed, and about mistakes that the others show.
    var notes: [String] {
        let general = obstacle.map { "messages and faults need the connections of the nodes to be observed: \($0)" }
        let single = unseen.sorted { NodePair.isBefore($0.key, $1.key) }.map { node, reason in
            "the connections of \(node) are not observed until it is restarted: \(reason)"
        }
        return [general].compactMap(\.self) + single + transactionLoop.notes + links.notes
    }

    /// - Parameter purpose: what the client wants, such as `faults`.
    /// - Throws: if the nodes run programs of the user's own, and their connections are not observed.
    func require(for purpose: String) throws(APIError) {
        guard isNeeded, !isActive else { return }
        let why = obstacle ?? "the wire process has not started"
        throw APIError(.conflict, "\(purpose) need the connections of the nodes to be observed: \(why)")
    }

    /// - Throws: unless a wire process that follows all orders of this release carries the connections.
    func requireCurrentProcess(for purpose: String) throws(APIError) {
        try require(for: purpose)
        if isActive, !process.isOutdated { return }
        let need = isActive ? "a newer wire process than the upgrade has kept" : "`wire: all` in cluster.yaml"
        throw APIError(.conflict, "\(purpose) need \(need); start again with: supervisor down --keep && supervisor up")
    }

    // MARK: The wire process

    /// Takes over the wire process of an earlier daemon, or starts one if the nodes need it.
    func begin(after record: ClusterRecord?) {
        let plan = cluster.setup.plan
        let isWanted = plan.observesConnections
        if process.takeOver() {
            isActive = isWanted
        } else if isWanted, let record, hasUnobservedNodes(record) {
            obstacle =
                "the nodes were started without that; start them again with: supervisor down --keep && supervisor up"
        } else if isWanted, cluster.setup.canStart {
            start()
        }
        if isNeeded, plan.wire == .off {
            obstacle = "`wire: off` in cluster.yaml forbids it"
        }
    }

    /// Whether nodes run without the filter, which only a new process can get: they were started by b6388ec, or with
    /// `wire: off`. The kernel's table shows their links, and the wire would not.
    private func hasUnobservedNodes(_ record: ClusterRecord) -> Bool {
        guard let own = SystemCallFilters.count(of: CurrentProcess.pid) else { return false }
        return record.nodes.contains { node in
            guard let process = record.identity(of: node, in: cluster.layout), (try? process.isAlive()) == true else {
                return false
            }
            return SystemCallFilters.count(of: process.pid) == own
        }
    }

    private func start() {
        do throws(WireObstacle) {
            try process.start()
            isActive = true
            obstacle = nil
            for source in calls.values { keep(source) }
            process.send(.faults(cluster.faults))
            sync(request: cluster.lastSync)
        } catch {
            isActive = false
            obstacle = "\(error)"
            DaemonLog.write("cannot observe connections: \(error)")
            // In the next turn the nodes of an earlier daemon are known. With a wire process this follows its first report.
            loop.schedule(at: loop.now) { [weak self] in self?.restartOrphans() }
        }
    }

    /// The wire process has exited, and with it all its connections. The programs dial again.
    func processEnded() {
        releaseTraps()
        links.wireExited()
        transactionLoop.reported(senders: [])
        guard cluster.ending == nil, isActive else { return }
        cluster.events.record(.warning, message: "the wire process has exited; connections between nodes were closed")
        exits = exits.filter { loop.now - $0 < Self.exitTime } + [loop.now]
        if exits.count <= Self.maxExits { return start() }
        isActive = false
        obstacle = "the wire process keeps exiting; \(cluster.layout.daemonLogPath) may say why"
        DaemonLog.write("the wire process has exited \(exits.count) times within \(Self.exitTime); giving up")
    }

    /// Starts a wire process of this version after an upgrade. The nodes go on: their intercepted calls were returned.
    private func replaceProcess() {
        process.end()
        processEnded()
    }

    /// Ends the wire process, because all nodes have stopped.
    func end() {
        isActive = false
        calls = [:]
        releaseTraps()
        process.end()
    }

    func received(_ report: WireReport, _ descriptors: inout ReceivedDescriptors) {
        switch report {
        case .hello: isTakingOver = true
        case .calls(let node, let pid):
            guard let pid = Int32(exactly: pid) else { return }
            guard let descriptor = descriptors.take() else {
                DaemonLog.write(
                    "cannot observe the connections of \(node): too many open files; raise `ulimit -n`"
                )
                return
            }
            watch(node, pid, InterceptedCalls(descriptor))
        case .relaying(let id, let from, let to):
            nextID = max(nextID, id + 1)
            links.opened(id, from: from, to: to)
        case .complete:
            isTakingOver = false
            if process.isOfOtherVersion { replaceProcess() }
            process.send(.faults(cluster.faults))
            restartOrphans()
            closeUnseenConnections()
        case .synced(let request):
            lastSynced = request
            cluster.meshChanged()
        case .closed(let id): links.closed(id)
        case .speaks(let id, let form): links.speaks(id, form)
        case .sprung(let id, let from, let to, let type): traps.sprung(id, from: from, to: to, type: type)
        case .loop(let senders): transactionLoop.reported(senders: senders, isInherited: isTakingOver)
        case .messages(let batch):
            DaemonLog.noting {
                try batch.withUnsafeBytes {
                    try cluster.observer?.saw($0)
                    try links.noteSenders(in: $0)
                }
            }
        }
    }

    // MARK: Processes

    /// Starts a node's process, with its connections intercepted if possible.
    func spawn(_ request: SpawnRequest, for node: Node) throws(SpawnError) -> ProcessHandle {
        guard isActive else { return try request.spawn() }
        return try request.spawnIntercepted(includingSyncs: cluster.setup.plan.wire == .all) { pid, intercepted in
            watch(node.name, pid, intercepted)
            if let source = calls[pid] { keep(source) }
        }
    }

    private func watch(_ node: String, _ pid: Int32, _ intercepted: consuming InterceptedCalls) {
        do throws(SystemCallError) {
            let source = try NodeCalls(of: node, pid: pid, intercepted, self)
            calls[pid] = source
            dialled[node] = nil
            unseen[node] = nil
        } catch {
            DaemonLog.write("cannot observe the connections of \(node): \(error)")
        }
    }

    private func keep(_ source: NodeCalls) {
        DaemonLog.noting { () throws(SystemCallError) in
            let copy = try source.duplicate()
            let ports = cluster.node(source.node)?.settings.listeningPorts ?? []
            process.send(.keepCalls(node: source.node, pid: Int(source.pid), ports: ports), owning: [copy.take()])
            source.announceLatest()
        }
    }

    /// The last process that the calls came from has exited.
    func ended(_ source: NodeCalls) {
        loop.deregister(source)
        guard calls[source.pid] === source else { return }
        calls[source.pid] = nil
        unseen[source.node] = nil
    }

    /// Restarts nodes whose intercepted calls nobody can answer any more, because this daemon's predecessor and the
    /// wire process were both killed. All their calls of `connect` fail.
    private func restartOrphans() {
        let own = SystemCallFilters.count(of: CurrentProcess.pid) ?? 0
        for node in cluster.nodes {
            guard let process = node.process, !process.isReaped, calls[process.pid] == nil,
                let count = SystemCallFilters.count(of: process.pid), count > own, node.isMeantToRun
            else { continue }
            let reason = "the daemon and the wire process were killed, and since then it cannot connect"
            cluster.events.record(.warning, node: node.name, message: "\(node.name): restarting, because \(reason)")
            node.handle { $0.restartRequested(at: loop.now) }
        }
    }

    /// Closes the connections that programs have made while no daemon ran. The programs dial again, and the new
    /// connections are observed.
    private func closeUnseenConnections() {
        guard isActive, !calls.isEmpty else { return }
        let ports = cluster.nodes.flatMap(\.settings.listeningPorts).compactMap { UInt16(exactly: $0) }
        DaemonLog.noting { () throws(SystemCallError) in
            let sockets = Set(try TCPSocket.dialled(to: Set(ports)).map(\.inode))
            for source in calls.values {
                let count = endConnections(sockets, of: source)
                guard count > 0 else { continue }
                let what = ReadableText.count(count, "connection")
                let message = "\(source.node): closed \(what) made while no daemon ran, to observe the next ones"
                cluster.events.record(.warning, node: source.node, message: message)
            }
        }
    }

    // MARK: Connections

    /// Notes a call that is about to be answered, so that its program does not hang if this process is killed now.
    func willAnswer(_ call: UInt64, of source: NodeCalls) {
        process.send(.answering(pid: Int(source.pid), call: call))
    }

    /// Returns the other node that listens at an address; nil if a program connects elsewhere.
    func target(of address: SocketAddress, from node: String) -> String? {
        guard isActive, let port = address.port.map(Int.init) else { return nil }
        let target = cluster.nodes.first { $0.settings.listens(on: port) }
        guard let target, target.name != node, address.isOfThisMachine else { return nil }
        return target.name
    }

    /// Connects a program's socket to another node, as far as the faults allow.
    ///
    /// - Parameter answer: called once with the result of the program's call; nil if the kernel has to finish it.
    func connect(
        _ socket: consuming FileDescriptor,
        from: String,
        to: String,
        at address: SocketAddress,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        links.dialled(from: from, to: to)
        switch cluster.faults.cut(from, to) {
        case .refused: return answer(.refused)
        case .silent:
            let ends = LinkHistory.Ends(from: from, to: to)
            let inode = try TCPSocket.inode(of: socket)
            hanging[ends] = hanging[ends, default: []].suffix(Self.maxHanging - 1) + [inode]
            return try redirection.hang(socket, insteadOf: address, answer: answer)
        case nil: break
        }
        if refusesFirstDial(from: from, to: to) { return answer(.refused) }
        let target: FileDescriptor?
        do {
            target = try Self.dial(address)
        } catch let error where error.isConnectionRefused {
            cluster.observer?[to]?.refusedDial(at: address, from: from)
            // A node that listens on the other loopback will not listen here, and the program may try there next.
            guard isExpected(to, by: from), !Self.isListening(besides: address) else { return answer(.refused) }
            target = nil
            explainHolding(from: from, to: to)
        }
        guard let target else {
            return try redirection.lead(socket, insteadOf: address, answer: answer) { [weak self] program in
                self?.hold(program, from: from, to: to, at: address)
            }
        }
        let ends = DescriptorBox(target)
        try redirection.lead(socket, insteadOf: address, answer: answer) { [weak self] program in
            guard let self, let target = ends.take() else { return }
            relay(program, target, from: from, to: to)
        }
    }

    /// Connects to an address; nil if that takes longer than on the loopback.
    private static func dial(_ address: SocketAddress) throws(SystemCallError) -> FileDescriptor? {
        let socket = try StreamSocket.make(for: address)
        if try socket.connect(to: address) == .connected { return socket }
        if (try? socket.peerAddress()) != nil { return socket }
        if let error = try socket.pendingError(about: "\(address)") { throw error }
        return nil
    }

    private static func isListening(besides address: SocketAddress) -> Bool {
        address.otherLoopbacks.contains { (try? AcceptQueue.count(at: $0)) != nil }
    }

    /// Notes a dial, and returns whether to refuse it as if the nodes had been started one by one.
    ///
    /// A server such as etcd listens, questions its peers, and only then answers. Started at the same instant, all would
    /// wait for each other until their questions time out.
    private func refusesFirstDial(from: String, to: String) -> Bool {
        guard cluster.setup.plan.mesh.start == .independent, dialled[from, default: []].insert(to).inserted else {
            return false
        }
        return NodePair.isBefore(from, to) && [from, to].allSatisfy { cluster.node($0)?.lifecycle.state == .starting }
    }

    /// Whether a program may wait for a node that does not listen yet: the node is starting, and the program knew it
    /// from the beginning.
    private func isExpected(_ target: String, by dialler: String) -> Bool {
        if cluster.setup.plan.mesh.start == .independent { return false }
        guard let target = cluster.node(target), let dialler = cluster.node(dialler) else { return false }
        let known = cluster.setup.plan.knownNumbers(of: dialler.number, existing: cluster.nodes.map(\.number))
        return target.lifecycle.state == .starting && known.contains(target.number)
    }

    /// Records once that the program was spared a refusal. This is no warning, since the program may well handle one. Only
    /// a node-1 of the user's own with known-peers.json is meant for `check`.
    private func explainHolding(from: String, to: String) {
        guard !hasExplainedHolding, cluster.setup.plan.original != nil, cluster.observer?[from] != nil,
            (try? FileInfo(at: "\(cluster.layout.nodePath(from))/known-peers.json")) != nil
        else { return }
        hasExplainedHolding = true
        let message =
            "\(from): dialled \(to) before it listened, and the wire held the call; to see how the program takes a "
            + "refusal, type: supervisor check --only 16"
        cluster.events.record(.nodeState, node: from, message: message)
    }

    private func hold(_ program: consuming FileDescriptor, from: String, to: String, at address: SocketAddress) {
        let connection = HeldConnection(program, from: from, to: to, at: address, loop: loop) {
            [weak self] connection, ends in
            self?.held[ObjectIdentifier(connection)] = nil
            guard let self, let ends else { return }
            relay(ends.dialler, ends.accepter, from: from, to: to)
        }
        held[ObjectIdentifier(connection)] = connection
        connection.dialSoon()
    }

    /// Closes all connections between nodes, and drops the messages that are delayed or held in them.
    func discardConnections() {
        guard cluster.nodes.count > 1 else { return }
        var apart = Faults()
        DaemonLog.noting { try apart.divide(into: cluster.nodes.map { [$0.name] }) }
        process.send(.faults(apart))
        process.send(.faults(cluster.faults))
    }

    func disk(of node: String) -> SlowDisk? { cluster.node(node)?.disk }

    /// Notes that a node's process has asked for io_uring, which may explain its exit.
    func refusesRing(to node: String, executable: String?) {
        // Some releases of Node ask at every start, and do without.
        if let executable, ["node", "nodejs"].contains(File.split(executable).name) { return }
        cluster.node(node)?.wasRefusedRing = true
    }

    /// A node has called `listen`: connections that wait for it can be made, and it may be ready.
    func listens(_ node: String) {
        for connection in Array(held.values) where connection.to == node { connection.dialSoon() }
        cluster.observer?[node]?.probe?.hurry()
    }

    private func relay(
        _ dialler: consuming FileDescriptor,
        _ accepter: consuming FileDescriptor,
        from: String,
        to: String
    ) {
        let id = nextID
        nextID += 1
        process.send(.relay(id: id, from: from, to: to), owning: [dialler.take(), accepter.take()])
        links.opened(id, from: from, to: to)
    }

    /// This process may not look at the connections of a node, which therefore are not seen.
    func cannotSee(_ node: String, _ error: SystemCallError) {
        guard unseen[node] == nil else { return }
        unseen[node] = "\(error)"
        let message = "\(node): its connections are not observed until it is restarted: \(error)"
        cluster.events.record(.warning, node: node, message: message)
    }

    // MARK: Links

    /// A node became ready or unready, or has stopped.
    func changed(_ node: Node) {
        guard isActive else { return }
        links.changed(node)
        switch node.lifecycle.state {
        case .starting, .unready, .paused: break
        case .ready:
            // On a busy machine, `listen` may take longer than the attempts that follow the call.
            for connection in Array(held.values) where connection.to == node.name { connection.dialSoon() }
        case .created, .stopping, .stopped, .backoff, .failed:
            for connection in Array(held.values) where connection.to == node.name { connection.cancel() }
        }
    }

    /// The faults have changed.
    func faultsChanged() {
        links.faultsChanged()
        process.send(.faults(cluster.faults))
        endHealedAttempts()
    }

    /// Lets all held messages go on, and disarms the other traps.
    func releaseTraps() { traps.releaseAll() }

    /// Ends attempts to connect that hang although their link is no longer cut, so that the programs dial again.
    private func endHealedAttempts() {
        var healed: [String: Set<UInt64>] = [:]
        for (ends, sockets) in hanging where !cluster.faults.isCut(ends.from, ends.to) {
            healed[ends.from, default: []].formUnion(sockets)
            hanging[ends] = nil
        }
        for source in calls.values {
            if let sockets = healed[source.node] { endConnections(sockets, of: source) }
        }
    }

    /// Ends those of the connections that a node's processes hold, and returns how many there were.
    @discardableResult
    private func endConnections(_ sockets: Set<UInt64>, of source: NodeCalls) -> Int {
        ProcessTree.members(under: source.pid).reduce(0) { $0 + TCPSocket.end(sockets, heldBy: $1) }
    }

    /// Asks the wire process to answer when it has carried out all earlier orders and reported everything it has seen.
    func sync(request: Int) {
        process.send(.sync(request: request))
    }

    /// Whether the wire process has answered this request or a later one; true if there is none.
    func hasSynced(_ request: Int) -> Bool { !isActive || lastSynced >= request }
}

/// Carries a descriptor into a closure, which cannot own one itself.
private final class DescriptorBox {
    private var descriptor: FileDescriptor?

    init(_ descriptor: consuming FileDescriptor) {
        self.descriptor = consume descriptor
    }

    func take() -> FileDescriptor? { descriptor.take() }
}
