/// The loss of a node's data, by a leave or a wipe, and what the other nodes showed right afterwards.
///
/// The hunt cannot see where a program keeps a write. So it holds the program only to the writes that all others showed.
/// One copy is not enough: a wiped node and one that lags are a majority of three, and may overrule it.
package struct Removal: Sendable {
    private let time: Duration
    private let reads: [Call]

    package init(at time: Duration, reads: [Call]) {
        self.time = time
        self.reads = reads
    }

    /// Returns the values of the writes that may have been lost with the node.
    package func excuses(in history: History, _ meaning: CheckerNeeds.Writes) -> [String] {
        let first = history.initial.map {
            Call(.write($0), key: ClientRequest.key(1), node: "", time: .zero ... .zero, NodeAnswer(.acknowledged, ""))
        }
        let calls = [first].compactMap(\.self) + history.calls
        return Dictionary(grouping: calls, by: \.key).flatMap { key, calls in
            endangered(among: calls, shown: answers(for: key, history.habits), meaning).compactMap(\.value)
        }
    }

    /// Returns the read of a key at each node; none if a node that should have answered has not.
    private func answers(for key: String, _ habits: Set<Habit>) -> [Call] {
        let answered = reads.filter { $0.isAcknowledged || $0.answer.isMissingKey }
        guard answered.count == reads.count || habits.contains(.readsAtLeaderOnly) else { return [] }
        return answered.filter { $0.key == key || habits.contains(.readsAllKeys) }
    }

    /// - Parameter calls: all have the same key.
    private func endangered(among calls: [Call], shown: [Call], _ meaning: CheckerNeeds.Writes) -> [Call] {
        let writes = calls.filter { $0.mayHaveWritten && $0.began <= time }
        func isEverywhere(_ write: Call) -> Bool {
            !shown.isEmpty && shown.allSatisfy { $0.answer.values.contains { $0 == write.value } }
        }
        switch meaning {
        case .identify: return []
        case .add: return writes.filter { !isEverywhere($0) }
        case .replace:
            // The shown value is certainly the latest if no client has written or read another since its write began.
            guard let last = writes.first(where: isEverywhere) else { return writes }
            let rivals = calls.filter { $0.isAcknowledged && $0.began <= time && $0.ended >= last.began }
            return rivals.allSatisfy { ($0.value ?? $0.found) == last.value } ? [] : writes
        case .count:
            let least = shown.map { $0.found.flatMap(Int.init) ?? 0 }.min() ?? 0
            // A count may include increments that were made during the reads.
            let end = shown.map(\.ended).max() ?? time
            let counted = calls.filter { !$0.isRead && $0.isAcknowledged && $0.began <= end }
            return Array(counted.dropFirst(max(0, least)))
        }
    }
}
