import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Daemon
import DaemonNetwork
import Posix
import Supervision

/// Asks all parts what they know, for `status`.
final class StatusReport {
    /// Without a wire each node has to be asked for its bytes, and the answers of a full mesh grow with the square of its size.
    private static let maxNodesAskedByDefault = 32

    private let parts: SharedParts
    private let platform: any Platform
    private let hooks: Hooks
    private let startedAt: Instant
    private let changeReporter: ChangeReporter
    private var nodes: [Node] { parts.nodes.all }
    private var network: Network { parts.network }

    init(_ parts: SharedParts, _ platform: any Platform, _ hooks: Hooks, _ changeReporter: ChangeReporter) {
        self.parts = parts
        self.platform = platform
        self.hooks = hooks
        startedAt = parts.loop.now
        self.changeReporter = changeReporter
    }

    /// Whether the counts of bytes are cheap enough for every status. `up`, `add` and `down` do without them.
    var measuresByDefault: Bool { network.hasWire || nodes.count <= Self.maxNodesAskedByDefault }

    /// Makes the document of `status --json`.
    ///
    /// - Parameter sync: a request of ``Syncs``. The pools of nodes that have not answered it count as unknown.
    func ofCluster(since sync: Int = 0, measuring: Bool? = nil, done: @escaping (ClusterStatus) -> Void) {
        guard measuring ?? measuresByDefault else { return done(status(since: sync)) }
        whenMeasured { [self] in
            var status = status(since: sync)
            for (index, node) in nodes.enumerated() {
                status.nodes[index].traffic = traffic(of: node)
                status.nodes[index].edited = changeReporter.edits(ofFinished: node)
            }
            status.notes += Self.notes(onEditedJobsAmong: status.nodes)
            done(status)
        }
    }

    func of(_ node: Node, done: @escaping (NodeStatus) -> Void) {
        whenMeasured { [self] in
            platform.measureMemory(of: [node])
            var status = status(of: node)
            status.traffic = traffic(of: node)
            status.edited = changeReporter.edits(ofFinished: node)
            done(status)
        }
    }

    /// Names the nodes of one role that have separate hosts, and yet the same host name; nil if there are none.
    private var noteOnHostNames: Sentence? {
        guard parts.plan.hosts == .separate else { return nil }
        let roles = Dictionary(grouping: nodes.filter { $0.aliases.hostName == nil }, by: \.wanted.role?.name)
        let names = roles.filter { $0 != nil && $1.count > 1 }.values.joined().map(\.name)
        if names.isEmpty { return nil }
        return
            "\(nodes: names) still use the host name of this machine. The supervisor has not changed it, "
            + "because some servers store their data under their host name. "
            + "To give them their own host names, add this to their role: hostname: \"{{name}}\""
    }

    /// Returns each problem once, with the nodes that have it.
    private static func notes(onProblemsOf nodes: [NodeStatus]) -> [Sentence] {
        nodes.flatMap(\.problems).distinct.map { problem in
            "\(nodes: nodes.filter { $0.problems.contains(problem) }.map(\.name)): \(problem)"
        }
    }

    private static func notes(onEditedJobsAmong nodes: [NodeStatus]) -> [Sentence] {
        let edited = nodes.filter { !$0.edited.isEmpty }
        return edited.compactMap(\.role).distinct.map { role in
            let jobs = edited.filter { $0.role == role }
            let edits = ReadableText.few(jobs.flatMap(\.edited).distinct)
            return "the job `\(role)` has been edited (changes to \(edits)), "
                + "but will not run again, because it has `job: once`\n"
                + Advice.start(jobs, updating: true).offered("To run the edited job on your existing data")
        }
    }

    private func status(of node: Node) -> NodeStatus {
        var status = node.status()
        if node.role != nil { status.label = parts.nodes.labels.label(of: node.name) }
        let mesh = parts.mesh.current
        if mesh.isClient(node.name) {
            status.isClient = true
            status.peers = nil
            status.transactions = nil
            status.hasStoredNothing = false
        } else if mesh.hasClients {
            status.peers?.removeAll { NodeName(text: $0).map(mesh.isClient) == true }
        }
        let admission = parts.nodes.admission
        if let reason = admission.reasonToWait(of: node) {
            status.reason = reason
            status.waitsFor = admission.awaited(by: node).map(\.name)
        }
        return status
    }

