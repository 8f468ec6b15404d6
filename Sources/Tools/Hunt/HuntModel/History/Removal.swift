import HuntStories

/// The loss of a node's data, by a leave or a wipe, and what the nodes showed at that time.
///
/// The hunt cannot see where a program keeps a write, so it excuses each that the node may have held alone. These
/// observations rule that out:
///
/// - Another node shows the write after a leave. After a wipe it takes a majority, because the empty node votes again:
///   among three nodes, it and a lagging one can outvote the holder.
/// - All other nodes showed it before, from their own data.
/// - It was lost already: no node showed it before, although it was due.
///
/// A leave whose hook has succeeded without a fault is no removal, because the program has had its chance to hand over.
package struct Removal: Sendable {
    /// The reads at all nodes just before a removal.
    package struct Prelude: Sendable {
        fileprivate let reads: [Call]
        fileprivate let due: Duration?

        /// - Parameter due: the writes that were acknowledged by this time have had their whole time to settle. If it is
        ///   nil, only the initial value has to show.
        package init(_ reads: [Call] = [], due: Duration? = nil) {
            self.reads = reads
            self.due = due
        }

        /// Returns the values that were due, and that no node shows although all have answered.
        package func lostValues(in history: History, _ meaning: CheckerNeeds.Writes) -> [String] {
            let answered = reads.filter(\.hasAnswer)
            // The reads of a register go into its history instead, where a lost write is a stale read.
            guard meaning != .replace, answered.count == reads.count || history.habits.contains(.readsAtLeaderOnly)
            else { return [] }
            let owed = history.callsFromTheStart.filter {
                $0.isAcknowledged && $0.ended <= due ?? .zero && $0.value.map(history.excused.contains) == false
            }
            let (readsOfKey, callsOfKey) = (history.index(answered), Dictionary(grouping: history.calls, by: \.key))
            return Dictionary(grouping: owed, by: \.key).flatMap { key, writes -> [String] in
                let (shown, all) = (readsOfKey(key), callsOfKey[key] ?? [])
                return shown.isEmpty
                    ? [] : history.values(of: writes, among: all, shownByFewerThan: 1, of: shown, meaning)
            }
        }
    }

    private let node: String
    private let isWipe: Bool
    fileprivate let period: ClosedRange<Duration>
    fileprivate let prelude: Prelude
    private let after: [Call]
    private let others: Int
    private let areReadsLocal: Bool

    /// - Parameters:
    ///   - after: the reads at the `others`, once the node had no process.
    ///   - areReadsLocal: whether the nodes answer from their own data, and so cannot have asked the removed one.
    package init(
        _ loss: FaultLedger.Loss,
        until end: Duration,
        _ prelude: Prelude,
        after: [Call],
        at others: Int,
        areReadsLocal: Bool
    ) {
        node = loss.node.text
        isWipe = loss.isWipe
        period = loss.began...end
        self.prelude = prelude
        self.after = after
        self.others = others
        self.areReadsLocal = areReadsLocal
    }

    /// Returns the values of the writes that may have been lost with the node.
    fileprivate func excuses(in history: History, _ meaning: CheckerNeeds.Writes) -> Set<String> {
        let before = history.index(areReadsLocal ? prelude.reads.filter { $0.node != node } : [])
        let after = history.index(after)
        let majority = min(others, (others + 1) / 2 + 1)
        let unseen = Dictionary(grouping: history.callsFromTheStart, by: \.key).flatMap { key, calls in
            func values(shownByFewerThan copies: Int, of reads: (String) -> [History.Shown]) -> Set<String> {
                let shown = reads(key)
                let needed = history.habits.contains(.readsAtLeaderOnly) ? min(copies, shown.count) : copies
                // A count may include increments that were made during the reads.
                let end = (meaning == .count ? shown.map(\.read.ended) : []).reduce(period.upperBound, max)
                let begun = calls.filter { $0.began <= end }
                return Set(
                    history.values(of: begun, among: calls, shownByFewerThan: max(1, needed), of: shown, meaning)
                )
            }
            return values(shownByFewerThan: others, of: before)
                .intersection(values(shownByFewerThan: isWipe ? majority : 1, of: after))
        }
        return Set(unseen).subtracting(prelude.lostValues(in: history, meaning))
    }
}

extension History {
    /// Notes which writes the checkers must not insist on. Call this for each removal in turn, once all calls are known.
    package mutating func allow(for removal: Removal, _ meaning: CheckerNeeds.Writes) {
        let values = removal.excuses(in: self, meaning)
        if values.isEmpty { return }
        excused.formUnion(values)
        removals = (removals ?? removal.period).lowerBound...removal.period.upperBound
        if meaning == .replace { calls += removal.prelude.reads.filter(\.isAcknowledged) }
    }

    /// The calls, behind a write of the initial value.
    fileprivate var callsFromTheStart: [Call] {
        let first = initial.map {
            Call(.write($0), key: ClientRequest.key(1), node: "", time: .zero ... .zero, NodeAnswer(.acknowledged, ""))
        }
        return [first].compactMap(\.self) + calls.flatMap(\.asPlainCalls)
    }

    fileprivate typealias Shown = (read: Call, values: Set<String>)

    /// Returns a look-up of the answered reads that show a key. A burst can have thousands of keys.
    fileprivate func index(_ reads: [Call]) -> (_ key: String) -> [Shown] {
        let all: [Shown] = reads.filter(\.hasAnswer).map { ($0, Set($0.answer.values)) }
        let byKey = Dictionary(grouping: all, by: \.read.key)
        return { habits.contains(.readsAllKeys) ? all : byKey[$0] ?? [] }
    }

    /// Returns the values of the writes that too few reads show. All calls and reads are of one key.
    ///
    /// - Parameter all: the calls that may have replaced those values.
    fileprivate func values(
        of calls: [Call],
        among all: [Call],
        shownByFewerThan copies: Int,
        of reads: [Shown],
        _ meaning: CheckerNeeds.Writes
    ) -> [String] {
        let writes = calls.filter(\.mayHaveWritten)
        guard let key = writes.first?.key else { return [] }
        // The write of the initial value precedes the story, and replaces nothing.
        let tests = reads.map { accounting(by: $0.values, forKey: key, among: all.filter { !$0.node.isEmpty }) }
        func isShown(_ write: Call) -> Bool { tests.count { $0(write.value ?? "", write.began) } >= copies }
        switch meaning {
        case .identify: return []
        case .add: return writes.filter { !isShown($0) }.compactMap(\.value)
        case .replace:
            // The shown value is certainly the latest if no client has written or read another since its write began.
            let isSafe = writes.filter(isShown).contains { last in
                calls.allSatisfy { !$0.isAcknowledged || $0.ended < last.began || ($0.value ?? $0.found) == last.value }
            }
            let latestStart = writes.filter(\.isAcknowledged).map(\.began).max() ?? .zero
            return isSafe ? [] : writes.filter { !$0.isAcknowledged || $0.ended >= latestStart }.compactMap(\.value)
        case .count:
            let counts = reads.map { $0.read.found.flatMap(Int.init) ?? 0 }.sorted(by: >)
            return writes.filter(\.isAcknowledged).dropFirst(max(0, counts.dropFirst(copies - 1).first ?? 0))
                .compactMap(\.value)
        }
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

extension Verdict {
    /// Returns the verdict on a life that has lost most of its acknowledged writes with an excuse; nil for other lives.
    static func mostlyExcused(lost: Int, of all: Int) -> Verdict? {
        guard 2 * lost > all else { return nil }
        return .unknown("most acknowledged writes are gone, but a removed or wiped node may have held them alone")
    }
}
