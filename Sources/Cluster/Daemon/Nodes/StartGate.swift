import Basics
import EventLoop
import Posix
import Supervision

/// Delays the start of a node that depends on a hook, a port or another node.
///
/// - A new node waits for its id, and an added one also for the hook `adding`.
/// - A node whose power was cut waits until its files are put back.
/// - A program that has failed to start waits until old connections have left its port.
/// - With `mesh: {start: in turn}`, a node starts when the previous one is ready.
/// - Without the wire, programs of the user's own wait for the first known peer. A node of the teaching network dials its
///   known peers only once, so nodes that started at the same time would never link. The wait ends as soon as the peer
///   listens, because the peer may need the others to get ready, as for a quorum.
final class StartGate {
    /// How often to check whether a known peer listens. Without the wire, no event reports that.
    private static let portCheckInterval: Duration = .milliseconds(20)
    private static let portTimeout: Duration = .seconds(10)

    private unowned let cluster: Cluster
    private var waiting: [(node: Node, id: SpawnID)] = []
    private lazy var portCheck = DeadlineTimer(cluster.loop) { [unowned self] in releaseWaiting() }

    init(_ cluster: Cluster) {
        self.cluster = cluster
    }

    /// Creates the node's next process now, or queues it for ``releaseWaiting()``.
    ///
    /// A restart that need not wait takes no timer and no turn of the loop.
    func admit(_ node: Node, _ id: SpawnID) {
        if shouldWait(node) { waiting.append((node, id)) } else { node.createProcess(id) }
    }

    /// Creates the processes that no longer have to wait.
    func releaseWaiting() {
        while let index = waiting.firstIndex(where: { !isWanted($0.node) || !shouldWait($0.node) }) {
            let (node, id) = waiting.remove(at: index)
            if isWanted(node) {
                node.createProcess(id)
            } else {
                node.spawnFailed(id, .permanent("the request to start it was withdrawn"))
            }
        }
    }

    /// Gives up the start of a node that waits.
    func refuse(_ node: Node, _ reason: String) {
        guard let index = waiting.firstIndex(where: { $0.node === node }) else { return }
        node.spawnFailed(waiting.remove(at: index).id, .permanent(reason))
    }

    private func isWanted(_ node: Node) -> Bool { node.lifecycle.record.intent == .running }

    /// Whether the node has to wait for a hook, its port or another node.
    private func shouldWait(_ node: Node) -> Bool {
        if node.settings.awaitsID { return true }
        if cluster.shutdown != nil { return false }
        if node.powerCuts > 0 || cluster.hooks.holdsBack(node) || node.driver.startCondition == .freePort {
            return true
        }
        if cluster.setup.plan.mesh.start == .inTurn {
            guard cluster.options.restartsInTurn || node.exitedAt == nil else { return false }
            return cluster.nodes.prefix { $0 !== node }.contains { isComing($0) || $0.lifecycle.state == .backoff }
        }
        guard node.driver.startCondition == .knownPeer else { return false }
        let seeds = cluster.setup.plan.mesh.knownPeers.compactMap { number in
            cluster.nodes.first { $0.number == number && $0.settings.place.canBeDialled }
        }
        if seeds.contains(where: { $0 !== node && $0.lifecycle.state == .ready }) { return false }
        let coming = seeds.prefix { $0 !== node }.filter(isComing)
        // Without `health.ready` or reports, a node that serves its port is ready.
        let plan = cluster.setup.plan
        guard !coming.isEmpty, plan.readiness != nil || plan.worker.reports else { return !coming.isEmpty }
        if !portCheck.isSet { portCheck.set(after: Self.portCheckInterval) }
        return !coming.contains(where: seemsToListen)
    }

    /// Whether the node listens, or has had ``portTimeout`` to do so: a program may use no TCP port, and some kernels hide
    /// their listeners.
    private func seemsToListen(_ node: Node) -> Bool {
        guard node.lifecycle.state == .starting, let uptime = node.lifecycle.uptime(at: cluster.loop.now) else {
            return false
        }
        let addresses = node.addresses(of: node.settings.port)
        return uptime >= Self.portTimeout || addresses.contains { (try? AcceptQueue.count(at: $0)) != nil }
    }

    private func isComing(_ node: Node) -> Bool {
        switch node.lifecycle.state {
        case .starting: !cluster.hooks.holdsBack(node) && node.driver.startCondition != .freePort
        case .stopping: isWanted(node)
        case .created, .ready, .unready, .paused, .stopped, .backoff, .failed: false
        }
    }
}
