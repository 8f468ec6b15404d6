import ClusterConfig
import ControlAPI
import EventLoop

/// Joins the parts of a split mesh, by telling built-in nodes whom to dial.
///
/// known-peers.json is written once, and the nodes that it names may be stopped or gone by now. Only the daemon knows who
/// runs. It waits until the mesh has stopped growing, so that the usual way in remains that of the protocol.
final class Introductions {
    private static let delay: Duration = .milliseconds(100)
    /// How long an introduction may take. After that the node gets another one, to another member.
    private static let retryDelay: Duration = .seconds(2)

    private unowned let mesh: MeshTracker
    private let nodes: NodeRegistry
    private let loop: EventLoop
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in introduceOutsiders() }
    private var seen = (links: 0, ready: 0, faults: Faults())
    private var round = 0

    init(_ mesh: MeshTracker, _ nodes: NodeRegistry, _ loop: EventLoop) {
        self.mesh = mesh
        self.nodes = nodes
        self.loop = loop
    }

    /// Call this after each change of the mesh.
    func advance() {
        let (formation, faults) = (mesh.current.formation, mesh.current.faults)
        let before = exchange(&seen, with: (formation.links, formation.readyCount, faults))
        if seen != before { timer.set(after: Self.delay) }
    }

    /// Introduces each node outside the largest part to a node in a larger part than its own. Behind a partition, that
    /// need not be the largest one.
    private func introduceOutsiders() {
        let members = nodes.all.filter { $0.state == .ready && $0.settings.traits.discoversPeers }
        guard members.count > 1, !mesh.current.formation.isFormed else { return }
        let parts = mesh.current.formation.components(among: Set(members.map(\.name))).map {
            $0.compactMap { nodes[$0] }
        }
        round += 1
        for (index, part) in parts.enumerated().dropFirst() {
            for outsider in part {
                guard let host = parts[..<index].lazy.compactMap({ self.host(for: outsider, in: $0) }).first else {
                    continue
                }
                let (dialler, target) = canDial(host, from: outsider) ? (outsider, host) : (host, outsider)
                dialler.driver.member?.send(.dial(address: target.settings.address))
                timer.set(after: Self.retryDelay)
            }
        }
    }

    /// Returns another host for each outsider and in each round, so that neither depends on a single node.
    private func host(for outsider: Node, in part: [Node]) -> Node? {
        part.indices.lazy.map { part[($0 + outsider.name.number + self.round) % part.count] }
            .first { canDial($0, from: outsider) || canDial(outsider, from: $0) }
    }

    private func canDial(_ target: Node, from dialler: Node) -> Bool {
        // Over HTTP, each end posts to the address of the other.
        let isReachable =
            target.settings.place.canBeDialled && (target.settings.usesWebSocket || dialler.settings.place.canBeDialled)
        return target !== dialler && isReachable && dialler.driver.member?.takesOrders == true
            && !mesh.current.faults.isCut(dialler.name, target.name)
    }
}
