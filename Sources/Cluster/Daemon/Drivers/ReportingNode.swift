import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import EventLoop
import JSON
import Posix
import Supervision
import WebSocket

/// Drives a program that reports itself over a ``NodeLink``: the built-in node, or any other with `worker.reports`.
final class ReportingNode: NodeDriver {
    /// Lets malloc use large pages once a pool needs more than 2 MB. The built-in node then stores a twentieth more
    /// transactions a second.
    private static let memoryTuning = ["GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"]

    private unowned let node: Node
    private unowned let drivers: Drivers
    private var isObserved: Bool { drivers.mesh.current.isObserved }
    /// Nil for the built-in node, which reads its own `.env`, dates its own log and says why it exits.
    private let program: OwnProgram?
    private var link: NodeLink?
    private var peers = SortedSet<PeerName>()
    private let own = MeshMember()
    private(set) var complaint: String?
    private var lastSync = 0

    init(_ node: Node, _ drivers: Drivers) {
        self.node = node
        self.drivers = drivers
        program = node.settings.traits.comesWithSupervisor ? nil : OwnProgram(node, drivers.network)
    }

    // MARK: Processes

    var startCondition: StartCondition? { program?.startCondition }

    var environment: NodeEnvironment.Additions {
        var additions: NodeEnvironment.Additions =
            program == nil ? .init(defaults: Self.memoryTuning) : .init(fromFolderOf: node)
        additions.fixed["SUPERVISOR_SOCKET"] = drivers.socketPath
        if program == nil {
            additions.fixed[ClusterMark.variable] = clusterMark.text
            additions.defaults["KNOWN_PEERS"] = missingKnownPeers
        }
        // Links that were opened before the welcome would escape faults and reports.
        if drivers.messages.isWatched || !faults.peers.isEmpty { additions.fixed["SUPERVISOR_FAULTS"] = "wait" }
        return additions
    }

    /// The known peers of a built-in node whose template gives it none; nil if its folder names them.
    private var missingKnownPeers: String? {
        let folder = node.folderPath
        guard (try? FileInfo(at: "\(folder)/known-peers.json")) == nil,
            (try? DotEnv.load(from: folder))?["KNOWN_PEERS"] == nil
        else { return nil }
        let reachable = drivers.nodes.all.filter(\.wanted.canBeKnownPeer).map(\.name)
        return node.settings.mesh.knownNodes(of: node.name, reachable: reachable)
            .compactMap { drivers.nodes[$0]?.wanted.address }.joined(separator: ",")
    }

    /// Includes the members that the node's files were made among, since its known peers may have been removed by now.
    private var clusterMark: ClusterMark {
        var ports = Set(drivers.nodes.all.map(\.wanted.port))
        for name in InstalledFiles(in: node.folderPath).roster?.names ?? []
        where drivers.nodes[name] == nil {
            ports.insert(node.configuration.plan.node(name).port)
        }
        return ClusterMark(id: drivers.clusterID, ports: node.settings.host == NodeSettings.sharedHost ? ports : [])
    }

    var usesTerminal: Bool { program != nil && node.settings.worker.usesTerminal }

    func willSpawn(_: inout SpawnRequest) { program?.forgetLastProcess() }

    func attach(to process: LatestProcess) {
        if program != nil {
            complaint =
                "it has not registered at SUPERVISOR_SOCKET, although cluster.yaml has `worker.reports: true`"
        }
    }

    func healthPolicyChanged() {
        link?.welcome(faults, heartbeats: node.settings.lifecycle.health?.interval, reportRate: reportRate)
    }

    func hung(_ reason: KillReason) { program?.hung(reason) }

    func exited(_ status: ExitStatus) {
        link.take()?.retire()
        own.linkChanged(to: nil)
        complaint = nil
        if let program { program.exited(status) } else { node.explainExit(explanation(ofBuiltInExit: status)) }
    }

