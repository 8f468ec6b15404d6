import Basics
import JSON
import MaelstromModel

/// `lin-kv`: each key behaves like one variable.
struct RegisterWorkload: MaelstromWorkload {
    /// The search for an order takes exponential time, so a test moves on to a new key after so many requests.
    private static let requestsPerKey = 40
    /// Few values, so that a compare-and-set often finds the one that it expects.
    private static let values = 0...4
    private static let (missingKey, mismatch) = (20, 22)

    let checker: any Checker = LinearizabilityChecker()
    let replies: [String: KeyValuePairs<String, ReplyShape>] = ["read": ["value": .anything], "write": [:], "cas": [:]]
    let notation: Notation
    private var drawn = 0

    init(notation: Notation) {
        self.notation = notation
    }

    mutating func draw(for client: Int, using random: inout SeededGenerator) -> Request {
        let (one, other) = (
            String(Int.random(in: Self.values, using: &random)), String(Int.random(in: Self.values, using: &random))
        )
        let operations: [ClientOperation] = [.read, .read, .write(one), .cas(from: one, to: other)]
        drawn += 1
        return request(
            for: operations[Int.random(in: operations.indices, using: &random)],
            key: String((drawn - 1) / Self.requestsPerKey)
        )
    }

    func finalReads(after calls: [Call]) -> [Request] { [] }

    func request(for operation: ClientOperation, key: String) -> Request {
        let number = { JSONValue.integer(Notation.number(in: $0)) }
        var body: JSONObject = ["type": .string(operation.name), "key": number(key)]
        switch operation {
        case .read, .transaction: break
        case .write(let value): body["value"] = number(value)
        case .cas(let from, let to): (body["from"], body["to"]) = (number(from), number(to))
        }
        return Request(operation: operation, key: key, body: body)
    }

    func values(in reply: JSONValue) -> [String] {
        reply["value"].flatMap { $0 == .null ? nil : [notation.text(of: $0)] } ?? []
    }

    func outcome(ofError code: Int, to request: Request) -> Outcome? {
        switch (request.operation, code) {
        case (.read, Self.missingKey): .acknowledged
        case (.cas, Self.missingKey), (.cas, Self.mismatch): .mismatch
        default: nil
        }
    }

    func leniency(toward breach: Breach, in history: History) -> String? {
        if isBroken(history, countingErrorsAs: .refused) { return nil }
        return "Maelstrom does not check whether a node is right to reply with error 20 (no such key) "
            + "or error 22 (the key does not have the expected value)"
    }
}
