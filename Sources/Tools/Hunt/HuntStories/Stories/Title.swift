import Supervision

/// Names a node. Chance decides who wins an election, so a story about numbers would repeat badly where one node leads.
package enum Title: Hashable, Sendable {
    case node(NodeName)
    /// The node that has acknowledged the latest write.
    case leader
    /// The node that has led before, or the leader if no other has.
    case formerLeader
    /// One of the others, counted from 1.
    case follower(Int)
    /// The nodes with the most and the fewest messages just before the round. Where any node takes writes, the busiest is
    /// usually a leader that clients cannot see.
    case busiest
    case quietest
    /// The node that has begun to join last.
    case newcomer
    /// The nodes of a role of cluster.yaml; the newest of them if a step takes only one.
    case role(String)
    /// The ends of the message at which a fault begins.
    case sender
    case receiver
    /// The node whose file call has triggered the fault.
    case caller

    package var role: String? { if case .role(let name) = self { name } else { nil } }

    /// Returns the node with this title; ``NodeName/nobody`` if no member has it.
    package func node(
        leader: NodeName,
        before former: NodeName? = nil,
        in roster: Roster? = nil,
        message: HeldMessage? = nil
    )
        -> NodeName
    {
        switch (self, message) {
        case (.node(let name), _): name
        case (.leader, _): leader
        case (.formerLeader, _): former ?? leader
        case (.follower(let place), _):
            (roster?.writers ?? NodeName.upTo(place + 1)).filter { $0 != leader }.dropFirst(place - 1).first ?? .nobody
        case (.busiest, _): roster?.byTraffic.last ?? .nobody
        case (.quietest, _): roster?.byTraffic.first ?? .nobody
        case (.newcomer, _): roster?.newcomer ?? .nobody
        case (.role(let name), _): roster?.members(of: name).last ?? .nobody
        case (.sender, let message?), (.caller, let message?): message.from
        case (.receiver, let message?): message.to
        case (.sender, nil), (.receiver, nil), (.caller, nil):
            preconditionFailure("only a fault with a trigger has a message")
        }
    }

    package var word: String {
        switch self {
        case .node(let name): name.text
        case .leader: "leader"
        case .formerLeader: "former-leader"
        case .follower(let place): "follower-\(place)"
        case .busiest: "busiest"
        case .quietest: "quietest"
        case .newcomer: "newcomer"
        case .role(let name): name
        case .sender: "sender"
        case .receiver: "receiver"
        case .caller: "caller"
        }
    }

    /// Returns a title for each node.
    package static func all(nodes: Int, hasLeader: Bool) -> [Title] {
        hasLeader ? [.leader] + (1..<nodes).map(Title.follower) : NodeName.upTo(nodes).map(Title.node)
    }
}

extension NodeName {
    /// The result for a title that matches no node, such as `follower-3` in a cluster of three. The hunt skips a fault that
    /// targets this value.
    package static let nobody = NodeName(0)
}
