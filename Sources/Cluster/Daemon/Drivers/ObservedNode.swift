import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix
import Supervision
import WireCalls

// An observed node runs a program that reports nothing, so the daemon learns everything from outside.
//
//     PortProbe      tells whether the program serves its port; with `health.ready`, a ReadinessCheck runs a command
//                    instead
//     WrongListener  says where a program listens instead; ProbeHarm, whether the probe has broken the program
//     ProgramPool    reads the pool from the program's transactions.json
//     ProgramClient  submits transactions as any client would
//
// ObservedNode puts these behind the NodeDriver protocol. A HangInspector examines a program that fails the check, and
// OwnProgram explains why a process has ended.
//
// A program that speaks Maelstrom's protocol has no port and no pool. Its driver is a PipedNode.

/// Drives a program that knows nothing of the supervisor. Readiness comes from its port, its pool from its folder, and
/// links and messages from the network.
final class ObservedNode: NodeDriver {
    /// How long a program may go on loading after it has begun to listen.
    private static let loadingTime: Duration = .seconds(2)

    private unowned let node: Node
    private unowned let drivers: Drivers
    private var network: Network { drivers.network }
    private let program: OwnProgram
    private lazy var client = ProgramClient(
        node.name,
        at: node.settings.address,
        via: node.addresses(of: node.settings.port),
        drivers.transport,
        // Without a readable token the submission goes ahead, and the program's refusal is reported.
        token: { [weak node] in (try? node?.spawner.surroundings()).flatMap { try? NodeCredentials($0) }?.token }
    )
    private(set) var probe: (any Probe)?
    private(set) var pool: ProgramPool?
    private var lastSync = 0
    /// Where the program listens instead of on its port, until it is ready or exits by itself.
    private var wrongListener: WrongListener?
    /// Whether the program has shown that ``wrongListener`` is all that it will open. Advice waits for that.
    private var isListenerFinal = false
    /// Whether the kernel's table has shown that the process has its port for UDP; only without an address book.
    private var hasFoundDatagramPort = false
    /// Whether the process is private and has not served its port yet. It may obey `PUBLIC=false`, and never listen.
    private var mayOnlyDial = false
    /// Whether the probe has settled for the UDP port.
    private var servesOnlyDatagrams = false
    /// Why the process, which still runs, has not got its port.
    private var refusal: LastExit.Explanation?
    /// Whether a peer has dialled 127.0.0.1 while the process listened on ::1 only.
    private var hasRefusedDial = false
    /// The peer that has no link because its dial was refused.
    private var refusedPeer: NodeName?
    private var harm = ProbeHarm()
    /// Whether the health probe may have broken an earlier process of this node. If so, the probe stops connecting to
    /// the node.
    private var isHarmedByProbe = false

    init(_ node: Node, _ drivers: Drivers) {
        self.node = node
        self.drivers = drivers
        program = OwnProgram(node, drivers.network)
    }

    // MARK: Processes

    var startCondition: StartCondition? { program.startCondition }
    var environment: NodeEnvironment.Additions { .init(fromFolderOf: node) }
    var usesTerminal: Bool { node.settings.worker.usesTerminal }

    func willSpawn(_: inout SpawnRequest) { program.forgetLastProcess() }

    func attach(to process: LatestProcess) {
        pool = drivers.pools?.follow(node.folderPath, sync: lastSync) {
            [mesh = drivers.mesh, name = node.name] report in
            mesh.change { $0.poolReported(by: name, report) }
        }
        harm = ProbeHarm()
        startProbe(of: process)
    }

    func healthPolicyChanged() {
        guard let process = node.process, !process.isReaped else { return }
        probe.take()?.cancel()
        startProbe(of: process)
    }

    private func startProbe(of process: LatestProcess) {
        // A job never gets ready.
        if node.settings.isJob { return }
        probe = makeProbe(of: process.pid)
        mayOnlyDial = !node.settings.isPublic && probe is PortProbe
        if probe == nil { node.readinessChanged(true) }
    }

