/// Names a node. Chance decides who wins an election, so a story about numbers would repeat badly where one node leads.
package enum Title: Hashable, Sendable {
    case node(Int)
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

    /// Returns the number of the node; 0 if no member has the title.
    package func number(leader: Int, before former: Int? = nil, in roster: Roster? = nil, message: HeldMessage? = nil)
        -> Int
    {
        switch (self, message) {
        case (.node(let number), _): number
        case (.leader, _): leader
        case (.formerLeader, _): former ?? leader
        case (.follower(let place), _):
            (roster?.writers ?? Array(1...place + 1)).filter { $0 != leader }.dropFirst(place - 1).first ?? 0
        case (.busiest, _): roster?.byTraffic.last ?? 0
        case (.quietest, _): roster?.byTraffic.first ?? 0
        case (.newcomer, _): roster?.newcomer ?? 0
        case (.role(let name), _): roster?.members(of: name).last ?? 0
        case (.sender, let message?), (.caller, let message?): message.from
        case (.receiver, let message?): message.to
        case (.sender, nil), (.receiver, nil), (.caller, nil):
            preconditionFailure("only a fault with a trigger has a message")
        }
    }

    package var word: String {
        switch self {
        case .node(let number): nodeName(number)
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
        hasLeader ? [.leader] + (1..<nodes).map(Title.follower) : (1...nodes).map(Title.node)
    }
}
