/// What happens to a cluster in one life: the requests of clients, and the faults.
package struct Story: Hashable, Sendable {
    package var nodes: Int
    /// Both are ordered by time.
    package var requests: [ClientRequest] { didSet { requests.sort { $0.at < $1.at } } }
    package var faults: [Fault] { didSet { faults.sort { $0.at < $1.at } } }

    package init(nodes: Int, requests: [ClientRequest] = [], faults: [Fault] = []) {
        self.nodes = nodes
        self.requests = requests.sorted { $0.at < $1.at }
        self.faults = faults.sorted { $0.at < $1.at }
    }

    package var writeCount: Int { requests.count { $0.value != nil } }

    /// When the last request is made or the last fault ends, if no fault has to wait for its message.
    package var end: Milliseconds { (requests.map(\.at) + faults.map { $0.at + $0.length }).max() ?? 0 }
}

/// Stories count in whole milliseconds, so that their text holds them exactly.
package typealias Milliseconds = Int

package struct ClientRequest: Hashable, Sendable {
    package var at: Milliseconds
    /// What is written, which no other request of the story writes; nil for a read.
    package var value: String?
    package var key: String
    /// Who is asked first. A write that is refused goes to the other nodes.
    package var node: Role

    package init(at: Milliseconds, value: String?, key: String = Self.key(1), node: Role) {
        (self.at, self.value, self.key, self.node) = (at, value, key, node)
    }

    package static func key(_ number: Int) -> String { "k\(number)" }
}

/// Names a node. Chance decides who wins an election, so a story about numbers would repeat badly where one node leads.
package enum Role: Hashable, Sendable {
    case node(Int)
    /// The node that has acknowledged the latest write.
    case leader
    /// One of the others, counted from 1.
    case follower(Int)
    /// The ends of the message at which a fault begins.
    case sender
    case receiver

    /// Returns the number of the node.
    package func number(leader: Int, message: HeldMessage? = nil) -> Int {
        switch (self, message) {
        case (.node(let number), _): number
        case (.leader, _): leader
        case (.follower(let place), _): place < leader ? place : place + 1
        case (.sender, let message?): message.from
        case (.receiver, let message?): message.to
        case (.sender, nil), (.receiver, nil): preconditionFailure("only a fault with a trigger has a message")
        }
    }
}

/// A message that the wire holds, so that a fault can begin before it arrives.
package struct HeldMessage: Equatable, Sendable {
    package var from: Int
    package var to: Int
    package var type: String?

    package init(from: Int, to: Int, type: String?) {
        (self.from, self.to, self.type) = (from, to, type)
    }
}
