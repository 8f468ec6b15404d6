import ControlAPI
import JSON

/// Reads a list-append history of Jepsen as JSON: an array of events, or an event in each line.
///
/// Jepsen calls each client a process. A process logs `invoke` when it sends a transaction, and then `ok` (committed),
/// `fail` (aborted) or `info` (unknown).
/// The file is in chronological order, so we use an event's index as its timestamp.
package struct JepsenEvents {
    package static let example = #"[{"process": 0, "type": "invoke", "value": [["append", 1, 5], ["r", 2, null]]}, …]"#

    private var history = History()
    private var open: [String: (place: Int, steps: [TransactionStep])] = [:]
    private var place = 0
    private var hasInvocations = false
    private var latestTime = -Double.infinity

    /// Returns nil if the text does not begin with such an event.
    package static func history(in text: HistoryText) throws(DocumentError) -> History? {
        var tape = JSONTape(limits: HistoryText.limits)
        var events = JepsenEvents()
        let pieces = text.elements ?? text.documents
        // A transaction usually has two events, its invocation and its result. We reserve room for more than half the
        // number of events, because a transaction that never completes has only one.
        events.history.calls.reserveCapacity(pieces.count * 2 / 3)
        for (line, bytes) in pieces {
            let root: JSONEntry
            do {
                root = try tape.parse(document: bytes)
            } catch {
                if let line { throw .senseless(path: "line \(line)", problem: "\(error)") }
                return nil
            }
            for event in tape.elements(of: root).map(Array.init) ?? [root] {
                var isEvent: Bool {
                    tape.member("type", of: event) != nil
                        && !["calls", "history"].contains { tape.member(named: $0, of: event) != nil }
                }
                if events.place == 0, !isEvent { return nil }
                try events.add(event, in: tape, line: line)
                events.place += 1
            }
        }
        return events.place == 0 ? nil : events.finish()
    }

    private mutating func add(_ event: JSONEntry, in tape: JSONTape, line: Int?) throws(DocumentError) {
        func text(_ name: StaticString) -> String? { tape.member(name, of: event).flatMap(tape.scalarText) }
        func bad(_ name: String, _ expected: String) -> DocumentError {
            .badField(path: (line.map { "line \($0), " } ?? "[\(place)].") + name, expected: expected)
        }
        // The process only pairs an invocation with its result, so a history of results alone needs none.
        guard let process = text("process") ?? (hasInvocations || text("type") == "invoke" ? nil : "") else {
            throw bad("process", "a number or a string")
        }
        let list = StepList(tape.member("value", of: event), in: tape)
        // Faults and set-up have functions of their own, whose values are no steps.
        let isOther = tape.member("f", of: event).map { !tape.isString($0, "txn") && list == nil }
        if process == "nemesis" || isOther == true && open[process] == nil { return }
        if let time = tape.member("time", of: event).flatMap(tape.double) {
            if time < latestTime, history.flawOfTimes == nil {
                history.flawOfTimes =
                    "event \(place) has an earlier `time` than an event before it. Sort the events by `time`"
            }
            latestTime = time
        }
        let type = text("type") ?? ""
        let outcome: Outcome? =
            switch type {
            case "invoke": nil
            case "ok": .acknowledged
            case "fail": .refused
            case "info": .unknown
            default: throw bad("type", "`invoke`, `ok`, `fail` or `info`")
            }
        let reason = tape.member("error", of: event).map { tape.string(of: $0) ?? JSONValue($0, of: tape).text() } ?? ""
        let invoked = open.removeValue(forKey: process)
        if let invoked, outcome != .acknowledged {
            // A process that invokes again has given up on its last transaction.
            add(invoked.steps, since: invoked.place, NodeAnswer(outcome ?? .unknown, reason))
            if outcome != nil { return }
        }
        guard let list else { throw bad("value", StepList.expectation) }
        guard let outcome else {
            hasInvocations = true
            return open[process] = (place, list.steps)
        }
        if invoked == nil {
            if hasInvocations {
                throw bad(
                    "type",
                    "`invoke`. This event ends a transaction of process \(process), "
                        + "but that process has not started one"
                )
            }
            history.flawOfTimes = "lacks the `invoke` events that say when transactions began"
        }
        if let invoked, invoked.steps != list.steps {
            throw bad("value", "the same steps as in the preceding `invoke` event of process \(process)")
        }
        var answer = NodeAnswer(outcome, reason)
        answer.lists = list.lists
        // A transaction without an invocation may have begun at any time.
        add(list.steps, since: invoked?.place ?? 0, answer)
    }

    private mutating func add(_ steps: [TransactionStep], since start: Int, _ answer: NodeAnswer) {
        let time = Duration.microseconds(start)...Duration.microseconds(place)
        history.calls.append(
            Call(.transaction(steps), key: steps.first?.key ?? "", node: Call.unnamedNode, time: time, answer)
        )
    }

    private mutating func finish() -> History {
        for (start, steps) in open.values.sorted(by: { $0.place < $1.place }) {
            add(steps, since: start, NodeAnswer(.unknown, "no answer"))
        }
        history.holdsLists = true
        return history
    }
}