    func hung(_ reason: KillReason) {
        let isHarmed =
            reason.missedDeadline != nil && node.spawner.hangInspector?.wasStopped != true && harm.explainsHang
        if isHarmed, harm.error != nil { isHarmedByProbe = true }
        program.hung(
            reason,
            listener: isListenerFinal ? wrongListener : nil,
            suspect: isHarmed ? .emptyConnection : nil
        )
    }

    func exited(_ status: ExitStatus) {
        probe.take()?.cancel()
        pool.take()?.cancel()
        (hasRefusedDial, refusedPeer) = (false, nil)
        (hasFoundDatagramPort, servesOnlyDatagrams, refusal) = (false, false, nil)
        if node.history.missedDeadline == nil { (wrongListener, isListenerFinal) = (nil, false) }
        let isOwnDoing = node.state != .stopping && ![.signal(.kill), .signal(.terminate)].contains(status)
        let isHarmed = isOwnDoing && harm.explainsExit(at: node.loop.now)
        program.exited(status, suspect: isHarmed ? .emptyConnection : nil)
        if isHarmed { isHarmedByProbe = true }
    }

    // MARK: Questions

    var complaint: String? { probe?.complaint }
    var seemsToNeedNoPort: Bool { if case .nowhere = wrongListener { true } else { false } }
    var isHealthChecked: Bool { probe != nil && !mayOnlyDial }

    func describe(in status: inout NodeStatus) {
        status.peers = drivers.mesh.peers(of: node)?.map(\.text)
        status.transactions = pool?.report?.transactions
        status.hasStoredNothing = pool?.hasStoredNothing ?? false
        let listener = refusedPeer.map(hasNoLink) == true ? ipv6Only : wrongListener
        let others = listener?.text ?? complaint.map { node.state == .unready ? "unhealthy: \($0)" : $0 }
        status.reason = program.portProblem ?? refusal?.summary ?? others.map { Sentence($0) }
        if status.reason == nil, probe != nil, harm.explainsHang { status.reason = harmText }
    }

    var earlierPool: [UInt8]? { pool?.history.earlier(now: node.loop.now) }

    func sync(request: Int) {
        lastSync = request
        pool?.sync(request: request)
    }

    func hasSynced(_ request: Int) -> Bool { pool?.lastSynced ?? request >= request }

    // MARK: Requests

    var intake: Intake { node.settings.isPublic || mayListen ? .receives : .never }

    /// Whether the program listens on its port; true if the kernel cannot tell.
    private var mayListen: Bool {
        (try? node.addresses(of: node.settings.port).contains { try AcceptQueue.count(at: $0) != nil }) ?? true
    }

    func submit(_ submission: Submission, answer: @escaping Answer) throws(APIError) {
        try client.submit(submission.transactionMessage) { [weak self] result in
            if case .success = result { self?.pool?.transactionReceived() }
            answer(result)
        }
    }

    // MARK: The port

    /// Returns nil for a program that is ready as soon as it runs.
    private func makeProbe(of pid: Int32) -> (any Probe)? {
        let settings = node.settings
        let report = { [unowned self] in probed(isServing: $0) }
        if let command = settings.readiness {
            let health = settings.lifecycle.health ?? HealthPolicy()
            return ReadinessCheck(
                interval: health.interval,
                loop: node.loop,
                attempt: { [unowned node] lastSuccess, done in
                    // A command that is slow, or lacks a processor, gets more time with each attempt.
                    let waited = node.lifecycle.silence.map { node.loop.now - $0.since } ?? .zero
                    let needed = health.isTimeoutStrict ? .zero : max(waited, lastSuccess) * 2
                    let timeout = max(health.timeout, needed)
                    return node.spawner.run(command, timeout: timeout, splitsOutput: false, done: done)
                },
                // The policy has no `health` with `check: none`, and in a hunt.
                isWatching: { [unowned node] in node.state == .ready && node.lifecycle.policy.health != nil },
                report: report
            )
        }
        guard let health = settings.lifecycle.health else { return nil }
        let isIdle = { [waitsForIdle = node.options.probeWaitsForIdle] in
            !waitsForIdle || ProcessTree.awaitsClients(under: pid)
        }
        let addresses = node.addresses(of: node.settings.port)
        let probe = PortProbe(
            addresses: addresses,
            interval: health.interval,
            loop: node.loop,
            isIdle: isIdle,
            report: report
        )
        probe.takesDatagrams = { [unowned self] in
            servesOnlyDatagrams = takesDatagrams(at: addresses)
            return servesOnlyDatagrams
        }
        probe.mayConnect = health.isTimeoutStrict && !isHarmedByProbe
        probe.isLoading = { [unowned node] time in
            node.state == .starting && time < min(Self.loadingTime, health.startup / 4)
                && ProcessTree.threads(under: pid).allSatisfy(\.isOccupied)
        }
        probe.reportContact = { [unowned self] in probeMade($0) }
        return probe
    }

