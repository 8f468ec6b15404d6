import Basics
import HuntStories
import JSON
import MaelstromModel

/// `broadcast` and `g-set`, which differ only in their words: every node comes to hold every value.
struct SetWorkload: MaelstromWorkload {
    struct Words: Sendable {
        static let broadcast = Words(add: "broadcast", element: "message", set: "messages")
        static let gSet = Words(add: "add", element: "element", set: "value")

        let add: String
        let element: String
        let set: String
    }

    let checker: any Checker = AcknowledgedChecker()
    let replies: [String: KeyValuePairs<String, ReplyShape>]
    private let words: Words
    private let notation: Notation
    private var nextValue = 0

    init(_ words: Words, _ notation: Notation) {
        (self.words, self.notation) = (words, notation)
        replies = [words.add: [:], "read": [words.set: .list(.anything)]]
    }

    mutating func draw(for client: Int, using random: inout SeededGenerator) -> Request {
        if Bool.random(using: &random) { return request(for: .read, key: ClientRequest.key(1)) }
        nextValue += 1
        return request(for: .write(String(nextValue - 1)), key: ClientRequest.key(1))
    }

    func request(for operation: ClientOperation, key: String) -> Request {
        guard let value = operation.value else { return Request(operation: .read, body: ["type": "read"]) }
        return Request(
            operation: operation,
            body: ["type": .string(words.add), words.element: .integer(Notation.number(in: value))]
        )
    }

    func values(in reply: JSONValue) -> [String] { reply[words.set]?.array?.map(notation.text) ?? [] }

    func leniency(toward breach: Breach, in history: History) -> String? {
        let reads = history.after.filter(\.isAcknowledged).map { Set($0.answer.values) }
        guard let first = breach.values.first else { return nil }
        if breach.witnesses.last?.answer.values.contains(first) == true {
            return "Maelstrom overlooks values that a read has twice, or that no node has accepted"
        }
        let isAnyGone = breach.values.contains { value in !reads.contains { $0.contains(value) } }
        return isAnyGone ? nil : "Maelstrom may overlook a value that only some nodes lack"
    }
}
