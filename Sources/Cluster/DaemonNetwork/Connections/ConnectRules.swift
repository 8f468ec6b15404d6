import ClusterConfig
import ControlAPI
import Supervision

/// Decides whether a `connect` from one node to another is relayed, held or refused. ``Connector`` carries the decisions out.
///
/// Nodes start at the same instant, which their programs may never have met when started by hand. So besides applying
/// faults, the rules hide that in one of two ways:
/// - A program that dials its known peers only once would find nobody. Its connection is held until the peer listens.
/// - Servers such as etcd query their peers before they answer anyone, so starting together would deadlock them. With
///   `mesh.start: independent`, the first dial to a later node is refused, as if that node had not started yet.
struct ConnectRules {
    enum FirstStep {
        case refuse
        /// Let the attempt hang, as behind a cut cable.
        case hang
        case dialTarget
    }

    enum StepAfterRefusal {
        case refuse
        /// Accept the program's connection, and keep dialling the target.
        case hold
    }

    var start: MeshPolicy.StartOrder
    /// The peers that each node's current process has dialled; only with `mesh.start: independent`.
    private var dialled: [NodeName: Set<NodeName>] = [:]

    init(start: MeshPolicy.StartOrder) {
        self.start = start
    }

    mutating func processStarted(of node: NodeName) { dialled[node] = nil }

    /// - Parameters:
    ///   - cut: how a fault has cut the link; nil if none has.
    ///   - isStarting: returns whether a node is in the state `starting`.
    mutating func connectCalled(from: NodeName, to: NodeName, cut: LinkCut?, isStarting: (NodeName) -> Bool)
        -> FirstStep
    {
        switch cut {
        case .refused: return .refuse
        case .silent: return .hang
        case nil: break
        }
        guard start == .independent else { return .dialTarget }
        let isFirstDial = dialled[from, default: []].insert(to).inserted
        return isFirstDial && from < to && isStarting(from) && isStarting(to) ? .refuse : .dialTarget
    }

    /// Decides about a connection whose target does not listen at the dialled address.
    ///
    /// - Parameters:
    ///   - isKnownPeer: whether the dialling program has known the target since its own start.
    ///   - listensOnOtherLoopback: whether the target has chosen the other address of `localhost`. It will then never
    ///     listen at this one, and the program may try the other one next.
    func targetRefused(
        isStarting: Bool,
        isKnownPeer: @autoclosure () -> Bool,
        listensOnOtherLoopback: @autoclosure () -> Bool
    ) -> StepAfterRefusal {
        start != .independent && isStarting && isKnownPeer() && !listensOnOtherLoopback() ? .hold : .refuse
    }
}