    /// The kernel's table takes too long to read at each attempt of each node, so it only confirms what is known.
    private func takesDatagrams(at addresses: [SocketAddress]) -> Bool {
        let book = network.book
        return addresses.contains { address in
            guard hasFoundDatagramPort || book.socket(.udp, at: address)?.node == node.name else { return false }
            // Looking up one socket is cheap, but misses a connected one, and some kernels cannot do it.
            return Datagram.hasReceiver(at: address, from: address) == true
                || (try? TCPSocket.inode(serving: address, .udp)) != nil
        }
    }

    private func probeMade(_ contact: PortProbe.Contact) {
        guard contact == .accepted else { return harm.queued(logEnd: program.logEnd) }
        guard harm.accepted(at: node.loop.now), let spawn = node.process?.spawn else { return }
        node.loop.schedule(after: ProbeHarm.reactionTime) { [weak self] in self?.lookForHarm(to: spawn) }
    }

    /// Warns of an error that a process has logged and survived. It may have lost the thread that accepts connections.
    private func lookForHarm(to spawn: SpawnID) {
        guard node.lifecycle.process == spawn, let position = harm.logPosition else { return }
        harm.logged(program.lines(from: position))
        guard let harmText else { return }
        node.warn(harmText, advice: Sentence(Interference.emptyConnection.advice))
    }

    private var harmText: Sentence? {
        harm.error.map { "logged \($0.summary); \(Interference.emptyConnection.text)" }
    }

    private func probed(isServing: Bool) {
        if isServing {
            (wrongListener, isListenerFinal, refusal) = (nil, false, nil)
            harm.served()
            mayOnlyDial = false
        } else if mayOnlyDial {
            if node.state != .ready, hasLoaded { node.readinessChanged(true) }
            return
        }
        switch (isServing, node.state == .ready) {
        case (true, true): if !isStuckBehindOpenPort { node.heartbeat() }
        case (false, false): lookForWrongListener()
        case (true, false), (false, true): node.readinessChanged(isServing)
        }
    }

    /// Whether a program that wanted its port would probably have opened it by now.
    private var hasLoaded: Bool {
        guard let pid = node.process?.pid, let health = node.settings.lifecycle.health else { return false }
        return node.lifecycle.uptime(at: node.loop.now) ?? .zero >= min(Self.loadingTime, health.startup / 4)
            || ProcessTree.isIdle(under: pid)
    }

    /// A port stays open while its program is stopped, or while datagrams pile up behind a deadlock.
    private var isStuckBehindOpenPort: Bool {
        guard probe is PortProbe, let pid = node.process?.pid else { return false }
        let processes = ProcessTree.members(under: pid)
        return ProcessTree.isStuck(processes)
            && (ProcessTree.threadStates(of: processes).contains(.stopped)
                || servesOnlyDatagrams && ProcessTree.hasUnreadDatagrams(processes))
    }