    /// Returns the reason that the built-in node has given for its exit. It prints one line before it exits with an error.
    private func explanation(ofBuiltInExit status: ExitStatus) -> LastExit.Explanation? {
        guard case .code = status, !status.isSuccess else { return nil }
        let prefix = "node-worker: "
        // The daemon must not wait for a rotation of the log.
        let log = LogFile(of: node.name, at: node.logPath, timeout: .zero)
        guard let line = log.tail(lines: 1).last?.text, line.hasPrefix(prefix) else { return nil }
        return LastExit.Explanation("\(line.dropFirst(prefix.count))", advice: nil)
    }

    // MARK: Questions

    func describe(in status: inout NodeStatus) {
        if link != nil {
            status.peers = peers.elements.map(\.text)
            status.transactions = own.pool?.transactions
            status.problems = own.problems
            status.rejected = own.rejectedCount
            status.catchingUpTo = own.catchingUpTo
        }
        if isObserved { status.peers = drivers.mesh.peers(of: node)?.map(\.text) }
        status.reason = program?.portProblem ?? complaint.map { Sentence($0) }
    }

    var traffic: TrafficPoll<PeerTraffic>? { link?.traffic }
    func requestTraffic() { link?.requestTraffic() }

    func sync(request: Int) {
        lastSync = request
        link?.sync(request: request)
    }

    func hasSynced(_ request: Int) -> Bool { link?.lastSynced ?? request >= request }

    // MARK: Requests

    var member: MeshMember? { own }
    var intake: Intake { link == nil ? .later : .stores }

    func submit(_ submission: Submission, answer: @escaping Answer) throws(APIError) {
        guard let link else { throw APIError(.unavailable, "\(node: node.name) has lost its link to the daemon") }
        try link.submit(submission.transactionMessage, answer: answer)
    }

    func applyFaults() { link?.send(.faults(faults)) }
    func reportRateChanged() { link?.send(.reportMessages(perSecond: reportRate)) }

    /// The faults that the program has to apply. The wire applies them to all links, also between built-in nodes.
    private var faults: WorkerFaults {
        guard !drivers.network.faults.isEmpty, !drivers.network.needsWire else { return WorkerFaults() }
        let addresses = drivers.nodes.all.map {
            (name: $0.name, address: $0.settings.isPublic ? $0.settings.address : nil)
        }
        return drivers.network.faults.faults(of: node.name, among: addresses)
    }

    private var reportRate: Int? { isObserved ? nil : drivers.messages.rateOfEachNode }

    // MARK: Reports

    /// Whether a process belongs to the node's current one: an older one that is still exiting would report for its
    /// successor.
    func owns(_ pid: Int32) -> Bool {
        guard let process = node.process, !process.isReaped else { return false }
        return process.pid == pid || ProcessTree.members(under: process.pid).contains(pid)
    }

    func registered(_ registration: WorkerRegistration, on new: NodeLink) {
        link?.retire(reason: "registered on another link")
        (link, complaint) = (new, nil)
        new.welcome(faults, heartbeats: node.settings.lifecycle.health?.interval, reportRate: reportRate)
        if lastSync > 0 { new.sync(request: lastSync) }
        own.linkChanged(to: new)
        reported(registration.pool, problems: [], catchingUpTo: nil)
        reported(joined: registration.peers, left: peers.elements.map(\.text))
        node.readinessChanged(true)
    }

    /// A program of the user's own that reports has no version of ours.
    var needsSameVersion: Bool { program == nil }

    /// Reports that the node will not become ready, because the `node-worker` on the disk is of an incompatible version.
    func refuseIncompatibleProgram(version: String) {
        let problem =
            "node-worker has version \(ReadableText.harmless(version)), "
            + "which cannot work with the daemon of version \(Version.current)"
        complaint = problem
        node.warn(
            Sentence(problem),
            advice: "Install supervisor and node-worker of the same version, then type: \(Version.upgradeStep)"
        )
    }

    func heartbeat() { node.heartbeat() }
    func answered() { node.report(.answered) }

