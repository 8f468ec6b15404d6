import Basics
import ControlAPI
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
        let missing = missingWrites(history, reads)
        let breach =
            loss(of: missing.filter { !$0.isExcused }, history, reads) ?? lostFirstWrite(history, reads)
            ?? strayValue(history, reads) ?? reads.duplicate(breaking: name)
        if let breach { return .broken(breach) }
        let lost = missing.count + (readsWithoutFirstWrite(history, reads).isEmpty ? 0 : 1)
        let all = history.calls.count { !$0.isRead && $0.isAcknowledged } + (history.initial == nil ? 0 : 1)
        return .mostlyExcused(lost: lost, of: all) ?? reads.withoutBreach
    }

    private typealias Missing = (write: Call, value: String, lacking: [Call], isExcused: Bool)

    private func missingWrites(_ history: History, _ reads: FinalReads) -> [Missing] {
        let writes = history.calls.filter { !$0.isRead && $0.isAcknowledged }.sorted(on: \.began)
        var holdings: [String: [(read: Call, accountsFor: (String, Duration) -> Bool)]] = [:]
        for (key, calls) in Dictionary(grouping: history.calls, by: \.key) {
            holdings[key] = reads.holders.compactMap { $0.holding(of: key) }.map {
                ($0.read, history.accounting(by: $0.values, forKey: key, among: calls))
            }
        }
        return writes.compactMap { write -> Missing? in
            guard let value = write.value else { return nil }
            let lacking = holdings[write.key, default: []].filter { !$0.accountsFor(value, write.began) }.map(\.read)
            let isExcused = history.excused.contains(value) && lacking.count == holdings[write.key]?.count
            return lacking.isEmpty ? nil : (write, value, lacking, isExcused)
        }
    }

    private func loss(of lost: [Missing], _ history: History, _ reads: FinalReads) -> Breach? {
        guard let (write, value, lacking, _) = lost.first else { return nil }
        let verb = lacking.count == 1 ? "lacks" : "lack"
        let isGone = lacking.count == reads.holders.count && reads.isComplete
        let subject: Sentence = isGone ? "no node has" : "\(Sentence.few(lacking.map { .node($0.node) })) \(verb)"
        var text: Sentence = "\(subject) \(Self.name(ofValue: value)), which \(node: write.node) had acknowledged"
        if lost.count > 1 {
            let values = ReadableText.few(lost.map(\.value))
            let writes = history.calls.count { !$0.isRead && $0.isAcknowledged }
            text += "; \(lost.count) of \(writes) acknowledged writes are missing (\(values))"
        }
        return Breach(of: name, .convergence, text, witnesses: [write] + lacking, values: lost.map(\.value))
    }

    private func readsWithoutFirstWrite(_ history: History, _ reads: FinalReads) -> [Call] {
        guard let value = history.initial else { return [] }
        let key = ClientRequest.key(1)
        let calls = history.calls.filter { $0.key == key }
        return reads.holders.compactMap { $0.holding(of: key) }
            .filter { !history.accounting(by: $0.values, forKey: key, among: calls)(value, .zero) }.map(\.read)
    }

    private func lostFirstWrite(_ history: History, _ reads: FinalReads) -> Breach? {
        let lacking = readsWithoutFirstWrite(history, reads)
        guard let value = history.initial, let read = lacking.first else { return nil }
        let isGone = lacking.count == reads.holders.count { $0.read(of: ClientRequest.key(1)) != nil }
        if history.excused.contains(value), isGone { return nil }
        // Where only the leader serves reads, nobody has seen what the others had at the beginning.
        let wasSeen = !history.habits.contains(.readsAtLeaderOnly)
        let event = history.startedEmpty[read.node].map { $0 == .join ? "it joined" : "it was wiped" }
        let text: Sentence =
            event == nil && wasSeen
            ? "\(node: read.node) has lost \(value), which was written before the story's first step"
            : "\(node: read.node) lacks \(value), which was written before \(event ?? "the story")"
        return Breach(of: name, .convergence, text, witnesses: [read], values: [value])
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
            let origin: Sentence =
                refused.first.map {
                    "although its write was refused (\(node: $0.node): \($0.answer.sentence))"
                } ?? "which no client has written"
            let text: Sentence = "\(node: read.node) has \(Self.name(ofValue: stray)), \(origin)"
            return Breach(of: name, .convergence, text, witnesses: refused + [read], values: [stray])
        }
        return nil
    }

    /// Returns a value for a sentence. A bare number, as in "n0 lacks 7", would be read as a count.
    private static func name(ofValue value: String) -> String {
        Int(value) == nil ? value : "the value \(value)"
    }
}
