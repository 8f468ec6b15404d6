import Basics

/// Who waits for the answer to a transaction.
package enum Submitter: Hashable, Sendable {
    /// A WebSocket client.
    case link(LinkID)
    /// An HTTP request or a request from the supervisor. Only the shell knows what the number refers to.
    case request(UInt64)
    /// The pool file of a node that has left the mesh.
    case handover
}

/// The transactions that arrived in one turn of the loop, in order. They are identified, stored, forwarded and answered
/// together.
///
/// All texts are in one buffer, which the next turn reuses, so that a steady load allocates nothing.
package struct TransactionBatch: Sendable {
    package enum Outcome: Equatable, Sendable {
        /// The transaction is new and valid. `text` is its range in ``TransactionBatch/bytes``.
        case new(id: TransactionID, text: Range<Int>)
        /// The transaction is already in the pool or earlier in this batch.
        case duplicate(id: TransactionID, text: Range<Int>)
        case rejected(Rejection)
    }

    /// The source of a transaction, which decides where the node forwards it.
    package enum Source: Equatable, Sendable {
        case submitter(Submitter)
        case native(LinkID)
        /// A native peer, after a comparison of pools has shown that this node lacks the transaction.
        case reconciled(LinkID)
        case naive(LinkID)

        /// Whether a node has sent the transaction, and not a client.
        var isFromPeer: Bool {
            if case .submitter = self { false } else { true }
        }

        /// Whether a native peer has sent the transaction, pushed or in a reconciliation.
        var isFromNative: Bool {
            switch self {
            case .native, .reconciled: true
            case .submitter, .naive: false
            }
        }
    }

    package struct Item: Sendable {
        package var outcome: Outcome
        package var source: Source
    }

    /// A transaction without an identity yet.
    struct Arrival: Sendable {
        let source: Source
        /// Its range in ``TransactionBatch/bytes``.
        let text: Range<Int>
    }

    package private(set) var bytes: [UInt8] = []
    /// Transactions that ``GossipNode/identifyArrivals(now:)`` will turn into items.
    private(set) var arrivals: [Arrival] = []
    package private(set) var items: [Item] = []
    /// Number of new transactions among the items.
    package private(set) var newCount = 0

    package init() {}

    package var isEmpty: Bool { items.isEmpty && arrivals.isEmpty }

    /// Adds an arrival, with its text on one line. Line breaks between JSON tokens become spaces, and nothing else
    /// changes.
    mutating func add(_ text: UnsafeRawBufferPointer, from source: Source) {
        let start = bytes.count
        add(line: text, from: source)
        bytes.withUnsafeMutableBufferPointer { bytes in
            // Writes every byte, changed or not, so that the compiler can handle many at a time.
            for index in start..<bytes.count {
                let byte = bytes[index]
                bytes[index] = byte == 0x0A || byte == 0x0D ? 0x20 : byte
            }
        }
    }

    /// Adds an arrival whose text has no line break.
    mutating func add(line: UnsafeRawBufferPointer, from source: Source) {
        arrivals.append(Arrival(source: source, text: bytes.count..<bytes.count + line.count))
        bytes.append(contentsOf: line)
    }

    /// Adds the text of a transaction that arrived in an earlier turn, and returns its range.
    mutating func keep(_ text: [UInt8]) -> Range<Int> {
        bytes += text
        return bytes.count - text.count..<bytes.count
    }

    mutating func removeArrivals() {
        arrivals.removeAll(keepingCapacity: true)
    }

    mutating func append(_ outcome: Outcome, source: Source) {
        items.append(Item(outcome: outcome, source: source))
        if case .new = outcome { newCount += 1 }
    }

    /// Empties the batch and keeps its memory for the next turn, unless a burst made it large.
    mutating func reset() {
        let isLarge = bytes.capacity > Self.keptBytes
        bytes.removeAll(keepingCapacity: !isLarge)
        items.removeAll(keepingCapacity: !isLarge)
        newCount = 0
    }

    private static let keptBytes = 1 << 20
}

