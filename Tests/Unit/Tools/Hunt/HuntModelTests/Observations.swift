import ControlAPI

@testable import HuntModel

/// Returns a request at node-1; the times are milliseconds.
func call(
    _ time: ClosedRange<Int>,
    write: String? = nil,
    found: String? = nil,
    _ outcome: Outcome = .acknowledged,
    key: String = "k1"
) -> History.Call {
    History.Call(
        ClientRequest(at: time.lowerBound, value: write, key: key, node: .node(1)),
        node: 1,
        time: .milliseconds(time.lowerBound) ... .milliseconds(time.upperBound),
        NodeAnswer(outcome, "", values: found.map { [$0] } ?? [])
    )
}

func history(_ calls: [History.Call]) -> History {
    var history = History()
    (history.calls, history.earlier) = (calls, ["v0"])
    return history
}

/// - Parameter holdings: what each node answers after the story; nil for a node that does not answer.
func observation(_ calls: [History.Call] = [], holding holdings: [[String]?] = []) -> Observation {
    let answers = holdings.map {
        [$0.map { NodeAnswer(.acknowledged, "", values: $0) } ?? NodeAnswer(.unknown, "timed out")]
    }
    var observation = Observation()
    observation.history = history(calls)
    observation.finalReads = FinalReads(of: ["k1"], answers, after: Story(nodes: 3), time: .seconds(1) ... .seconds(2))
    return observation
}

func append(from node: String, term: Int) -> NodeMessage {
    let text = #"POST / {"data":{"term":\#(term)}}"#
    return NodeMessage(cursor: 0, time: "", from: node, to: "", type: "APPEND", bytes: 0, text: text)
}
