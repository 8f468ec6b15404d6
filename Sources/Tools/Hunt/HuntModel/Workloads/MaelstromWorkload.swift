import Basics
import ClusterConfig
import HuntStories
import JSON
import MaelstromModel

// A workload defines the requests that clients send in Maelstrom's protocol, and the rule for the replies. `maelstrom test`
// and `hunt` share it. Each is one file here, with its checker unless one of the hunt's fits.
//
//     MaelstromWorkload   what such a file provides
//     Conversation        turns one Request and its replies into the answer of a Call; a ReplyShape checks each reply
//     Notation            translates between the JSON of messages and the values of a history
//     Test/               what only `maelstrom test` needs: its faults, its counts and its verdict

/// The requests of one of Maelstrom's workloads, and their checker.
package protocol MaelstromWorkload: Sendable {
    var checker: any Checker { get }
    /// The members of the reply to each type of request.
    var replies: [String: KeyValuePairs<String, ReplyShape>] { get }
    /// The faults that a hunt tries unless the user names others.
    var usualFaults: [Fault.Kind] { get }
    /// How a value of a story appears in messages; nil if it is unchanged, or is not sent.
    var legend: String? { get }
    /// Whether the final reads count as requests. They do not where Maelstrom makes none.
    var countsFinalReads: Bool { get }

    /// Returns the next request of a client in a test.
    mutating func draw(for client: Int, using random: inout SeededGenerator) -> Request
    /// Learns from a call of a test.
    mutating func saw(_ call: Call)
    /// Returns the requests that each node gets at the end of a test.
    func finalReads(after calls: [Call]) -> [Request]
    /// Returns the request for a step of a hunt's story.
    func request(for operation: ClientOperation, key: String) -> Request

    /// Returns the body of the next message that belongs to a request; nil if it is complete.
    func followUp(to request: Request, after trip: RoundTrip) -> JSONObject?
    /// Returns the values in a reply that is no error.
    func values(in reply: JSONValue) -> [String]
    /// Returns what each step of a transaction on lists has read; nil for other requests.
    func lists(in reply: JSONValue, to request: Request) throws(Mistake) -> [[String]]?
    /// Returns what an error says, if it says more than that the request has failed.
    func outcome(ofError code: Int, to request: Request) -> Outcome?
    /// Returns the gist of a reply, for a request that has a ``Request/gist``.
    func gist(of reply: JSONValue) -> String
    /// Returns what Maelstrom would let pass about a breach of the checker's promise; nil if its rules are broken too.
    func leniency(toward breach: Breach, in history: History) -> String?
}

extension MaelstromWorkload {
    /// Maelstrom loses, delays and reorders messages. It neither kills nodes nor duplicates messages, so a right program
    /// need not survive that.
    package var usualFaults: [Fault.Kind] { [.pause, .cut, .oneway, .hold, .delay, .messageLoss, .reorder, .race] }

    package var legend: String? {
        checker.needs.writes.storesValues ? "the test value v5 is sent as the number 5" : nil
    }

    package var countsFinalReads: Bool { true }

    package mutating func saw(_ call: Call) {}

    package func finalReads(after calls: [Call]) -> [Request] {
        checker.needs.finalReads ? [request(for: .read, key: ClientRequest.key(1))] : []
    }

    package func followUp(to request: Request, after trip: RoundTrip) -> JSONObject? { nil }
    package func values(in reply: JSONValue) -> [String] { [] }
    package func lists(in reply: JSONValue, to request: Request) throws(Mistake) -> [[String]]? { nil }
    package func outcome(ofError code: Int, to request: Request) -> Outcome? { nil }
    package func gist(of reply: JSONValue) -> String { "acknowledged" }
    package func leniency(toward breach: Breach, in history: History) -> String? { breach.leniency }

    /// Returns the breach, and sets its ``Breach/leniency`` if Maelstrom would let it pass.
    package func comparedWithMaelstrom(_ breach: Breach, in history: History) -> Breach {
        var compared = breach
        switch breach.promise {
        case checker.name: compared.leniency = leniency(toward: breach, in: history)
        case FinalReads.promiseOfAnswers: compared.leniency = "Maelstrom overlooks a final read that fails"
        case Checkers.afterHealing.name: compared.leniency = "Maelstrom tries no write after the last healing"
        default: break
        }
        return compared
    }

