import ClusterConfig
import ControlAPI
import EventLoop
import Supervision

/// Tells a built-in node whom to dial if its known peers have not led it to the others.
///
/// known-peers.json is written once, and the nodes that it names may be stopped or gone by now. Only the daemon knows who
/// runs. It waits until the mesh has stopped growing, so that the usual way in remains that of the protocol.
final class Introductions {
    private static let delay: Duration = .milliseconds(100)

    private unowned let mesh: MeshWatch
    private let nodes: NodeRegistry
    private let loop: EventLoop
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in introduceOutsiders() }
    private var seen = (links: 0, ready: 0)

    init(_ mesh: MeshWatch, _ nodes: NodeRegistry, _ loop: EventLoop) {
        self.mesh = mesh
        self.nodes = nodes
        self.loop = loop
    }

    /// Call this after each change of the mesh.
    func advance() {
        let before = exchange(&seen, with: (mesh.current.formation.links, mesh.current.formation.readyCount))
        if seen != before { timer.set(after: Self.delay) }
    }

    private func introduceOutsiders() {
        let members = nodes.all.filter { $0.state == .ready && $0.settings.traits.discoversPeers }
        guard members.count > 1, !mesh.current.formation.isFormed else { return }
        let names = mesh.current.formation.outsiders
        let outsiders = members.filter { names.contains($0.name) }
        // Behind a partition, a node can meet only other outsiders.
        let hosts = members.filter { !names.contains($0.name) } + outsiders
        for outsider in outsiders {
            guard let host = hosts.first(where: { canDial($0, from: outsider) || canDial(outsider, from: $0) }) else {
                continue
            }
            let (dialler, target) = canDial(host, from: outsider) ? (outsider, host) : (host, outsider)
            dialler.driver.member?.send(.dial(address: target.settings.address))
        }
    }

    private func canDial(_ target: Node, from dialler: Node) -> Bool {
        // Over HTTP, each end posts to the address of the other.
        let isReachable =
            target.settings.place.canBeDialled && (target.settings.usesWebSocket || dialler.settings.place.canBeDialled)
        return target !== dialler && isReachable && dialler.driver.member?.takesOrders == true
            && !mesh.current.faults.isCut(dialler.name, target.name)
    }
}
