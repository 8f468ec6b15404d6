import ControlAPI
import Posix
import Supervision
import Time

extension Cluster {
    /// The document of `status --json`.
    ///
    /// - Parameter sync: the result of ``syncWorkers()``. The pools of nodes that have not answered it count as
    ///   unknown.
    func status(since sync: Int = 0) -> ClusterStatus {
        let now = loop.now
        lookAtMemory(now: now)
        if linkSource == .kernel { foreignMesh.refresh() }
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
        status.notes = setup.plan.warnings + wiring.notes + hooks.notes + [noteOnOldWorkers].compactMap(\.self)
        for (index, node) in nodes.enumerated() {
            status.nodes[index].hasStoredNothing = node.pool?.hasStoredNothing ?? false
        }
        for (index, node) in nodes.enumerated() where !node.hasSynced(sync) {
            status.nodes[index].transactions = nil
            status.mesh.isConverged = false
        }
        return status
    }

    /// Names what the workers of b6388ec cannot do; nil if none of them runs.
    var noteOnOldWorkers: String? {
        let names = nodes.filter { $0.link?.isOfFirstRelease == true }.map(\.name)
        if names.isEmpty { return nil }
        return "messages, --rate, --drop and --silent need a newer program than that of \(ReadableText.few(names)); "
            + "start it with: supervisor restart all --rolling"
    }

    /// Measures the memory of the nodes with the oldest figures, and of those without any. Each measurement makes the
    /// kernel walk through the process's pages, too slow for all nodes at once.
    private func lookAtMemory(now: Instant) {
        let known = nodes.filter { $0.memory != nil }.sorted { $0.memoryAge(now: now) > $1.memoryAge(now: now) }
        for node in known.prefix(Self.looksAtMemory) { node.lookAtMemory(now: now) }
        for node in nodes where node.memory == nil { node.lookAtMemory(now: now) }
    }

    private static let looksAtMemory = 16
}

/// Synchronises with the workers: waits until they have carried out all requests and reported all changes. The pools of
/// other programs are read again.
///
/// A worker reports changes of its pool in batches. Its link preserves the order of messages, so the answer to a sync
/// arrives after the reports of everything that happened before it.
extension Cluster {
    /// Asks every worker to sync and returns the number of the request, for ``hasSynced(_:)``.
    func syncWorkers() -> Int {
        lastSync += 1
        for node in nodes {
            node.link?.sync(request: lastSync)
            node.pool?.sync(request: lastSync)
        }
        wiring.sync(request: lastSync)
        return lastSync
    }

    /// Asks every worker to sync, and calls `done` when all ready ones have answered or the time is up.
    ///
    /// - Parameter done: receives the number of the request.
    func whenSynced(within patience: Duration, _ done: @escaping (Int) -> Void) {
        let (sync, deadline) = (syncWorkers(), loop.now + patience)
        let timer = loop.schedule(at: deadline) { [unowned self] in meshChanged() }
        wait(
            Waiter(
                outcome: { [unowned self] in hasSynced(sync) || loop.now >= deadline ? .success(.null) : nil },
                answer: { [loop] _ in
                    loop.cancel(timer)
                    done(sync)
                }
            )
        )
    }

    /// Whether every ready worker and the wire process have answered this request or a later one.
    func hasSynced(_ request: Int) -> Bool {
        nodes.allSatisfy { $0.hasSynced(request) } && wiring.hasSynced(request)
    }
}

extension Node {
    /// Whether the worker has answered this request or a later one; true if it is not ready.
    func hasSynced(_ request: Int) -> Bool {
        guard lifecycle.state == .ready, let synced = link?.lastSynced ?? pool?.lastSynced else { return true }
        return synced >= request
    }
}