    /// Checks the history again without trusting error replies. Returns true if it still breaks the promise.
    ///
    /// - Parameter outcome: replaces the outcome of each request that got an error.
    func isBroken(_ history: History, countingErrorsAs outcome: Outcome) -> Bool {
        func doubted(_ call: Call) -> Call {
            guard call.outcome != .unknown, call.answer.isFromNode, call.answer.roundTrips.first?.success == nil else {
                return call
            }
            return Call(
                call.operation,
                key: call.key,
                node: call.node,
                time: call.time,
                NodeAnswer(outcome, call.answer.text)
            )
        }
        var lenient = history
        (lenient.calls, lenient.after) = (history.calls.map(doubted), history.after.map(doubted))
        return checker.verdict(on: Observation(lenient)).breach?.promise == checker.name
    }
}

extension Verdict {
    /// Returns the verdict of a checker that needs ``CheckerNeeds/distinctValues`` on a history that repeats one.
    static func ambiguous(value: String, key: String) -> Verdict {
        .unknown("clients have written \(value) to key \(key) twice; give each write a value of its own")
    }
}

/// What a client is about to ask.
package struct Request: Sendable {
    package let operation: ClientOperation
    package var key = ClientRequest.key(1)
    package let body: JSONObject
    /// The request in a few words, where "write" or "read" would not say it.
    package var gist: String?

    package var type: String { body["type"]?.string ?? "" }
}

/// The options of a test that shape its requests.
package struct WorkloadOptions: Sendable {
    /// How many keys are in use at a time.
    package var keyCount = 10
    package var maxWritesPerKey = 16
    package var maxTransactionLength = 4

    package init() {}
}

extension MaelstromPlan {
    package func makeWorkload(_ notation: Notation, _ options: WorkloadOptions = WorkloadOptions())
        -> any MaelstromWorkload
    {
        switch workload {
        case .echo: EchoWorkload()
        case .uniqueIDs: UniqueIDsWorkload()
        case .broadcast: SetWorkload(.broadcast, notation)
        case .gSet: SetWorkload(.gSet, notation)
        case .gCounter: CounterWorkload(deltas: 0...4)
        case .pnCounter: CounterWorkload(deltas: -5...4)
        case .linKV: RegisterWorkload(notation: notation)
        case .kafka: KafkaWorkload(notation, options)
        case .transactions: TransactionWorkload(isolation, options)
        case .listAppend: ListAppendWorkload(isolation, notation, options)
        }
    }
}

/// How a history writes the numbers that clients send. Most programs take only numbers as values.
package enum Notation: Sendable {
    /// As in the messages.
    case plain
    /// As in a story: 5 is `v5`.
    case story

    /// Returns the number in a value or key of either notation.
    static func number(in text: String) -> Int { Int(text) ?? Int(text.dropFirst()) ?? 0 }

    func text(of value: JSONValue) -> String {
        guard let number = value.number else { return value.normalised.text() }
        // Some languages have only floating-point numbers, and write 5 as 5.0.
        let digits = Int(number.text) != nil ? number.text : number.integer.map { String($0) } ?? number.text
        return self == .story ? "v" + digits : digits
    }
}

/// The keys that a test is using. Some are used far more often than others, and each makes room for a new one once it has
/// had its share of writes.
struct KeyPool: Sendable {
    private var active: [(key: Int, writes: Int)]
    private var nextKey: Int
    private let maxWrites: Int

    init(_ options: WorkloadOptions) {
        (active, nextKey, maxWrites) = (
            (0..<options.keyCount).map { ($0, 0) }, options.keyCount, options.maxWritesPerKey
        )
    }

    /// Each key is twice as likely as the next.
    private func drawPlace(using random: inout SeededGenerator) -> Int {
        random.next().trailingZeroBitCount % active.count
    }

    func drawKey(using random: inout SeededGenerator) -> Int { active[drawPlace(using: &random)].key }

    /// Returns a key, and a value that it has never had.
    mutating func drawWrite(using random: inout SeededGenerator) -> (key: Int, value: Int) {
        let place = drawPlace(using: &random)
        active[place].writes += 1
        let (key, value) = active[place]
        if value >= maxWrites {
            active[place] = (nextKey, 0)
            nextKey += 1
        }
        return (key, value)
    }
}
