import Basics
import ControlAPI
import HuntStories

/// Checks that every node counts all acknowledged increments, and no more than clients may have made.
struct CounterChecker: Checker {
    let name = "counter"
    let promise = "every node counts each acknowledged increment, and none twice"
    var needs = CheckerNeeds(writes: .count)

    func verdict(on observation: Observation) -> Verdict {
        let (history, reads) = (observation.history, FinalReads(observation.history))
        if let obstacle = reads.obstacle { return obstacle }
        let amounts = history.calls.compactMap(\.value) + history.earlier
        if let amount = amounts.first(where: { Int($0) == nil && Double($0) != nil }) {
            return .unknown("\(amount) is not a whole number")
        }
        var tallies: [String: (lost: Int, all: Int)] = [:]
        for read in reads.holders.flatMap(\.reads) {
            guard let count = Int128(read.found ?? "0") else {
                return .unknown(
                    "an answer of \(node: read.node) is not one whole number (found: \(ReadableText.few(read.answer.values)))"
                )
            }
            let writes = history.calls.filter { $0.mayHaveWritten && $0.key == read.key }
            let earlier = read.key == ClientRequest.key(1) ? history.earlier : []
            let amounts =
                writes.map { ($0.value ?? "", $0.isAcknowledged) } + earlier.map { ($0, $0 == history.initial) }
            let owed = amounts.map { value, isCertain in (value, isCertain && !history.excused.contains(value)) }
            let all = amounts.count(where: \.1)
            let excused = all - owed.count(where: \.1)
            tallies[read.key] = (min(excused, max(0, all - max(0, Int(clamping: count)))), all)
            guard let reason = Sums(of: owed).reason(against: count) else { continue }
            let text: Sentence = "\(node: read.node) reports a count of \(count), although \(reason)"
            let start =
                earlier.isEmpty
                ? ""
                : ". The sum includes \(ReadableText.count(earlier.count, "increment")) that the hunt sent "
                    + "before step 1"
            let spared =
                history.excused.isEmpty ? "" : ". Changes that only a removed node may have had are not counted"
            return .broken(Breach(of: name, .convergence, text + Sentence(start + spared), witnesses: writes + [read]))
        }
        let (lost, all) = tallies.values.reduce((0, 0)) { ($0.0 + $1.lost, $0.1 + $1.all) }
        return .mostlyExcused(lost: lost, of: all) ?? reads.withoutBreach
    }
}

/// The numbers that a counter can hold: the sum of the certain additions, and of any of the others.
private struct Sums {
    /// Beyond so many sums, every number between the smallest and the largest counts as one.
    private static let maxSums = 2_000

    private var certain: Int128 = 0
    private var doubtful: [Int128] = []

    /// A write adds its value if that is a number, and otherwise 1.
    init(of writes: [(value: String, isCertain: Bool)]) {
        for write in writes {
            let amount = Int128(Int(write.value) ?? 1)
            if write.isCertain { certain += amount } else { doubtful.append(amount) }
        }
    }

    /// Returns why a counter cannot hold a number; nil if it can.
    func reason(against count: Int128) -> String? {
        let (least, most) = doubtful.reduce((certain, certain)) { ($0.0 + min($1, 0), $0.1 + max($1, 0)) }
        let acknowledged = "the acknowledged increments add up to \(certain)"
        if count < least {
            return least == certain ? acknowledged : "the sum of all changes cannot be lower than \(least)"
        }
        if count > most { return "the sum of all changes cannot be higher than \(most)" }
        var sums: Set<Int128> = [certain]
        for amount in doubtful where sums.count <= Self.maxSums && !sums.contains(count) {
            sums.formUnion(sums.map { $0 + amount })
        }
        return sums.count > Self.maxSums || sums.contains(count)
            ? nil : "\(acknowledged), and no combination of the unanswered increments makes up the difference"
    }
}