    /// Warns if a program that does not get ready listens in the wrong place, or has not got its port.
    private func lookForWrongListener() {
        guard let pid = node.process?.pid,
            node.lifecycle.uptime(at: node.loop.now) ?? .zero >= OwnProgram.timeToListen,
            let sockets = sockets(under: pid)
        else { return }
        if refusal == nil, let found = program.refusal {
            refusal = found
            node.warn(found.summary, advice: Sentence(found.advice ?? ""))
        }
        // A program that has been ready knows its port.
        guard node.state == .starting else { return }
        let others = drivers.nodes.all.filter { $0 !== node }
        let isOutlier = others.count(where: { $0.state == .ready }) > others.count / 2
        var found = WrongListener(
            sockets,
            host: node.services.loopback.hosts == nil ? nil : node.settings.host,
            port: port,
            allowed: node.settings.listeningPorts,
            outlier: isOutlier ? node.name.text : nil,
            role: node.settings.role?.name
        )
        if sockets.isEmpty, refusal == nil, probe is PortProbe,
            seemsToNeedNoPort || drivers.mesh.peers(of: node)?.isEmpty == false
        {
            found = .nowhere(role: node.settings.role?.name)
        }
        let isUnchanged = found?.text == wrongListener?.text
        wrongListener = found
        if isUnchanged, isListenerFinal { return }
        isListenerFinal =
            if case .address = found { true } else {
                found != nil && isUnchanged && (seemsToNeedNoPort || hasSettled(pid))
            }
        if isListenerFinal, let found { node.warn(Sentence(found.text), advice: Sentence(found.advice)) }
    }

    /// Returns whether a program is a single process that only waits for clients. Any other may still be starting.
    private func hasSettled(_ pid: Int32) -> Bool {
        let main = ProcessTree.mainProcess(under: pid)
        return ProcessTree.members(under: main) == [main]
            && [.awaitsNetwork, .awaitsLock].contains(ThreadState(of: main))
            && !ProcessTree.threadStates(of: [main]).contains { $0 == .runnable || $0 == .held }
    }

    /// Returns the addresses that the program has asked for and still has; nil if the kernel cannot tell.
    ///
    /// Leaves out the other ports of helpers: of one in the background, such as Erlang's epmd, and of a child while the
    /// program is at work.
    private func sockets(under pid: Int32) -> [SocketAddress]? {
        let members = ProcessTree.members(under: pid)
        let owners = ProcessTree.isIdle(under: pid) ? members : [ProcessTree.mainProcess(under: pid)]
        if network.intercepts {
            let held = Set(owners.flatMap(TCPSocket.inodes))
            return network.openSockets(of: node.name).filter { $0.transport == .tcp || $0.origin == .program }
                .filter { $0.asked.port == port || held.contains($0.inode) }.map(\.asked)
        }
        guard let (tcp, udp) = try? TCPSocket.addressesServed(by: members),
            let owned = owners == members ? tcp : try? TCPSocket.addressesServed(by: owners).tcp
        else { return nil }
        // The table does not tell which UDP ports the program has chosen.
        hasFoundDatagramPort = udp.contains { $0.port == port }
        return owned + (tcp + udp).filter { $0.port == port }
    }

    /// Warns if a peer's dial was refused because the program listens on ::1 only: it is then ready, but out of reach.
    func refusedDial(at address: SocketAddress, from peer: NodeName) {
        guard let spawn = node.process?.spawn, !hasRefusedDial, node.services.loopback.hosts == nil,
            address.ipFamily == .ipv4, address.port == port,
            (try? AcceptQueue.count(at: .loopbackIPv6(port: port))) != nil, (try? AcceptQueue.count(at: address)) == nil
        else { return }
        hasRefusedDial = true
        // A peer that dials `localhost` tries ::1 next.
        node.loop.schedule(after: OwnProgram.timeToListen) { [weak self] in
            guard let self, node.lifecycle.process == spawn, hasNoLink(with: peer) else { return }
            refusedPeer = peer
            node.warn(Sentence(ipv6Only.text), advice: Sentence(ipv6Only.advice))
        }
    }

    private var port: UInt16 { UInt16(clamping: node.settings.port) }
    private var ipv6Only: WrongListener { .address(.loopbackIPv6(port: port)) }

    private func hasNoLink(with peer: NodeName) -> Bool { drivers.mesh.peers(of: node)?.contains(peer) != true }
}