    private func status(since sync: Int) -> ClusterStatus {
        platform.measureMemory(of: nodes)
        parts.mesh.refresh()
        var status = ClusterStatus(
            name: parts.plan.name,
            directory: parts.layout.directory,
            supervisor: ClusterStatus.Supervisor(
                pid: Int(CurrentProcess.pid),
                version: Version.current,
                uptimeSeconds: (parts.loop.now - startedAt).seconds
            ),
            mesh: parts.mesh.progress(during: hooks.running).mesh,
            nodes: nodes.map { self.status(of: $0) }
        )
        status.roles = parts.plan.roles.compactMap { role in
            role.name.map { ClusterStatus.Role($0, after: role.after, isJob: role.isJob) }
        }
        status.mesh.blocked = hooks.blockedCount
        status.otherPools = parts.pools.otherPools
        status.notes = Self.notes(onProblemsOf: status.nodes) + parts.plan.warnings.map { Sentence($0) }
        status.notes += status.otherPools.map(\.note)
        network.describe(in: &status)
        platform.describe(in: &status)
        // In a partial mesh, other links may have replaced the lost ones.
        let formation = parts.mesh.current.formation
        if !formation.isPartial || !formation.isFormed { status.notes += network.notesOnLostLinks }
        status.notes += hooks.notes + parts.mesh.current.notes
        if let noteOnHostNames { status.notes.append(noteOnHostNames) }
        if parts.plan.hooks.build != nil, let failure = BuildResult.failure(in: parts.layout) {
            status.notes.append(
                "the latest build has failed (\(failure)), so the nodes may run older code. "
                    + "To build again: supervisor up --update"
            )
        }
        if parts.mesh.current.isObserved { describePools(in: &status) }
        status.unappliedConfiguration = changeReporter.unappliedFile()
        for (index, node) in nodes.enumerated() where !node.hasSynced(sync) && !status.nodes[index].isClient {
            status.nodes[index].transactions = nil
            status.mesh.isConverged = false
        }
        return status
    }

    /// Decides whether pools and `send` apply to the programs. The default template gives any program an empty pool file,
    /// so the file alone counts only until the nodes are seen to speak a protocol without transactions.
    private func describePools(in status: inout ClusterStatus) {
        let mayGossip =
            status.takesTransactions
            && (parts.plan.hasBuiltInRole || network.hasSeenWebSocket || !network.hasSeenOtherProtocol)
        status.hasPools = status.nodes.contains { node in
            node.transactions ?? 0 > 0
                || mayGossip && (node.transactions != nil || parts.layout.hasPoolFile(of: node.name))
        }
        status.takesSubmissions =
            status.hasPools || status.sample != nil || network.hasSeenWebSocket
            || status.nodes.contains { !$0.speaksWebSocket }
    }

    // MARK: Bytes

    /// Looks for detached processes, requests the counts of bytes, and calls `done` when they have arrived or are late.
    private func whenMeasured(_ done: @escaping () -> Void) {
        platform.findDetachedProcesses()
        if network.hasWire {
            network.requestTraffic()
        } else {
            for node in nodes where node.state == .ready { node.driver.requestTraffic() }
        }
        guard awaitsTraffic else { return done() }
        parts.waiters.once({ !self.awaitsTraffic }, orAfter: TrafficPoll<PeerTraffic>.timeout, then: done)
    }

    private var awaitsTraffic: Bool {
        let now = parts.loop.now
        return parts.activity.current != .goingDown
            && (network.traffic.isAwaited(now: now)
                || nodes.contains { $0.driver.traffic?.isAwaited(now: now) == true })
    }

    private func traffic(of node: Node) -> PeerTraffic? {
        if network.hasWire { return network.traffic.counts.map { $0[node.name] ?? PeerTraffic() } }
        // Among other programs, a built-in node cannot tell who has dialled it.
        return parts.mesh.current.isObserved ? nil : node.driver.traffic?.counts
    }
}
