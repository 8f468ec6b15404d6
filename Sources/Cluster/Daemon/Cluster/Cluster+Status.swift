import Basics
import ClusterFiles
import ControlAPI
import Posix
import Supervision
import WireModel

extension Cluster {
    /// The document of `status --json`.
    ///
    /// - Parameters:
    ///   - sync: the result of ``syncNodes()``. The pools of nodes that have not answered it count as unknown.
    ///   - isMeasured: whether to include the counts of bytes, which ``whenMeasured(_:)`` has brought up to date.
    func status(since sync: Int = 0, isMeasured: Bool = false) -> ClusterStatus {
        let now = loop.now
        measureMemory(now: now)
        observer?.refresh()
        var status = ClusterStatus(
            name: setup.plan.name,
            directory: layout.directory,
            supervisor: ClusterStatus.Supervisor(
                pid: Int(CurrentProcess.pid),
                version: Version.current,
                uptimeSeconds: (now - startedAt).seconds
            ),
            mesh: meshProgress.mesh,
            nodes: nodes.map { $0.status(now: now) }
        )
        status.notes = setup.plan.warnings + interception.notes + hooks.notes + [noteOnOldWorkers].compactMap(\.self)
        observer?.drivers.describe(in: &status)
        describePools(in: &status)
        if isMeasured {
            for (index, node) in nodes.enumerated() { status.nodes[index].traffic = traffic(of: node) }
        }
        if wire.isActive { status.wirePID = wire.process.pid.map(Int.init) }
        (status.unreached, status.caveats) = (interception.unreached, interception.caveats)
        if nodes.contains(where: \.settings.place.delaysMessages) { status.lateness = interception.lateness.total }
        if interception.isActive {
            var open = OpenSockets(interception.book)
            for (index, node) in nodes.enumerated() { status.nodes[index].listens = open.described(of: node.number) }
        }
        status.unappliedConfiguration = configurationCheck.unappliedFile()
        for (index, node) in nodes.enumerated() where !node.hasSynced(sync) {
            status.nodes[index].transactions = nil
            status.mesh.isConverged = false
        }
        return status
    }

    /// Decides whether pools and `send` apply to the programs. The default template gives any program an empty pool file,
    /// so the file alone counts only until the nodes are seen to speak a protocol without transactions.
    private func describePools(in status: inout ClusterStatus) {
        guard observer != nil else { return }
        let links = interception.links
        let mayGossip = status.takesTransactions && (links.hasSeenWebSocket || !links.hasSeenOtherProtocol)
        status.hasPools = status.nodes.contains { node in
            node.transactions ?? 0 > 0 || mayGossip && (node.transactions != nil || layout.hasPoolFile(of: node.name))
        }
        status.takesSubmissions =
            status.hasPools || status.sample != nil || links.hasSeenWebSocket
            || status.nodes.contains { !$0.speaksWebSocket }
    }

    /// Names what the built-in nodes of the first release cannot do; nil if none of them runs.
    var noteOnOldWorkers: String? {
        let names = nodes.filter(\.driver.isOutdated).map(\.name)
        if names.isEmpty { return nil }
        return "messages, --rate, --drop and --silent need a newer program than that of \(ReadableText.few(names)); "
            + "start it with: supervisor restart all --rolling"
    }

    /// Measures the memory of the nodes with the oldest figures, and of those without any. Each measurement makes the
    /// kernel walk through the process's pages, too slow for all nodes at once.
    private func measureMemory(now: Instant) {
        let known = nodes.filter { $0.memory != nil }.sorted(on: { $0.memoryAge(now: now) }, by: >)
        for node in known.prefix(Self.maxMemoryMeasurements) { node.measureMemory(now: now) }
        for node in nodes where node.memory == nil { node.measureMemory(now: now) }
    }

    private static let maxMemoryMeasurements = 16
}

/// Gathers the figures that take too long for every status. `up`, `add` and `down` do without them.
extension Cluster {
    /// Without a wire each node has to be asked, and the answers of a full mesh grow with the square of its size.
    private static let maxNodesAskedByDefault = 32

    var isMeasuredByDefault: Bool { wire.isActive || nodes.count <= Self.maxNodesAskedByDefault }

    /// Looks for detached processes, requests the counts of bytes, and calls `done` when they have arrived or are late.
    func whenMeasured(_ done: @escaping () -> Void) {
        DaemonLog.noting { try census.update(for: nodes) }
        if wire.isActive {
            wire.requestTraffic()
        } else {
            for node in nodes where node.lifecycle.state == .ready { node.driver.requestTraffic() }
        }
        guard awaitsTraffic else { return done() }
        waiters.once({ !self.awaitsTraffic }, orAfter: TrafficPoll<PeerTraffic>.timeout, then: done)
    }

    private var awaitsTraffic: Bool {
        guard shutdown == nil else { return false }
        let now = loop.now
        return wire.traffic.isAwaited(now: now) || nodes.contains { $0.driver.traffic?.isAwaited(now: now) == true }
    }

    func traffic(of node: Node) -> PeerTraffic? {
        if wire.isActive { return wire.traffic.counts.map { $0[node.name] ?? PeerTraffic() } }
        // Among other programs, a built-in node cannot tell who has dialled it.
        return observer == nil ? node.driver.traffic?.counts : nil
    }
}

/// Waits until the nodes have carried out all requests, and their drivers have announced all changes.
extension Cluster {
    /// Asks every node to sync and returns the number of the request, for ``hasSynced(_:)``.
    func syncNodes() -> Int {
        lastSync += 1
        for node in nodes { node.driver.sync(request: lastSync) }
        wire.process.send(.sync(request: lastSync))
        return lastSync
    }

    /// Asks every worker to sync, and calls `done` when all ready ones have answered or the time is up.
    ///
    /// - Parameter done: receives the number of the request.
    func whenSynced(within timeout: Duration, _ done: @escaping (Int) -> Void) {
        let sync = syncNodes()
        waiters.once({ self.hasSynced(sync) }, orAfter: timeout) { done(sync) }
    }

    /// Whether every ready worker and the wire process have answered this request or a later one.
    func hasSynced(_ request: Int) -> Bool {
        nodes.allSatisfy { $0.hasSynced(request) } && wire.hasSynced(request)
    }
}

extension Node {
    /// Whether the worker has answered this request or a later one; true if it is not ready.
    func hasSynced(_ request: Int) -> Bool { lifecycle.state != .ready || driver.hasSynced(request) }
}