/// Why a transaction was not accepted.
package enum Rejection: Error, Equatable, Sendable, CustomStringConvertible {
    case malformedMessage(String)
    /// A message of a known type has a field that is missing or wrong.
    case badField(String)
    case unknownType(String)
    case notAnObject
    case tooLarge(bytes: Int, limit: Int)
    /// A number outside the range of a double, on which nodes written in JavaScript could not agree.
    case numberOutOfRange(String)
    indirect case numberConflict(NumberConflict)
    case unusableField(String)
    case wrongHash(expected: String, found: String)
    /// The user's validator has rejected the transaction for this reason, which may be empty.
    case byValidator(String)
    /// The pool file could not be written, or the validator has not answered; nothing was stored.
    case notStored(String)
    /// The transaction was written and forwarded, but the disk has failed afterwards.
    case notSynchronised(String)

    /// An error code for programs, which stays the same across versions.
    package var code: String {
        switch self {
        case .malformedMessage, .badField: "malformed_message"
        case .unknownType: "unknown_type"
        case .notAnObject: "not_an_object"
        case .tooLarge: "too_large"
        case .numberOutOfRange: "number_out_of_range"
        case .numberConflict: "number_conflict"
        case .unusableField: "unusable_field"
        case .wrongHash: "wrong_hash"
        case .byValidator: "rejected"
        case .notStored, .notSynchronised: "not_stored"
        }
    }

    package var description: String {
        switch self {
        case .malformedMessage(let problem):
            "not a message: \(problem); expected {\"type\":\"TRANSACTION\",\"data\":{…}}"
        case .badField(let problem):
            problem
        case .unknownType(let type):
            "unknown message type \(type); expected HANDSHAKE, TRANSACTION or SUBSCRIBE"
        case .notAnObject:
            "the transaction's data is not a JSON object"
        case .tooLarge(let bytes, let limit):
            "the transaction has \(bytes) bytes; at most \(limit) are accepted"
        case .numberOutOfRange(let problem):
            "the transaction has a number outside the range of a double: \(problem)"
        case .numberConflict(let conflict):
            conflict.description
        case .unusableField(let name):
            "the transaction's \(name) is neither a string, a number, a boolean nor null"
        case .wrongHash(let expected, let found):
            "the transaction's hash is \(found), but its fields hash to \(expected)"
        case .byValidator(let reason):
            "the validator has rejected the transaction" + (reason.isEmpty ? "" : ": \(reason)")
        case .notStored(let problem):
            "the transaction could not be stored: \(problem)"
        case .notSynchronised(let problem):
            "the transaction may not have reached the disk, although peers may have it: \(problem)"
        }
    }
}

/// The result of storing a batch.
package enum StoreResult: Equatable, Sendable {
    /// The pool file has the new transactions at these locations, in order.
    case stored([TextLocation])
    /// Nothing was written, for this reason.
    case refused(String)
    /// The node was killed while it wrote.
    case interrupted
}

/// Stores, forwards and answers the transactions of a turn as the node decides. The worker and the simulator are such
/// shells.
package protocol BatchShell {
    /// An error that ends the shell itself, such as a safety violation in a simulation.
    associatedtype Violation: Error

    var node: GossipNode { get set }

    /// Writes the new transactions of the node's batch to its pool file, all of them or none.
    mutating func storeBatch() throws(Violation) -> StoreResult

    /// Sends transactions of the node's batch to its peers.
    mutating func push(_ pushes: [Push]) throws(Violation)

    mutating func execute(_ actions: [GossipAction]) throws(Violation)

    /// Answers the submitters of the batch's transactions.
    ///
    /// - Parameter failure: why nothing was stored; nil if everything was.
    mutating func answerSubmitters(failure: String?) throws(Violation)
}

extension BatchShell {
    /// Identifies and stores the transactions of a turn, then forwards them, then answers their submitters. In this
    /// order nobody learns of a transaction that a crash could still undo.
    package mutating func finishBatch(now: Instant) throws(Violation) -> StoreResult {
        try execute(node.identifyArrivals(now: now))
        let pushes = node.pushPlan()
        let fate = try storeBatch()
        switch fate {
        case .stored(let locations):
            node.locateBatch(at: locations)
            try push(pushes)
            try answerSubmitters(failure: nil)
            node.batchStored(now: now)
        case .refused(let failure):
            try answerSubmitters(failure: failure)
            node.batchFailed()
        case .interrupted:
            break
        }
        return fate
    }
}
