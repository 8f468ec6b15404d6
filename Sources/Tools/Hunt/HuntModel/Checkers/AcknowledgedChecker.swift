import Basics

/// Checks durability: that every node holds every acknowledged write, once, and nothing that it should not hold. A write
/// without an answer may be there or not.
struct AcknowledgedChecker: Checker {
    let name = "acknowledged"
    let promise = "every acknowledged write reaches every node"
    let needs = CheckerNeeds(lastingWrites: true)

    func verdict(on observation: Observation) -> Verdict {
        let (history, reads) = (observation.history, FinalReads(observation.history))
        return reads.obstacle
            ?? Verdict(
                lostWrites(history, reads) ?? lostFirstWrite(history, reads.holders)
                    ?? strayValue(history, reads.holders) ?? reads.duplicate(breaking: name)
            )
    }

    private func lostWrites(_ history: History, _ reads: FinalReads) -> Breach? {
        let holders = reads.holders
        let holdings = holders.map { Set($0.values) }
        let writes = history.calls.filter { !$0.isRead && $0.isAcknowledged }.sorted { $0.began < $1.began }
        let lost = writes.compactMap { write -> (write: Call, value: String, lacking: [FinalReads.Holder])? in
            guard let value = write.value else { return nil }
            let fine = [value] + successors(of: write.key, since: write.began, in: history)
            let lacking = zip(holders, holdings).filter { $1.isDisjoint(with: fine) }.map(\.0)
            return lacking.isEmpty ? nil : (write, value, lacking)
        }
        guard let (write, value, lacking) = lost.first else { return nil }
        let verb = lacking.count == 1 ? "lacks" : "lack"
        let isGone = lacking.count == holders.count && reads.isComplete
        let subject = isGone ? "no node has" : "\(ReadableText.few(lacking.map(\.node))) \(verb)"
        var text = "\(subject) \(value), which \(write.node) had acknowledged"
        if lost.count > 1 {
            text +=
                "; \(lost.count) of \(writes.count) acknowledged writes are missing (\(ReadableText.few(lost.map(\.value))))"
        }
        let witnesses = [write] + lacking.flatMap { $0.reads(of: write.key) }
        return Breach(of: name, .convergence, text, witnesses: witnesses, values: lost.map(\.value))
    }

    /// Returns the values that may have taken the place of one that was written to a key at some time.
    private func successors(of key: String, since time: Duration, in history: History) -> [String] {
        guard history.habits.contains(.replacesValues) else { return [] }
        let later = history.calls.filter {
            $0.mayHaveWritten && $0.key == key && ($0.ended >= time || !$0.isAcknowledged)
        }
        let unconfirmed = key == ClientRequest.key(1) ? history.earlier.filter { $0 != history.initial } : []
        return later.compactMap(\.value) + unconfirmed
    }

    private func lostFirstWrite(_ history: History, _ holders: [FinalReads.Holder]) -> Breach? {
        guard let value = history.initial else { return nil }
        let key = ClientRequest.key(1)
        let fine = [value] + successors(of: key, since: .zero, in: history)
        guard let holder = holders.first(where: { Set($0.values).isDisjoint(with: fine) }) else { return nil }
        let text = "\(holder.node) has lost \(value), which it had at the beginning"
        return Breach(of: name, .convergence, text, witnesses: holder.reads(of: key), values: [value])
    }

    /// Finds a value that no client has written, or whose write was refused.
    private func strayValue(_ history: History, _ holders: [FinalReads.Holder]) -> Breach? {
        let written = history.earlier.union(history.calls.filter(\.mayHaveWritten).compactMap(\.value))
        let showsOtherWords = history.habits.contains(.showsOtherWords)
        for holder in holders {
            let stray = holder.values.first { !written.contains($0) && (!showsOtherWords || ClientRequest.isValue($0)) }
            guard let stray else { continue }
            let refused = history.calls.filter { $0.value == stray }
            let origin = refused.first.map { "although its write was refused (\($0.node): \($0.answer.text))" }
            let text = "\(holder.node) has \(stray), \(origin ?? "which no client has written")"
            let witnesses = refused + holder.reads(showing: stray)
            return Breach(of: name, .convergence, text, witnesses: witnesses, values: [stray])
        }
        return nil
    }
}