    func reported(_ pool: PoolReport, problems: [String], catchingUpTo: Int?) {
        for problem in problems where !own.problems.contains(problem) {
            drivers.events.record(.warning, node: node.name, message: "\(node: node.name): \(problem)")
        }
        own.reported(pool, problems: problems, catchingUpTo: catchingUpTo)
        drivers.mesh.change { $0.poolReported(by: node.name, pool) }
    }

    func reported(joined: [String], left: [String]) {
        if drivers.mesh.current.hasClients {
            for name in joined.compactMap(drivers.nodes.name(ofPeer:)) { drivers.mesh.change { $0.admit(name) } }
        }
        if isObserved { return drivers.mesh.checkLinksSoon() }
        drivers.mesh.change { mesh in
            for peer in left {
                peers.remove(PeerName(text: peer))
                if let name = NodeName(text: peer) { mesh.formation.linkClosed(from: node.name, to: name) }
            }
            for peer in joined {
                peers.insert(PeerName(text: peer))
                if let name = NodeName(text: peer) { mesh.formation.linkOpened(from: node.name, to: name) }
            }
        }
    }

    /// Records the messages that the program has sent, except those to peers outside the cluster. A node knows only the
    /// address of a peer that it has just dialled.
    func reported(messages: UnsafeRawBufferPointer) throws(DamagedMessageBatch) {
        var reader = MessageBatchReader(messages)
        var batch = MessageBatch()
        while let entry = try reader.next() {
            guard let receiver = drivers.nodes.names[String(decoding: entry.to, as: UTF8.self)] else { continue }
            batch.append(entry.header, from: node.name.text, to: receiver.text, type: entry.type, text: entry.text)
        }
        try batch.bytes.span.withUnsafeBytes(drivers.messages.append)
    }

    func reported(message: String, kind: String?, to peer: String) throws(DamagedMessageBatch) {
        var batch = MessageBatch()
        Array(message.utf8).withUnsafeBytes { text in
            let type = kind.map { Array($0.utf8) } ?? JSONPeek.string("type", in: text).map(Array.init) ?? []
            let header = MessageBatch.Header(microseconds: Timestamp.microsecondsNow(), bytes: text.count)
            type.withUnsafeBytes { batch.append(header, from: node.name.text, to: peer, type: $0, text: text) }
        }
        try batch.bytes.span.withUnsafeBytes(reported(messages:))
    }

    /// Whether silence after `sync` is a mistake of the program. A built-in or paused node is only late.
    var mayIgnoreSync: Bool { program != nil && node.state == .ready }

    /// The program has broken the rules of the link.
    func violatedProtocol(_ mistake: String, on sender: NodeLink) {
        guard complaint != mistake, link == nil || link === sender else { return }
        complaint = mistake
        node.warn(Sentence(mistake), advice: "See docs/reference/node-link.md")
    }

    /// If the process is still running, it will connect again.
    func linkEnded() {
        link = nil
        own.linkChanged(to: nil)
        // After the other events of this turn: the process may have exited, which makes this report superfluous.
        node.loop.schedule(at: node.loop.now) { [weak self, spawn = node.process?.spawn] in
            if let self, link == nil, node.process?.spawn == spawn { node.readinessChanged(false) }
        }
    }
}

/// The name of a peer. Shorter names sort first, so that node-2 comes before node-10.
private struct PeerName: Comparable, Sendable {
    let text: String

    static func < (left: PeerName, right: PeerName) -> Bool { String.areInNumberOrder(left.text, right.text) }
}

extension NodeRegistry {
    /// Returns the node that has introduced itself to its peers by this name or address, in any spelling.
    fileprivate func name(ofPeer text: String) -> NodeName? {
        if let name = names[text] { return name }
        guard let address = try? WebSocketURL(text) else { return nil }
        return all.first { node in
            let hosts = [node.settings.host, node.name.text] + (node.settings.role?.hostNames ?? [])
            let isOnHost = hosts.contains(address.isLoopback ? NodeSettings.sharedHost : address.host)
            return isOnHost && node.settings.port == address.port
        }?.name
    }
}
