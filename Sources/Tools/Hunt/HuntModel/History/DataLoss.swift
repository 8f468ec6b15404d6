import HuntStories

/// How much the nodes have lost in a life, whichever anomaly has shown that first.
package struct DataLoss: Equatable, Sendable {
    /// A loss is much larger than another if it has more than so many times as many values.
    private static let maxGrowth = 10

    /// The values that were acknowledged or read, and that no final read shows.
    package let count: Int
    /// Whether other values of the story have survived.
    private let isPartial: Bool
    /// Whether the value from before the story is lost, which every fault treats as safe on the disk.
    private let includesOldData: Bool

    /// Only a set or a list shows what it has lost. A register or a counter gets an empty loss.
    package init(in history: History, writes: CheckerNeeds.Writes) {
        var shown: [String: Set<String>] = [:]
        let showsAllKeys = history.habits.contains(.readsAllKeys)
        let first = ClientRequest.key(1)
        for read in history.after where writes == .add && read.isRead && read.hasAnswer {
            for (step, values) in zip(read.steps, read.lists) {
                shown[showsAllKeys ? first : step.key, default: []].formUnion(values)
            }
        }
        var known: [String: Set<String>] = [:]
        for call in history.calls where call.isAcknowledged {
            for (place, step) in call.steps.enumerated() {
                let values = step.value.map { [$0] } ?? call.lists.dropFirst(place).first ?? []
                known[showsAllKeys ? first : step.key, default: []].formUnion(values)
            }
        }
        // Where each write replaces the one before, only the latest has to be there.
        let replaces = history.habits.contains(.replacesValues)
        let parts = known.compactMap { key, all -> (lost: Int, kept: Int)? in
            guard let present = shown[key] else { return nil }
            let values = all.subtracting(history.earlier)
            let kept = values.intersection(present).count
            return (replaces && kept > 0 ? 0 : values.count - kept, kept)
        }
        count = parts.reduce(0) { $0 + $1.lost }
        isPartial = parts.contains { $0.kept > 0 }
        includesOldData =
            if let initial = history.initial, let present = shown[first] {
                replaces ? present.isEmpty : !present.contains(initial)
            } else {
                false
            }
    }

    package var isEmpty: Bool { count == 0 && !includesOldData }

    /// Returns whether a user who accepts this loss has accepted another, too.
    ///
    /// A story that loses all its writes shows no limit, since a longer one may simply have more to lose.
    package func includes(_ other: DataLoss) -> Bool {
        if other.includesOldData, !includesOldData { return false }
        return includesOldData || !isPartial || other.count <= Self.maxGrowth * max(1, count)
    }
}
