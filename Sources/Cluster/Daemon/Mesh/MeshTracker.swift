import ControlAPI
import DaemonNetwork
import EventLoop
import Planning
import Supervision

/// Holds the ``Mesh``, gives it the time, and has the kernel's table read if no wire reports the links.
package final class MeshTracker {
    package private(set) var current: Mesh
    private let nodes: NodeRegistry
    private let network: Network
    private let waiters: Waiters
    private lazy var timer = DeadlineTimer(waiters.loop) { [waiters] in waiters.hasChanged = true }
    private lazy var table = KernelLinks(self, nodes, network.book, waiters.loop)
    private lazy var introductions = Introductions(self, nodes, waiters.loop)
    private var kernel: KernelLinks? { current.isObserved && !network.hasWire && !isFrozen ? table : nil }
    private var readyCount = 0
    /// Set when the cluster goes down. The links that end then say nothing about the shape of the mesh.
    var isFrozen = false

    init(_ mesh: Mesh, _ nodes: NodeRegistry, _ network: Network, _ waiters: Waiters) {
        current = mesh
        self.nodes = nodes
        self.network = network
        self.waiters = waiters
    }

    /// Changes the mesh, and has those who wait look at it at the end of the turn.
    func change(_ body: (inout Mesh) -> Void) {
        body(&current)
        waiters.hasChanged = true
        guard current.isObserved, readyCount != current.formation.readyCount else { return }
        readyCount = current.formation.readyCount
        if let kernel { kernel.changed() } else { current.awaitFirstLink(from: waiters.loop.now) }
    }

    /// Called at the end of each turn in which anything has changed.
    func advance() {
        if isFrozen { return }
        var traffic = Mesh.Traffic(hasDatagrams: network.hasDatagrams, isOnDemand: network.connectsOnDemand)
        if current.hasSplits { traffic.onDemandLinks = network.onDemandLinks }
        current.advance(to: waiters.loop.now, traffic)
        timer.set(to: current.deadline)
        introductions.advance()
    }

    package func progress(during hook: String?) -> MeshProgress { current.progress(during: hook) }

    /// Returns the nodes to which a node has connections. Returns nil if it has no process, or if no link has been seen
    /// in the cluster.
    func peers(of node: Node) -> [NodeName]? {
        current.hasHadLinks && node.hasProcess ? current.formation.peers(of: node.name) : nil
    }

    func checkLinksSoon() { kernel?.changed() }
    package func refresh() { kernel?.refresh() }
}
