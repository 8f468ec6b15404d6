/// Checks convergence: that all nodes hold the same values, each equally often and no more often than it was written.
struct EqualChecker: Checker {
    /// Whether the order of the values counts, as in a log.
    let isOrdered: Bool

    var name: String { isOrdered ? "ordered" : "equal" }
    var promise: String { "all nodes come to hold the same" + (isOrdered ? ", in the same order" : "") }

    func verdict(on observation: Observation) -> Verdict {
        let (history, reads) = (observation.history, FinalReads(observation.history))
        if let obstacle = reads.obstacle { return obstacle }
        let first = reads.holders[0]
        if reads.holders.count == 1, !reads.isComplete {
            return .unknown("only \(first.node) answers reads, so there is nothing to compare")
        }
        let others = reads.holders.dropFirst().lazy
        return Verdict(
            others.compactMap { otherValues(first, $0, history) }.first ?? reads.duplicate(breaking: name)
                ?? (isOrdered ? others.compactMap { otherOrder(first, $0, history) }.first : nil)
        )
    }

    private func otherValues(_ one: FinalReads.Holder, _ other: FinalReads.Holder, _ history: History) -> Breach? {
        let (ofOne, ofOther) = (one.values.counted, other.values.counted)
        guard let value = (one.values + other.values).filter({ ofOne[$0] != ofOther[$0] }).min() else { return nil }
        let (more, fewer) = ofOne[value] ?? 0 > ofOther[value] ?? 0 ? (one, other) : (other, one)
        let rest = fewer.values.contains(value) ? " more often than \(fewer.node)" : ", and \(fewer.node) has not"
        return breach("\(more.node) has \(value)\(rest)", about: [value], more, fewer, history)
    }

    private func otherOrder(_ one: FinalReads.Holder, _ other: FinalReads.Holder, _ history: History) -> Breach? {
        guard let place = one.values.indices.first(where: { one.values[$0] != other.values[$0] }) else { return nil }
        let values = [one.values[place], other.values[place]]
        let text = "\(one.node) has \(values[0]) in place \(place + 1), where \(other.node) has \(values[1])"
        return breach(text, about: values, one, other, history)
    }

    /// - Parameter holder: has the first of the values.
    private func breach(
        _ text: String,
        about values: [String],
        _ holder: FinalReads.Holder,
        _ other: FinalReads.Holder,
        _ history: History
    ) -> Breach {
        let reads = holder.reads(showing: values[0])
        let writes = history.calls.filter { $0.value.map(values.contains) == true }
        let witnesses = writes + reads + reads.flatMap { other.reads(of: $0.key) }
        return Breach(of: name, .convergence, text, witnesses: witnesses, values: values)
    }
}
