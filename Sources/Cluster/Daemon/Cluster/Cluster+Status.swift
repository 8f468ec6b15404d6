import Basics
import ControlAPI
import Posix
import Supervision
import WireModel

extension Cluster {
    /// The document of `status --json`.
    ///
    /// - Parameter sync: the result of ``syncNodes()``. The pools of nodes that have not answered it count as
    ///   unknown.
    func status(since sync: Int = 0) -> ClusterStatus {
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
        (status.unreached, status.caveats) = (interception.unreached, interception.caveats)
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
        let known = nodes.filter { $0.memory != nil }.sorted { $0.memoryAge(now: now) > $1.memoryAge(now: now) }
        for node in known.prefix(Self.maxMemoryMeasurements) { node.measureMemory(now: now) }
        for node in nodes where node.memory == nil { node.measureMemory(now: now) }
    }

    private static let maxMemoryMeasurements = 16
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
        once({ self.hasSynced(sync) }, orAfter: timeout) { done(sync) }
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
