import Basics
import ClusterConfig
import ControlAPI
import Supervision

/// Finds the nodes that were linked until an exit or a fault separated them, and that have stayed apart since.
///
/// The nodes need not get the same links back; it is enough that peers connect them. A database or a dashboard that
/// talks to both of them is no peer, because it does not pass their messages on.
struct MeshSplits {
    enum Cause {
        case crash(of: NodeName)
        case kill(of: NodeName)
        case stop(of: NodeName)
        case fault
    }

    /// Nodes that lost links have once connected. All these links were between the same two roles, or within one role.
    private struct Split {
        var cause: Cause
        let roles: Set<String?>
        /// False for a client and its server, because many clients reconnect only at their next request.
        let isOfPeers: Bool
        var nodes: Set<NodeName>
        /// The ready nodes in groups that are not connected with each other, the largest first.
        var parts: [[NodeName]] = []
    }

    /// The links that have just closed, perhaps because a process is exiting.
    private var closed: [NodePair: Instant] = [:]
    /// The latest comes last.
    private var splits: [Split] = []

    var isEmpty: Bool { splits.isEmpty }

    private var openSplitsOfPeers: [Split] { splits.filter { $0.isOfPeers && $0.parts.count > 1 } }

    /// The nodes without which the mesh is not formed.
    var requiredNodes: Set<NodeName> { Set(openSplitsOfPeers.flatMap(\.nodes)) }

    /// The least number of links that it takes to connect the peers again.
    var missingLinks: Int { openSplitsOfPeers.map { $0.parts.count - 1 }.max() ?? 0 }

    mutating func linkClosed(_ pair: NodePair, at now: Instant) { closed[pair] = now }

    /// Returns the nodes whose link with this one has just closed, and forgets the links that closed earlier.
    mutating func recentPeers(of node: NodeName, at now: Instant) -> [NodeName] {
        closed = closed.filter { now - $1 < Mesh.exitDelay }
        return closed.keys.filter { $0.first == node || $0.second == node }.map {
            $0.first == node ? $0.second : $0.first
        }
    }

    /// Expects two nodes to be connected again.
    mutating func linkLost(between one: NodeSettings, _ other: NodeSettings, to cause: Cause) {
        let roles: Set<String?> = [one.role?.name, other.role?.name]
        var nodes: Set<NodeName> = [one.name, other.name]
        let isAdjacent = { (split: Split) in
            split.roles == roles && (split.nodes.contains(one.name) || split.nodes.contains(other.name))
        }
        for split in splits where isAdjacent(split) { nodes = split.nodes.union(nodes) }
        splits.removeAll(where: isAdjacent)
        splits.append(Split(cause: cause, roles: roles, isOfPeers: one.isPeer(of: other), nodes: nodes))
    }

    /// Forgets a removed node. The nodes of another role may have had no reason to be connected except through it.
    mutating func forget(_ node: NodeName) {
        splits.removeAll { $0.nodes.contains(node) && $0.roles.count > 1 }
        for index in splits.indices { splits[index].nodes.remove(node) }
    }

    /// Finds out which nodes are still apart, and forgets the splits from which the mesh has recovered.
    ///
    /// - Parameter onDemandLinks: the links that exist only for single requests.
    mutating func advance(
        _ formation: ClusterFormation,
        _ settings: [NodeName: NodeSettings],
        faults: Faults,
        onDemandLinks: Set<NodePair>
    ) {
        for (index, split) in splits.enumerated() {
            splits[index].parts = formation.components(among: split.nodes) { oneName, otherName in
                // The wire may not have reported yet that a cut link is closed.
                guard !faults.isCut(oneName, otherName), let one = settings[oneName], let other = settings[otherName]
                else { return false }
                if split.roles.contains(one.role?.name), split.roles.contains(other.role?.name) { return true }
                return one.isPeer(of: other) && !onDemandLinks.contains(NodePair(oneName, otherName))
            }
        }
        splits.removeAll { $0.nodes.count < 2 || $0.parts.first?.count == $0.nodes.count }
    }

    /// A sentence for the status about the latest split; nil if no nodes are apart.
    var note: Sentence? {
        guard let split = openSplitsOfPeers.last ?? splits.last(where: { $0.parts.count > 1 }) else { return nil }
        let apart = split.parts.dropFirst().joined().sorted()
        return "the mesh is split. After \(split.cause.text), \(nodes: apart) did not reconnect to the other nodes"
    }
}

extension MeshSplits.Cause {
    fileprivate var text: Sentence {
        switch self {
        case .crash(let node): "\(node: node) crashed"
        case .kill(let node): "\(node: node) was killed"
        case .stop(let node): "\(node: node) was stopped"
        case .fault: "a fault cut links"
        }
    }
}

extension NodeSettings {
    /// Returns whether neither node is a server that the other one names in `after`.
    func isPeer(of other: NodeSettings) -> Bool { !comesAfter(other) && !other.comesAfter(self) }
}
