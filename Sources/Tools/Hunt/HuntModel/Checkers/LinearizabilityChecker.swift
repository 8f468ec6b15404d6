/// Checks that the history is linearizable: that each key behaves like one variable, at which every request takes effect
/// at one moment between its start and its answer.
///
/// In general that takes a search through all orders. Here no value is written twice, so each read names its write, and a
/// write and its reads must follow each other with nothing in between. An order exists unless a read precedes its write,
/// or two such groups each have to come before the other (Gibbons and Korach, "Testing Shared Memories", 1997).
struct LinearizabilityChecker: Checker {
    let name = "register"
    let promise = "every read returns the latest write"
    let needs = CheckerNeeds(replacingWrites: true, readsDuringFaults: true)

    /// A write and the reads that have returned its value.
    private struct Group {
        /// Nil for what the key held before the story.
        let write: History.Call?
        let reads: [History.Call]

        /// By then the value was there. A write without an answer may take effect at any time.
        var firstEnd: Duration? {
            guard let write else { return .seconds(-1) }
            return (reads + (write.outcome == .acknowledged ? [write] : [])).map(\.time.upperBound).min()
        }

        var last: History.Call? { (reads + [write].compactMap(\.self)).max { $0.time.lowerBound < $1.time.lowerBound } }

        func mustPrecede(_ other: Group) -> Bool {
            guard let firstEnd, let last = other.last else { return false }
            return firstEnd < last.time.lowerBound
        }
    }

    func showsFirstWrite(_ value: String, _ answer: NodeAnswer, leader: NodeAnswer) -> Bool {
        // Followers may refuse reads.
        leader.values == [value] && (answer.outcome == .refused || answer.values == [value])
    }

    func breach(in observation: Observation) -> Breach? {
        let reads = observation.finalReads
        var history = observation.history
        history.calls += reads.calls.joined()
        let byKey = Dictionary(grouping: reads.calls.joined(), by: \.request.key).values
        let isServed = byKey.allSatisfy { $0.contains(where: \.answer.isAcknowledged) }
        // Where only the leader serves reads, one answer for each key is enough.
        return violation(in: history) ?? (isServed && !observation.areAllReadable ? nil : reads.silence)
    }

    private func violation(in history: History) -> Breach? {
        let empty = history.calls.first {
            $0.request.value == nil && $0.request.key == ClientRequest.key(1) && $0.outcome == .acknowledged
                && $0.found == nil
        }
        if let empty, let value = history.initial {
            return wrong(empty, [], "although \(value) was there at the beginning", witnesses: [empty])
        }
        // Lives begin once the latest of their earlier writes has arrived. If there were several, another may still come.
        let calls = history.calls.filter { history.earlier.count < 2 || $0.found.map(history.earlier.contains) != true }
        let keys = Dictionary(grouping: calls, by: \.request.key).sorted { $0.key < $1.key }
        return keys.lazy.compactMap { violation(ofOneKey: $0.value, earlier: history.earlier) }.first
    }

    private func violation(ofOneKey calls: [History.Call], earlier: Set<String>) -> Breach? {
        let writes = calls.filter { $0.request.value != nil && $0.outcome != .refused }
        let reads = calls.filter { $0.request.value == nil && $0.outcome == .acknowledged }
        let isInitial = { (read: History.Call) in read.found.map(earlier.contains) ?? true }
        for read in reads where !isInitial(read) {
            let wasWritten = writes.contains {
                $0.request.value == read.found && $0.time.lowerBound <= read.time.upperBound
            }
            if !wasWritten { return wrong(read, earlier, "which no node had accepted", witnesses: []) }
        }
        let groups =
            [Group(write: nil, reads: reads.filter(isInitial))]
            + writes.map { write in Group(write: write, reads: reads.filter { $0.found == write.request.value }) }
        for old in groups {
            for new in groups where new.write != old.write && old.mustPrecede(new) && new.mustPrecede(old) {
                guard let stale = old.last, stale != old.write, let value = new.write?.request.value else { continue }
                return wrong(
                    stale,
                    earlier,
                    "although \(value) had replaced it",
                    witnesses: [old.write, new.write, stale]
                )
            }
        }
        return nil
    }

    private func wrong(_ read: History.Call, _ earlier: Set<String>, _ reason: String, witnesses: [History.Call?])
        -> Breach
    {
        let text = "\(nodeName(read.node)) answers a read with \(read.finding(earlier: earlier)), \(reason)"
        return Breach(of: name, .safety, text, witnesses: witnesses.compactMap { $0?.request })
    }
}
