import ControlAPI

/// Checks that the cluster takes a write again after healing.
struct WritesChecker: Checker {
    let name = "writes"
    let promise = "the cluster takes writes again after healing"

    func verdict(on observation: Observation) -> Verdict {
        let writes = observation.history.after.filter { !$0.isRead }
        // A follower refuses in any case, so the answer of a node that has tried says more.
        let telling = writes.first { $0.outcome == .unknown } ?? writes.first
        guard let telling, !writes.contains(where: \.isAcknowledged) else { return .kept }
        let answers = ([telling] + writes).withDistinctAnswers.map {
            "\(node: $0.node): \($0.answer.sentence)" as Sentence
        }
        let text: Sentence = "no node takes a write again (\(answers.joined(separator: "; ")))"
        return .broken(Breach(of: name, .availability(node: nil), text, witnesses: writes))
    }
}
