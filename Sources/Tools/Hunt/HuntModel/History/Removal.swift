import HuntStories

/// The loss of a node's data, by a leave or a wipe, and what the other nodes showed at that time.
///
/// The hunt cannot see where a program keeps a write. So it holds the program only to the writes that all others showed.
/// One surviving copy is not enough: among three nodes, a wiped one and a lagging one can outvote its holder.
package struct Removal: Sendable {
    fileprivate let period: ClosedRange<Duration>
    private let before: [Call]
    private let after: [Call]
    private var time: Duration { period.upperBound }

    /// - Parameter before: empty unless the nodes answer from their own data, and so cannot have asked the removed one.
    package init(during period: ClosedRange<Duration>, before: [Call], after: [Call]) {
        self.period = period
        self.before = before
        self.after = after
    }

    /// Returns the values of the writes that may have been lost with the node.
    fileprivate func excuses(in history: History, _ meaning: CheckerNeeds.Writes) -> [String] {
        let first = history.initial.map {
            Call(.write($0), key: ClientRequest.key(1), node: "", time: .zero ... .zero, NodeAnswer(.acknowledged, ""))
        }
        let calls = [first].compactMap(\.self) + history.calls
        return Dictionary(grouping: calls, by: \.key).flatMap { key, calls in
            let missing = [before, after].map {
                Set(
                    endangered(among: calls, shown: answers(for: key, in: $0, history.habits), meaning).compactMap(
                        \.value
                    )
                )
            }
            return missing[0].intersection(missing[1])
        }
    }

    /// Returns the read of a key at each node; none if a node that should have answered has not.
    private func answers(for key: String, in reads: [Call], _ habits: Set<Habit>) -> [Call] {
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
            let end = shown.map(\.ended).reduce(time, max)
            let counted = calls.filter { !$0.isRead && $0.isAcknowledged && $0.began <= end }
            return Array(counted.dropFirst(max(0, least)))
        }
    }
}

extension History {
    /// Notes which writes the checkers must not insist on. Call this for each removal in turn, once all calls are known.
    package mutating func allow(for removal: Removal, _ meaning: CheckerNeeds.Writes) {
        let values = removal.excuses(in: self, meaning)
        if values.isEmpty { return }
        excused.formUnion(values)
        removals = (removals ?? removal.period).lowerBound...removal.period.upperBound
    }

    /// The calls of the story and the final reads, as far as a register is bound by them.
    ///
    /// After a removal, a key with an excused write may fall back to any earlier value until a client writes it again.
    /// For that period, this list omits its reads and treats a compare-and-set as a plain write.
    var bindingCalls: [Call] {
        let all = calls + after.filter(\.isRead)
        guard let removals else { return all }
        let first = initial.map(excused.contains) == true ? [ClientRequest.key(1)] : []
        let keys = Set(first + calls.filter { $0.value.map(excused.contains) == true }.map(\.key))
        let later = calls.filter { !$0.isRead && $0.isAcknowledged && $0.began > removals.upperBound }
        let renewals = Dictionary(later.map { ($0.key, $0.ended) }, uniquingKeysWith: min)
        return all.compactMap { call in
            let isUnbound = call.ended >= removals.lowerBound && call.began <= renewals[call.key] ?? call.began
            guard keys.contains(call.key), isUnbound, call.isRead || call.operation.expected != nil else { return call }
            guard call.mayHaveWritten, let value = call.value else { return nil }
            return Call(.write(value), key: call.key, node: call.node, time: call.time, call.answer)
        }
    }
}
