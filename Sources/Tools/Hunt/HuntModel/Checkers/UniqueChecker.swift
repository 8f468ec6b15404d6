import Basics
import ControlAPI

/// Checks that no two acknowledged requests have got the same id.
struct UniqueChecker: Checker {
    let name = "unique"
    let promise = "no two clients get the same id"
    let needs = CheckerNeeds(writes: .identify)

    func verdict(on observation: Observation) -> Verdict {
        let calls = (observation.history.calls + observation.history.after).filter { !$0.isRead && $0.isAcknowledged }
        var owners: [String: Call] = [:]
        for call in calls.sorted(on: \.ended) {
            for id in call.answer.values {
                if id == observation.history.initial {
                    let text: Sentence =
                        "\(node: call.node) gives out the id \(id), which a client had got before the story"
                    return .broken(Breach(of: name, .safety, text, witnesses: [call], values: [id]))
                }
                guard let first = owners.updateValue(call, forKey: id) else { continue }
                let text: Sentence =
                    "the id \(id) is given out twice: first by \(node: first.node), and later by \(node: call.node)"
                return .broken(Breach(of: name, .safety, text, witnesses: [first, call], values: [id]))
            }
        }
        return owners.isEmpty ? .unknown("no answer had an id") : .kept
    }
}
