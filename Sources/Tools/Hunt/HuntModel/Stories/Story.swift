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
    /// The value that a compare-and-set expects.
    package enum Expectation: Hashable, Sendable {
        /// The latest that any client has written or read. Unlike a fixed value, it still fits when steps are left out.
        case latest
        case value(String)
    }

    package var at: Milliseconds
    /// What is written; nil for a read.
    package var value: String?
    /// Nil unless the write is a compare-and-set.
    package var expectation: Expectation?
    package var key: String
    /// Who is asked first. A write that is refused goes to the other nodes.
    package var node: Role
    /// Whether the story's time stands still until the answer. An order of steps repeats where milliseconds do not.
    package var isAwaited: Bool

    package init(at: Milliseconds, value: String?, key: String = Self.key(1), node: Role, isAwaited: Bool = false) {
        (self.at, self.value, self.key, self.node, self.isAwaited) = (at, value, key, node, isAwaited)
    }

    package static func key(_ number: Int) -> String { "k\(number)" }

    /// Returns whether a word has the form of the hunt's values, such as `v12`.
    package static func isValue(_ word: String) -> Bool {
        word.utf8.count > 1 && word.first == "v" && word.dropFirst().allSatisfy { $0.isASCII && $0.isNumber }
    }

    /// - Parameter latest: the latest value of the key that a client has seen. Without one, there is nothing to compare.
    package func operation(latest: String?) -> ClientOperation {
        guard let value else { return .read }
        switch expectation {
        case .value(let from): return .cas(from: from, to: value)
        case .latest: return latest.map { .cas(from: $0, to: value) } ?? .write(value)
        case nil: return .write(value)
        }
    }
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
    /// Its type, or else its size and first bytes.
    package var name: String

    package init(from: Int, to: Int, name: String) {
        (self.from, self.to, self.name) = (from, to, name)
    }
}
