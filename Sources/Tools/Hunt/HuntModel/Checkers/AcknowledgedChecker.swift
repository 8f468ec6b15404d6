import Basics
import HuntStories

/// Checks durability. Every node must hold each acknowledged write once, and no refused or invented value. An
/// unanswered write may be present or absent, and an excused one may be absent from all nodes.
struct AcknowledgedChecker: Checker {
    let name = "acknowledged"
    let promise = "every acknowledged write reaches every node"
    let needs = CheckerNeeds(lastingWrites: true)

    func verdict(on observation: Observation) -> Verdict {
        let (history, reads) = (observation.history, FinalReads(observation.history))
        if let obstacle = reads.obstacle { return obstacle }
        let breach =
            lostWrites(history, reads) ?? lostFirstWrite(history, reads) ?? strayValue(history, reads)
            ?? reads.duplicate(breaking: name)
        return breach.map(Verdict.broken) ?? reads.withoutBreach
    }

    private func lostWrites(_ history: History, _ reads: FinalReads) -> Breach? {
        let writes = history.calls.filter { !$0.isRead && $0.isAcknowledged }.sorted(on: \.began)
        let holdings = Dictionary(grouping: writes, by: \.key).mapValues { writes in
            reads.holders.compactMap { $0.read(of: writes[0].key) }.map { (read: $0, values: Set($0.answer.values)) }
        }
        let lost = writes.compactMap { write -> (write: Call, value: String, lacking: [Call])? in
            guard let value = write.value else { return nil }
            let fine = [value] + successors(of: write.key, since: write.began, in: history)
            let lacking = holdings[write.key, default: []].filter { $0.values.isDisjoint(with: fine) }.map(\.read)
            let isExcused = history.excused.contains(value) && lacking.count == holdings[write.key]?.count
            return lacking.isEmpty || isExcused ? nil : (write, value, lacking)
        }
        guard let (write, value, lacking) = lost.first else { return nil }
        let verb = lacking.count == 1 ? "lacks" : "lack"
        let isGone = lacking.count == reads.holders.count && reads.isComplete
        let subject = isGone ? "no node has" : "\(ReadableText.few(lacking.map(\.node))) \(verb)"
        var text = "\(subject) \(value), which \(write.node) had acknowledged"
        if lost.count > 1 {
            let values = ReadableText.few(lost.map(\.value))
            text += "; \(lost.count) of \(writes.count) acknowledged writes are missing (\(values))"
        }
        return Breach(of: name, .convergence, text, witnesses: [write] + lacking, values: lost.map(\.value))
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

    private func lostFirstWrite(_ history: History, _ reads: FinalReads) -> Breach? {
        guard let value = history.initial else { return nil }
        let key = ClientRequest.key(1)
        let fine = Set([value] + successors(of: key, since: .zero, in: history))
        let all = reads.holders.compactMap { $0.read(of: key) }
        let lacking = all.filter { fine.isDisjoint(with: $0.answer.values) }
        if history.excused.contains(value), lacking.count == all.count { return nil }
        return lacking.first.map {
            let text = "\($0.node) has lost \(value), which it had at the beginning"
            return Breach(of: name, .convergence, text, witnesses: [$0], values: [value])
        }
    }

    /// Finds a value that no client has written, or whose write was refused.
    private func strayValue(_ history: History, _ reads: FinalReads) -> Breach? {
        let written = history.earlier.union(history.calls.filter(\.mayHaveWritten).compactMap(\.value))
        let showsOtherWords = history.habits.contains(.showsOtherWords)
        for read in reads.holders.flatMap(\.reads) {
            let stray = read.answer.values.first {
                !written.contains($0) && (!showsOtherWords || ClientRequest.isValue($0))
            }
            guard let stray else { continue }
            let refused = history.calls.filter { $0.value == stray }
            let origin = refused.first.map { "although its write was refused (\($0.node): \($0.answer.text))" }
            let text = "\(read.node) has \(stray), \(origin ?? "which no client has written")"
            return Breach(of: name, .convergence, text, witnesses: refused + [read], values: [stray])
        }
        return nil
    }
}
