import Basics
import ClusterConfig
import ControlAPI
import Supervision

/// Finds the nodes that were linked before a crash, and that have stayed apart from the mesh since. A kill by the
/// supervisor counts as a crash.
struct CrashSplit {
    /// The links that have just closed, perhaps because a process is exiting.
    private var closed: [NodePair: Instant] = [:]
    /// The latest crash, and the nodes that were linked then. Each value says whether that was with a peer.
    private var crash: (node: String, wasKilled: Bool, linked: [String: Bool])?

    /// The nodes without which the mesh is not formed. A client and its server are not among them, because many clients
    /// reconnect only at their next request.
    var requiredNodes: Set<String> { Set(crash?.linked.filter(\.value).map(\.key) ?? []) }

    mutating func linkClosed(_ pair: NodePair, at now: Instant) { closed[pair] = now }

    /// Returns the nodes whose link with this one has just closed, and forgets the links that closed earlier.
    mutating func recentPeers(of node: String, at now: Instant) -> [String] {
        closed = closed.filter { now - $1 < Mesh.exitDelay }
        return closed.keys.filter { $0.first == node || $0.second == node }.map {
            $0.first == node ? $0.second : $0.first
        }
    }

    /// Records the crashed node and the nodes that were linked with it. The mesh is whole again when all of these are
    /// connected.
    mutating func crashed(_ node: NodeSettings, peers: [NodeSettings], wasKilled: Bool) {
        var linked = crash?.linked ?? [:]
        for other in peers {
            let arePeers = !node.comesAfter(other) && !other.comesAfter(node)
            for end in [node.name, other.name] { linked[end] = arePeers || linked[end] == true }
        }
        if linked[node.name] != nil { crash = (node.name, wasKilled, linked) }
    }

    /// Forgets the crash if the mesh has recovered from it, or if the user has removed the crashed node.
    mutating func advance(_ formation: ClusterFormation, meantToRun: Set<String>) {
        guard let crash else { return }
        let hasRecovered = formation.readyCount == meantToRun.count && separatedNodes(in: formation).isEmpty
        if hasRecovered || !formation.contains(crash.node) { self.crash = nil }
    }

    /// Returns a sentence for the status; nil if no crash has split the mesh.
    func note(on formation: ClusterFormation) -> Sentence? {
        let apart = separatedNodes(in: formation)
        guard let crash, !apart.isEmpty else { return nil }
        let event = crash.wasKilled ? "was killed" : "crashed"
        return "the mesh is split. After \(node: crash.node) \(event), \(nodes: apart) "
            + "did not reconnect to the other nodes"
    }

    private func separatedNodes(in formation: ClusterFormation) -> [String] {
        crash.map { formation.outsiders(among: Set($0.linked.keys)).sorted() } ?? []
    }
}
