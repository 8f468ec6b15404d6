import Basics

/// Checks that every node counts all acknowledged increments, and no more than clients may have made.
struct CounterChecker: Checker {
    let name = "counter"
    let promise = "every node counts each acknowledged increment, and none twice"
    let needs = CheckerNeeds(writes: .count)

    func verdict(on observation: Observation) -> Verdict {
        let (history, reads) = (observation.history, FinalReads(observation.history))
        if let obstacle = reads.obstacle { return obstacle }
        for read in reads.holders.flatMap(\.reads) {
            guard let count = Int128(read.found ?? "0") else {
                return .unknown("\(read.node) answers a read with \(read.found ?? ""), which is not one whole number")
            }
            let writes = history.calls.filter { $0.mayHaveWritten && $0.key == read.key }
            let range = sums(of: writes, read.key, history)
            if range.contains(count) { continue }
            let reason =
                count < range.lowerBound
                ? "the acknowledged increments come to \(range.lowerBound)"
                : "all increments come to at most \(range.upperBound)"
            let isFirstIncluded = history.initial != nil && read.key == ClientRequest.key(1)
            let text =
                "\(read.node) counts \(count), although \(reason)"
                + (isFirstIncluded ? ", with the one before the story" : "")
            return .broken(Breach(of: name, .convergence, text, witnesses: writes + [read]))
        }
        return .kept
    }

    /// Returns the smallest and the largest sum. A write adds its value if that is a number, and otherwise 1.
    private func sums(of writes: [Call], _ key: String, _ history: History) -> ClosedRange<Int128> {
        var (least, most): (Int128, Int128) = (0, 0)
        if key == ClientRequest.key(1) {
            (least, most) = (history.initial == nil ? 0 : 1, Int128(history.earlier.count))
        }
        for write in writes {
            let amount = Int128(write.value.flatMap { Int($0) } ?? 1)
            least += write.isAcknowledged ? amount : min(amount, 0)
            most += write.isAcknowledged ? amount : max(amount, 0)
        }
        return least...max(least, most)
    }
}
