import Basics
import ClusterConfig
import Supervision

/// Knows which nodes are clients of a mesh of built-in nodes, such as a web server or an indexer.
///
/// cluster.yaml does not say whether a program speaks the gossip protocol. So each role beside the built-in nodes starts
/// as a role of clients. It becomes a role of members when a built-in node reports one of its nodes as a peer.
struct MeshClients {
    /// How long after it gets ready a program may take to introduce itself. The mesh does not count as formed meanwhile,
    /// because a naive peer never gets the transactions that were sent before it joined.
    private static let timeToJoin: Duration = .milliseconds(200)

    private var clients: [NodeName: NodeSettings] = [:]
    private var ready: Set<NodeName> = []
    private var joinedRoles: Set<String> = []
    /// The roles that have had a ready node.
    private var triedRoles: Set<String> = []
    private var hasNewRole = false
    /// When the time to join is over.
    private(set) var deadline: Instant?

    var isEmpty: Bool { clients.isEmpty }
    var readyCount: Int { ready.count }
    /// Whether a client may be about to turn out to be a member.
    var isUndecided: Bool { !clients.isEmpty && (hasNewRole || deadline != nil) }

    func contains(_ name: NodeName) -> Bool { clients[name] != nil }
    func isReady(_ name: NodeName) -> Bool { ready.contains(name) }

    /// Adds a node if it is a client, and otherwise forgets it.
    mutating func add(_ node: NodeSettings) {
        guard node.isBesideMesh, !node.isJob, let role = node.role, !joinedRoles.contains(role.name) else {
            return remove(node.name)
        }
        clients[node.name] = node
    }

    mutating func remove(_ name: NodeName) {
        clients[name] = nil
        ready.remove(name)
    }

    mutating func update(_ name: NodeName, isReady: Bool) {
        guard isReady, let role = clients[name]?.role else {
            ready.remove(name)
            return
        }
        ready.insert(name)
        if triedRoles.insert(role.name).inserted { hasNewRole = true }
    }

    /// Makes the role of a client a role of members, and returns its nodes. The caller has to add them again.
    mutating func admitRole(of name: NodeName) -> [NodeSettings] {
        guard let role = clients[name]?.role?.name else { return [] }
        joinedRoles.insert(role)
        return clients.values.filter { $0.role?.name == role }
    }

    mutating func advance(to now: Instant) {
        if exchange(&hasNewRole, with: false) { deadline = now + Self.timeToJoin }
        if let end = deadline, end <= now { deadline = nil }
    }
}
