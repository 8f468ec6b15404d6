import ClusterConfig
import Supervision

/// Maps nodes to roles, and limits a hunt's requests and faults to roles. A cluster without roles leaves it empty.
package struct Cast: Sendable {
    package var ofNode: [NodeName: NodeRole] = [:]
    /// The nodes that have run to their end before a story begins. They are no members.
    package var jobs: Set<NodeName> = []
    /// The roles whose `directory` lies outside their nodes' folders. A wipe would leave their data, so they get none.
    package var workingElsewhere: Set<String?> = []
    /// The roles at which clients write and read; nil for all.
    package var ofWrites: Set<String>?
    package var ofReads: Set<String>?
    /// The roles whose hook `removed` tells the others that a node leaves.
    package var announcingLeaves: Set<String?> = []
    /// The role of a newcomer, unless a story names another.
    package var usualNewcomer: String?
    /// The roles to which the user has limited a kind of fault.
    package var chosen: [Fault.Kind: [String]] = [:]

    package init() {}

    package func role(of node: NodeName) -> String? { ofNode[node]?.name }

    package func canWipe(_ node: NodeName) -> Bool { !workingElsewhere.contains(role(of: node)) }

    package func nodes(in roles: Set<String>?, among nodes: some Sequence<NodeName>) -> [NodeName] {
        nodes.filter { RoleName.isChosen(role(of: $0), by: roles) }
    }

    /// Returns the roles among which a search chooses the node for a fault; nil for all.
    package func roles(for kind: Fault.Kind) -> [String]? {
        guard let usualNewcomer else { return nil }
        guard kind == .leave || kind == .wipe else { return chosen[kind] ?? (kind == .join ? [usualNewcomer] : nil) }
        let sizes = Dictionary(grouping: ofNode.values, by: \.name).mapValues(\.count)
        return (chosen[kind] ?? sizes.keys.sorted()).filter { kind.obstacle(among: sizes[$0] ?? 0) == nil }
            .filter { kind != .wipe || !workingElsewhere.contains($0) }
    }
}
