import JSON

/// A message between nodes, or from a client.
package enum Message {
    /// By far the largest case, and rare. It is stored on the heap, so that the other messages stay small.
    indirect case handshake(Handshake)
    /// The entry is the transaction's `data` on the tape. `isMissed` marks one that is sent in a reconciliation.
    case transaction(JSONEntry, isMissed: Bool)
    /// A client asks for the node's transactions.
    indirect case subscribe(Subscription)
    /// A summary of the sender's pool, as an invitation to compare.
    case digest(PoolSummary)
    /// The sender gets its missing transactions from a faster peer now. On the wire this is a DIGEST with `"stop":true`.
    case stop
    /// The sender's sixteen ranges below a prefix, in order.
    case summaries(IDPrefix, [PoolSummary])
    /// Everything that the sender has in a range.
    case ids(IDPrefix, [TransactionID])
    /// Transactions that the sender requests.
    case want([TransactionID])
    /// Transactions that the sender announces.
    case have([TransactionID])
    /// Private nodes that the sender has opened or lost a tunnel to.
    case tunnels(opened: [String], closed: [String])
    /// In a partial mesh: requests transactions, and asks the receiver to push new ones from now on.
    case graft([TransactionID])
    /// In a partial mesh: asks the receiver to stop pushing.
    case prune
    /// In a partial mesh: the node that the message reaches after `steps` steps offers the address a place.
    case walk(address: String, steps: Int)
    /// In a partial mesh: addresses for the node that the message reaches after `steps` steps.
    case shuffle(addresses: [String], steps: Int)
    /// In a partial mesh: the sender ends the neighbourhood and names another node that has room.
    case leave(instead: String?)
}

/// The contents of a HANDSHAKE.
package struct Handshake: Equatable, Sendable {
    /// The addresses that the sender is connected to, and its own last, if it has one.
    package var addresses: [String]
    /// The part for native nodes; nil from a naive peer.
    package var node: NativeNode?

    package struct NativeNode: Equatable, Sendable {
        package var identity: NodeIdentity
        /// nil for a private node.
        package var address: String?
        package var pool: PoolSummary
        package var details = NativeDetails()
    }
}

/// What a native peer tells other native nodes besides its identity.
package struct NativeDetails: Equatable, Sendable {
    /// The sender has learned from another native peer that the receiver is native, and has therefore named no
    /// addresses.
    package var isIntroduced = false
    /// The sender repeats a HANDSHAKE that was not answered.
    package var isUnanswered = false
    /// A hash of all addresses that the sender is connected to, its own included; nil if it sent none.
    package var fingerprint: UInt64?
    /// The addresses in `data` at which no native node is known to listen.
    package var unproven: [String] = []
    /// The private nodes that the sender has a tunnel to.
    package var tunnels: [String] = []
    /// In a partial mesh: the sender's request or answer about becoming neighbours.
    package var neighbour: NeighbourSignal?
    /// Shows for which mesh the sender has a validator; nil if it has none.
    package var validationTag: UInt64?

    package init() {}
}

/// A request or an answer with which two nodes of a partial mesh negotiate a neighbourhood.
package enum NeighbourSignal: String, Sendable {
    /// Requests a neighbourhood for a node that has none yet.
    case join
    /// Requests a neighbourhood if there is room.
    case want
    /// Requests a neighbourhood even if another neighbour has to leave.
    case need
    /// Exchanges addresses only.
    case meet
    case yes
    case no
}

/// Why the received bytes are not a valid message.
package enum MessageError: Error, Equatable, Sendable, CustomStringConvertible {
    case notJSON(JSONError)
    case notAnObject
    case noType
    case unknownType(String)
    /// A member is missing or has the wrong type.
    case badMember(type: String, member: String, expected: String)

    package var description: String {
        switch self {
        case .notJSON(let error): "not JSON: \(error)"
        case .notAnObject: "not a JSON object"
        case .noType: "it has no \"type\" that is a string"
        case .unknownType(let type): "unknown type \(type)"
        case .badMember(let type, let member, let expected): "\(type) needs \"\(member)\": \(expected)"
        }
    }
}

/// The names of message types on the wire.
package enum MessageType: String, CaseIterable, Sendable {
    case transaction = "TRANSACTION"
    /// The answers to a client's transaction.
    case success = "SUCCESS"
    case error = "ERROR"
    case handshake = "HANDSHAKE"
    case subscribe = "SUBSCRIBE"
    case digest = "DIGEST"
    case summaries = "SUMMARIES"
    case ids = "IDS"
    case want = "WANT"
    case have = "HAVE"
    case tunnels = "TUNNELS"
    case graft = "GRAFT"
    case prune = "PRUNE"
    case walk = "WALK"
    case shuffle = "SHUFFLE"
    case leave = "LEAVE"

    /// Reads the type from the first bytes of a message that ``MessageEncoder`` has written, without parsing the rest.
    package init?(ofEncoded message: [UInt8]) {
        guard message.starts(with: Self.start) else { return nil }
        let name = message.dropFirst(Self.start.count).prefix { $0 != UInt8(ascii: "\"") }
        self.init(rawValue: String(decoding: name, as: UTF8.self))
    }

    private static let start = Array(#"{"type":""#.utf8)
}
