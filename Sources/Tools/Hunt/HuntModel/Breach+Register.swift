/// Checks that each key behaves like one variable: that the history is linearizable.
///
/// In general that takes a search through all orders. Here no value is written twice, so each read names its write, and a
/// write and its reads must follow each other with nothing in between. An order exists unless a read precedes its write,
/// or two such groups each have to come before the other (Gibbons and Korach, "Testing Shared Memories", 1997).
extension Breach {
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

    package static func ofRegister(in history: History) -> Breach? {
        let empty = history.calls.first {
            $0.request.value == nil && $0.request.key == ClientRequest.key(1) && $0.outcome == .acknowledged
                && $0.found == nil
        }
        if let empty, let value = history.initial {
            return Breach(
                .register,
                "\(answer(of: empty, [])), although \(value) was there at the beginning",
                witnesses: [empty.request]
            )
        }
        // Lives begin once the latest of their earlier writes has arrived. If there were several, another may still come.
        let calls = history.calls.filter { history.earlier.count < 2 || $0.found.map(history.earlier.contains) != true }
        let keys = Dictionary(grouping: calls, by: \.request.key).sorted { $0.key < $1.key }
        return keys.lazy.compactMap { ofRegister($0.value, earlier: history.earlier) }.first
    }

    private static func ofRegister(_ calls: [History.Call], earlier: Set<String>) -> Breach? {
        let writes = calls.filter { $0.request.value != nil && $0.outcome != .refused }
        let reads = calls.filter { $0.request.value == nil && $0.outcome == .acknowledged }
        let isInitial = { (read: History.Call) in read.found.map(earlier.contains) ?? true }
        for read in reads where !isInitial(read) {
            if writes.contains(where: { $0.request.value == read.found && $0.time.lowerBound <= read.time.upperBound })
            {
                continue
            }
            return Breach(.register, "\(answer(of: read, earlier)), which no node had accepted")
        }
        let groups =
            [Group(write: nil, reads: reads.filter(isInitial))]
            + writes.map { write in Group(write: write, reads: reads.filter { $0.found == write.request.value }) }
        for old in groups {
            for new in groups where new.write != old.write && old.mustPrecede(new) && new.mustPrecede(old) {
                guard let stale = old.last, stale != old.write, let value = new.write?.request.value else { continue }
                let witnesses = [old.write, new.write, stale].compactMap { $0?.request }
                return Breach(
                    .register,
                    "\(answer(of: stale, earlier)), although \(value) had replaced it",
                    witnesses: witnesses
                )
            }
        }
        return nil
    }

    private static func answer(of read: History.Call, _ earlier: Set<String>) -> String {
        "\(name(read.node)) answers a read with \(read.finding(earlier: earlier))"
    }
}

extension History.Call {
    func finding(earlier: Set<String>) -> String {
        found.map { earlier.contains($0) ? "the initial value" : $0 } ?? "an empty value"
    }
}
