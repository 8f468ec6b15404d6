import Basics
import ClusterConfig
import EventLoop
import Supervision

/// Finds out which links the user's own programs make, for `mesh: {links: auto}`.
///
/// At first, every node should be linked to every other. Some programs make fewer links, for example in a star. If the links
/// connect all nodes and have not changed for a while, the mesh counts as complete. But once all possible links have existed,
/// all are expected again, until there are more nodes.
final class MeshShape {
    /// How long the links have to stay the same.
    private static let timeout: Duration = .seconds(2)

    private unowned let cluster: Cluster
    private var seen = (links: 0, ready: 0)
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in settle() }
    /// The largest number of nodes that have had all possible links.
    private var linkedCompletely = 0

    init(_ cluster: Cluster) {
        self.cluster = cluster
    }

    /// Called when links or nodes may have changed.
    func linksChanged() {
        let plan = cluster.setup.plan
        guard plan.expectedLinks == .auto, plan.mesh.topology == .full else { return }
        let now = (links: cluster.formation.links, ready: cluster.formation.readyCount)
        guard now != seen else { return }
        // Programs that gossip in datagrams pick their partners at random, and find new ones for a long time.
        let keepsGrowing = cluster.interception.links.hasDatagrams && now.ready == seen.ready && now.links > seen.links
        let deadline = keepsGrowing && timer.isSet ? timer.deadline : cluster.loop.now + Self.timeout
        seen = now
        timer.cancel()
        // Wait for all nodes: the first few may be fully linked even if the whole mesh never will be.
        let areAllReady = now.ready == cluster.nodes.count(where: \.isMeantToRun)
        if now.ready > 2, areAllReady, now.links == cluster.formation.pairsExpected {
            linkedCompletely = now.ready
            cluster.formation.isPartial = false
        } else if now.links > 0, now.ready > linkedCompletely, !cluster.formation.isPartial, cluster.shutdown == nil {
            timer.set(to: deadline)
        }
    }

    private func settle() {
        // Faults may keep the programs from making their usual links, so wait until the user has healed them.
        if !cluster.faults.isEmpty { return timer.set(after: Self.timeout) }
        guard cluster.formation.isConnected else { return }
        cluster.formation.isPartial = true
        cluster.meshChanged()
    }
}
