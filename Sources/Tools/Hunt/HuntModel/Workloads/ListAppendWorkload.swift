import Basics
import ClusterConfig
import JSON
import MaelstromModel

/// `txn-list-append`: transactions append to lists and read them.
struct ListAppendWorkload: MaelstromWorkload {
    let checker: any Checker
    let replies: [String: KeyValuePairs<String, ReplyShape>] = [
        "txn": ["txn": .list(.tuple([.anything, .anything, .anything]))]
    ]
    private let notation: Notation
    private let maxLength: Int
    private var keys: KeyPool

    init(_ level: IsolationLevel, _ notation: Notation, _ options: WorkloadOptions) {
        checker = ListAppendChecker(level: level)
        self.notation = notation
        maxLength = options.maxTransactionLength
        keys = KeyPool(options)
    }

    var countsFinalReads: Bool { false }

    mutating func draw(for client: Int, using random: inout SeededGenerator) -> Request {
        let steps = (0..<Int.random(in: 1...maxLength, using: &random)).map { _ in
            if Bool.random(using: &random) {
                return TransactionStep(key: "\(keys.drawKey(using: &random))", value: nil)
            }
            let (key, value) = keys.drawWrite(using: &random)
            return TransactionStep(key: "\(key)", value: "\(value)")
        }
        return request(for: .transaction(steps), key: steps[0].key)
    }

    func finalReads(after calls: [Call]) -> [Request] {
        calls.flatMap(\.steps).filter { !$0.isRead }.map(\.key).distinct.map { request(for: .read, key: $0) }
    }

    func request(for operation: ClientOperation, key: String) -> Request {
        let steps = StepList(operation.steps(at: key)).json { .integer(Notation.number(in: $0)) }
        return Request(operation: operation, key: key, body: ["type": "txn", "txn": steps])
    }

    func lists(in reply: JSONValue, to request: Request) throws(Mistake) -> [[String]]? {
        guard let done = StepList(reply["txn"]), done.steps == StepList(request.body["txn"])?.steps else {
            let advice = "Return the steps of the request in their order, with a list or null as the value of each read"
            let asked = request.body["txn"]?.text() ?? ""
            throw .wrongReply(reply, to: "txn", flaw: "does not fit the steps \(asked)", advice: advice)
        }
        return notation == .story ? done.lists.map { $0.map { "v" + $0 } } : done.lists
    }

    func leniency(toward breach: Breach, in history: History) -> String? {
        breach.witnesses.contains(where: history.after.contains) ? "Maelstrom makes no final reads" : nil
    }
}
