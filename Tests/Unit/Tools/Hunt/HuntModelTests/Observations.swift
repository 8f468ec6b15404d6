import ControlAPI
import Supervision

@testable import HuntModel
@testable import HuntStories

/// Returns a call; the times are milliseconds. With `from`, the write is a compare-and-set.
func call(
    _ time: ClosedRange<Int>,
    write: String? = nil,
    from: String? = nil,
    found: String? = nil,
    _ outcome: Outcome = .acknowledged,
    key: String = "k1",
    at node: Int = 1
) -> Call {
    Call(
        write.map { value in from.map { .cas(from: $0, to: value) } ?? .write(value) } ?? .read,
        key: key,
        node: NodeName(node).text,
        time: .milliseconds(time.lowerBound) ... .milliseconds(time.upperBound),
        NodeAnswer(outcome, outcome == .unknown ? "timed out" : "HTTP 200", values: words(found ?? ""))
    )
}

func words(_ text: String) -> [String] { text.split(separator: " ").map(String.init) }

func history(_ calls: [Call], initial: String? = nil, habits: Set<Habit> = []) -> History {
    var history = History()
    (history.calls, history.initial, history.habits) = (calls, initial, habits)
    history.earlier = initial.map { [$0] } ?? []
    return history
}

/// - Parameter holdings: what each node answers after the story; nil for a node that does not answer.
func observation(
    _ calls: [Call] = [],
    holding holdings: [String?] = [],
    initial: String? = nil,
    habits: Set<Habit> = []
) -> Observation {
    var observation = Observation(history(calls, initial: initial, habits: habits))
    observation.history.after = holdings.enumerated().map {
        call(1_000...2_000, found: $1, $1 == nil ? .unknown : .acknowledged, at: $0 + 1)
    }
    return observation
}

func fault(_ kind: Fault.Kind, _ time: ClosedRange<Int>, hadEffect: Bool = true) -> PastFault {
    PastFault(
        ActiveFault(Fault(kind: kind, at: 0, length: time.count - 1, titles: [.leader, .follower(1)]), leader: 1),
        time: .milliseconds(time.lowerBound) ... .milliseconds(time.upperBound),
        hadEffect: hadEffect
    )
}

func append(from node: String, term: Int) -> NodeMessage {
    let text = #"POST / {"data":{"term":\#(term)}}"#
    return NodeMessage(cursor: 0, time: "", from: node, to: "", type: "APPEND", bytes: 0, text: text)
}

/// Returns the messages with which one of three nodes tells the other two.
func broadcast(_ type: String, from node: Int) -> [NodeMessage] {
    (1...3).filter { $0 != node }.map {
        NodeMessage(
            cursor: 0,
            time: "",
            from: NodeName(node).text,
            to: NodeName($0).text,
            type: type,
            bytes: 0,
            text: nil
        )
    }
}
