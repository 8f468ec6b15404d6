import ControlAPI
import Gossip
import JSON
import Posix

/// The way of one transaction through the mesh, found in the messages between nodes.
///
/// A transaction reaches a node with the first TRANSACTION message that carries it there. Messages are reported when they
/// are sent; how long they take is known only of the delays that faults cause, and is otherwise some 0.1 ms.
struct TransactionSpread {
    /// How a node got the transaction.
    struct Step: Equatable {
        let node: String
        let from: String
        /// In microseconds since 1970.
        let sent: Int64
        let arrived: Int64
        /// Whether the nodes had compared their pools, and so found that one lacks the transaction.
        let isCatchingUp: Bool
    }

    let id: String
    /// The node that the transaction was submitted to.
    let origin: String
    /// The first way to each node.
    private(set) var steps: [String: Step] = [:]
    /// When the transaction was first sent, in microseconds since 1970.
    private(set) var start = Int64.max
    /// The nodes whose first way was in doubt. A way that is seen later may not be the one by which they got it.
    private(set) var doubted: Set<String> = []
    /// Messages that nobody could read in time. The transaction may have been in one of them.
    private(set) var missed = 0
    /// Whether a message was recognised only by its beginning, which another transaction may share.
    private(set) var hasComparedBeginnings = false

    /// The transaction's text as it was submitted, and in canonical form; both without white space.
    private let texts: [[UInt8]]
    /// The clients of the mesh. One that reads a feed gets the transaction too, but is no step on its way.
    var clients: Set<String> = []
    private var tape = JSONTape()
    private var identities = TransactionIdentities()

    /// - Parameter transaction: the JSON that was submitted: the data of a transaction, or a whole TRANSACTION message.
    init(of transaction: [UInt8], id: String, from origin: String) {
        self.id = id
        self.origin = origin
        texts = Self.texts(of: transaction).map(Self.withoutSpace)
    }

    private static func texts(of transaction: [UInt8]) -> [[UInt8]] {
        var tape = JSONTape()
        guard let root = try? tape.parse(transaction) else { return [] }
        let isMessage = tape.member("type", of: root).map { tape.isString($0, "TRANSACTION") } ?? false
        let data = isMessage ? tape.member("data", of: root) ?? root : root
        var (verbatim, canonical): ([UInt8], [UInt8]) = ([], [])
        tape.appendVerbatimText(of: data, to: &verbatim)
        do {
            try tape.appendCanonicalText(of: data, to: &canonical)
        } catch {
            // The daemon refuses such a transaction.
            return [verbatim]
        }
        return [verbatim, canonical]
    }

    /// A program that encodes a transaction again may space it differently, as Python's `json.dumps` does.
    private static func withoutSpace(_ text: [UInt8]) -> [UInt8] { text.filter { $0 > UInt8(ascii: " ") } }

    /// Whether a node has the transaction, as far as messages show.
    func has(_ node: String) -> Bool { node == origin || steps[node] != nil }

    /// The ways on which a delayed message has not arrived by a time, in microseconds since 1970.
    func steps(underWayAt time: Int64) -> [Step] { steps.values.filter { $0.arrived > max($0.sent, time) } }

    /// Forgets a way whose message may never have arrived.
    mutating func doubt(_ step: Step) {
        steps[step.node] = nil
        doubted.insert(step.node)
    }

    /// Takes note of a message if it carries the transaction.
    mutating func add(_ event: MessageEvent) {
        guard case .message(let message) = event else {
            if case .skipped(let count, _) = event { missed += count }
            return
        }
        if clients.contains(message.to) || clients.contains(message.from) { return }
        if message.count > 1 { missed += message.count }
        guard let isCatchingUp = carries(message), let sent = Timestamp.microseconds(in: message.time) else { return }
        start = min(start, sent)
        if message.text?.utf8.count != message.bytes { hasComparedBeginnings = true }
        let arrived = sent + Int64(((message.latencySeconds ?? message.delaySeconds) * 1e6).rounded())
        guard !message.isLost, message.to != origin, arrived < steps[message.to]?.arrived ?? .max else { return }
        steps[message.to] = Step(
            node: message.to,
            from: message.from,
            sent: sent,
            arrived: arrived,
            isCatchingUp: isCatchingUp
        )
    }

    /// Returns whether a message that carries the transaction answers a comparison of pools; nil for any other message.
    private mutating func carries(_ message: NodeMessage) -> Bool? {
        guard message.type == "TRANSACTION", let text = message.text else { return nil }
        guard text.utf8.count == message.bytes else { return carriesBeginning(Self.withoutSpace(Array(text.utf8))) }
        guard let root = try? tape.parse(text), let data = tape.member("data", of: root),
            let identity = try? identities.identity(of: data, on: tape), "\(identity)" == id
        else { return nil }
        return tape.member("missed", of: root).flatMap { tape.bool(of: $0) } ?? false
    }

    /// Compares a text that is cut off, because the message is longer than what is reported of it.
    private func carriesBeginning(_ text: [UInt8]) -> Bool? {
        let member = Array(#""data":"#.utf8)
        guard let start = text.indices.first(where: { text[$0...].starts(with: member) }) else { return nil }
        let data = text[(start + member.count)...]
        guard !data.isEmpty, texts.contains(where: { $0.starts(with: data) }) else { return nil }
        return String(decoding: text[..<start], as: UTF8.self).contains(#""missed":true"#)
    }
}
