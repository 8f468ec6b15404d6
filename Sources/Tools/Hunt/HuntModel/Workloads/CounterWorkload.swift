import Basics
import HuntStories
import JSON
import MaelstromModel

/// `g-counter` and `pn-counter`: every node comes to know the sum of all additions.
struct CounterWorkload: MaelstromWorkload {
    /// Many counters ask the other nodes only when they are read. Without reads, no fault would affect their messages.
    let checker: any Checker = CounterChecker(needs: CheckerNeeds(writes: .count, readsDuringFaults: true))
    let replies: [String: KeyValuePairs<String, ReplyShape>] = ["add": [:], "read": ["value": .integer]]
    let deltas: ClosedRange<Int>

    func draw(for client: Int, using random: inout SeededGenerator) -> Request {
        Bool.random(using: &random)
            ? add(Int.random(in: deltas, using: &random)) : request(for: .read, key: ClientRequest.key(1))
    }

    /// In a story, every third write of a counter that can shrink takes 2 away. The others add 1.
    func request(for operation: ClientOperation, key: String) -> Request {
        guard let number = operation.value.map(Notation.number) else {
            return Request(operation: .read, body: ["type": "read"])
        }
        // The checker counts each write of the warm-up as 1.
        return add(deltas.contains(-2) && (1...Story.maxValue).contains(number) && number.isMultiple(of: 3) ? -2 : 1)
    }

    private func add(_ delta: Int) -> Request {
        Request(
            operation: .write(String(delta)),
            body: ["type": "add", "delta": .integer(delta)],
            gist: "add \(delta)"
        )
    }

    func values(in reply: JSONValue) -> [String] { reply["value"].map { [Notation.plain.text(of: $0)] } ?? [] }

    func leniency(toward breach: Breach, in history: History) -> String? {
        if isBroken(history, countingErrorsAs: .unknown) { return nil }
        return "Maelstrom lets an addition count although its error says that it has had no effect"
    }
}
