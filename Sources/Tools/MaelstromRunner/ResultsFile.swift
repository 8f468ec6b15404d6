import Basics
import ClusterConfig
import HuntModel

/// The result of a test as Maelstrom's `results.edn`.
///
/// Scripts read that file with `grep -A 8` and even by line number, so the order of the keys and the line breaks matter.
struct ResultsFile {
    private let result: TestResult
    private let setup: TestSetup
    private let tallies: [String: TestRecord.Tally]

    init(_ result: TestResult, _ setup: TestSetup) {
        (self.result, self.setup) = (result, setup)
        tallies = result.record.talliesWithFinalReads
    }

    var text: String {
        // The entries for Maelstrom's pictures are always valid. They keep the later lines in place.
        let picture = EDN.map([valid(true)])
        let entries: [EDN.Entry] = [
            (":perf", .map([(":latency-graph", picture), (":rate-graph", picture), valid(true)])),
            (":timeline", picture), (":exceptions", .map([valid(result.mishap == nil)])), (":stats", stats),
            (":availability", availability), (":net", net), (":workload", workload), valid(result.isValid),
        ]
        return EDN.map(entries).text(at: 0) + "\n"
    }

    private func valid(_ isValid: Bool?) -> EDN.Entry { (":valid?", .atom(isValid.map { "\($0)" } ?? ":unknown")) }

    private var stats: EDN {
        let types = tallies.sorted(on: \.key).map { (":\($0.key)", EDN.map(counts(of: [$0.value]))) }
        return .map(counts(of: Array(tallies.values)) + [(":by-f", .map(types))])
    }

    private func counts(of tallies: [TestRecord.Tally]) -> [EDN.Entry] {
        let (all, good, open) = (tallies.sum(\.requests), tallies.sum(\.successes), tallies.sum(\.indefinite))
        return [
            valid(tallies.allSatisfy { $0.useful > 0 }), (":count", .number(all)), (":ok-count", .number(good)),
            (":fail-count", .number(all - good - open)), (":info-count", .number(open)),
        ]
    }

    private var availability: EDN {
        let (good, all) = (result.record.successCount, result.record.requestCount)
        return .map([valid(Double(good) >= setup.availability * Double(all)), (":ok-fraction", .ratio(good, all))])
    }

    private var net: EDN {
        // A test that ends early has not fetched the count of messages.
        guard result.mishap == nil else { return .map([valid(nil)]) }
        let greetings = setup.cluster.nodes * (setup.plan.workload == .broadcast ? 2 : 1)
        let (clients, servers) = (tallies.values.sum(\.messages) + 2 * greetings, result.ending.messages)
        func counts(_ sent: Int) -> [EDN.Entry] {
            [(":send-count", .number(sent)), (":recv-count", .number(sent)), (":msg-count", .number(sent))]
        }
        func countsWithRatio(_ sent: Int) -> EDN {
            var entries = counts(sent)
            // The wire does not count the messages that faults drop.
            if !result.history.faults.isEmpty { entries[1].value = .atom("nil") }
            return .map(entries + [(":msgs-per-op", .ratio(sent, tallies.values.sum(\.requests)))])
        }
        return .map([
            (":all", countsWithRatio(clients + servers)), (":clients", .map(counts(clients))),
            (":servers", countsWithRatio(servers)), valid(true),
        ])
    }

    private var workload: EDN {
        guard result.mishap == nil else { return .map([valid(nil)]) }
        let verdict = valid(result.breach?.promise == TestRecord.availability ? nil : result.isValid)
        return .map([verdict] + (result.record.latencies.map { entriesOfSet($0.byValue) } ?? []))
    }

    private func entriesOfSet(_ latencies: [Duration?]) -> [EDN.Entry] {
        let reads = result.history.after.filter(\.isAcknowledged).map { Set($0.answer.values) }
        let written = result.history.calls.filter(\.isAcknowledged).compactMap(\.operation.value)
        let lost = Set(written.filter { value in reads.contains { !$0.contains(value) } }.compactMap { Int($0) })
        let others = latencies.indices.filter { !lost.contains($0) }
        let stable = others.compactMap { latencies[$0] }.sorted()
        let stale = others.filter { latencies[$0] ?? .zero >= .milliseconds(1) }
        let unread = others.filter { latencies[$0] == nil }
        let quantiles = [0, 0.5, 0.95, 0.99, 1].compactMap { (share: Double) -> EDN.Entry? in
            let key = Int(exactly: share).map { "\($0)" } ?? "\(share)"
            return stable.quantile(share).map { (key, .number(Int(($0.seconds * 1_000).rounded()))) }
        }
        return [
            (":lost-count", .number(lost.count)), (":lost", .list(lost.sorted())),
            (":stable-count", .number(stable.count)), (":stale-count", .number(stale.count)), (":stale", .list(stale)),
            (":never-read-count", .number(unread.count)), (":stable-latencies", .map(quantiles)),
            (":attempt-count", .number(latencies.count)), (":never-read", .list(unread)),
        ]
    }
}

/// A value in Clojure's notation.
private enum EDN {
    typealias Entry = (key: String, value: EDN)

    /// In Maelstrom's files, a map that would end beyond this column has one entry a line.
    private static let maxColumn = 70

    case atom(String)
    case map([Entry])

    static func number(_ value: Int) -> EDN { .atom("\(value)") }
    static func ratio(_ part: Int, _ whole: Int) -> EDN { .atom(whole == 0 ? "nil" : "\(Float(part) / Float(whole))") }
    static func list(_ values: [Int]) -> EDN { .atom("(\(values.map { "\($0)" }.joined(separator: " ")))") }

    func text(at column: Int) -> String {
        switch self {
        case .atom(let text): return text
        case .map(let entries):
            let texts = entries.map { "\($0.key) \($0.value.text(at: column + $0.key.count + 2))" }
            let line = "{\(texts.joined(separator: ", "))}"
            if column + line.count <= Self.maxColumn { return line }
            return "{\(texts.joined(separator: ",\n" + String(repeating: " ", count: column + 1)))}"
        }
    }
}

extension Sequence<TestRecord.Tally> {
    fileprivate func sum(_ count: (Element) -> Int) -> Int { reduce(0) { $0 + count($1) } }
}
