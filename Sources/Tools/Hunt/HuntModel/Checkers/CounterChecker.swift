import Basics

/// Checks that every node counts all acknowledged increments, and no more than clients may have made.
struct CounterChecker: Checker {
    let name = "counter"
    let promise = "every node counts each acknowledged increment, and none twice"
    let needs = CheckerNeeds(writes: .count)

    func verdict(on observation: Observation) -> Verdict {
        let (history, reads) = (observation.history, FinalReads(observation.history))
        if let obstacle = reads.obstacle { return obstacle }
        let amounts = history.calls.compactMap(\.value) + history.earlier
        if let amount = amounts.first(where: { Int($0) == nil && Double($0) != nil }) {
            return .unknown("\(amount) is not a whole number")
        }
        for read in reads.holders.flatMap(\.reads) {
            guard let count = Int128(read.found ?? "0") else {
                return .unknown(
                    "an answer of \(read.node) is not one whole number (found: \(ReadableText.few(read.answer.values)))"
                )
            }
            let writes = history.calls.filter { $0.mayHaveWritten && $0.key == read.key }
            let earlier = read.key == ClientRequest.key(1) ? history.earlier : []
            let range = sums(
                of: writes.map { ($0.value ?? "", $0.isAcknowledged) } + earlier.map { ($0, $0 == history.initial) }
            )
            if range.contains(count) { continue }
            let reason =
                count < range.lowerBound
                ? "the acknowledged increments come to \(range.lowerBound)"
                : "all increments come to at most \(range.upperBound)"
            let text = "\(read.node) counts \(count), although \(reason)"
            let start = earlier.isEmpty ? "" : ", with what was there before"
            return .broken(Breach(of: name, .convergence, text + start, witnesses: writes + [read]))
        }
        return reads.withoutBreach
    }

    /// Returns the smallest and the largest sum. A write adds its value if that is a number, and otherwise 1.
    private func sums(of writes: [(value: String, isCertain: Bool)]) -> ClosedRange<Int128> {
        writes.reduce(0...0) { range, write in
            let amount = Int128(Int(write.value) ?? 1)
            let (least, most) = write.isCertain ? (amount, amount) : (min(amount, 0), max(amount, 0))
            return range.lowerBound + least...range.upperBound + most
        }
    }
}
