import Basics
import Bench
import ClusterConfig
import CommandKit
import ControlAPI
import HuntModel
import HuntStories
import JSON
import Posix
import Workload

/// Writes one value after the other, and reads the nodes to see each arrive.
final class PolledBench {
    /// A `v` and one of ``SendValue/numbers``.
    static let minValueBytes = 8
    /// How many values may be on their way. If each has its key, each needs reads of its own.
    private static let maxOpenKeys = 8
    private static let maxOpenValues = 64
    /// The writing ends early after so many writes, or pairs of a value and a node, because each takes memory.
    private static let maxWrites = 10_000
    private static let maxPairs = 1_000_000
    /// How many values are looked up at the end, and how many at a time.
    private static let maxLookups = 500
    private static let lookupsAtOnce = 16
    private static let tick: Duration = .milliseconds(10)

    private let cluster: LiveCluster
    private let options: BenchOptions
    private let invocation: Invocation
    private let conditions: BenchConditions
    private let poller: ValuePoller
    private let churn: Churn
    private let sources: [Int]
    private let valueBytes: Int
    private let firstNumber = Int.random(in: SendValue.numbers)
    private var failedWrites: [Call] = []
    private var plan: HuntPlan { cluster.plan }
    private var ledger: ValueLedger { poller.ledger }
    private var writeCount: Int { ledger.values.count + failedWrites.count }
    private var writeLimit: Int { min(Self.maxWrites, Self.maxPairs / conditions.before.nodes.count) }
    private var rate: Int? { options.isUnlimited ? nil : options.rate ?? 1 }

    init(_ cluster: LiveCluster, _ options: BenchOptions, _ invocation: Invocation) throws(Failure) {
        let plan = cluster.plan
        try plan.requireReads(toTell: "how values spread")
        self.cluster = cluster
        self.options = options
        self.invocation = invocation
        valueBytes = try Self.valueBytes(for: plan, options, of: invocation.verb)
        conditions = try BenchConditions(cluster.control)
        try reporting(cluster.client.follow(members: conditions.before.nodes.map(\.number)))
        sources = try conditions.before.writers(options.sources)
        let minPause = options.minPause ?? ValuePoller.usualPause
        poller = ValuePoller(cluster, timeout: cluster.waits.settle, minPause: minPause)
        churn = Churn(of: conditions.before.readyNumbers, options, poller)
    }

    static func valueBytes(for plan: HuntPlan, _ options: BenchOptions, of verb: Verb) throws(Failure) -> Int {
        let envelope = plan.dialect.valueTraits.envelopeBytes
        let size = try options.size(atLeast: minValueBytes + envelope, of: verb)
        if size != nil, plan.traits.hasExactReads || !plan.keep.needs.writes.storesValues {
            throw .usage("--size does not apply to these nodes, whose values are numbers", of: verb)
        }
        return size ?? (envelope > 0 ? BenchOptions.transactionBytes : minValueBytes)
    }

    func run() throws(Failure) -> SpreadResult {
        var line = LiveLine(invocation.console)
        defer { line.clear() }
        let start = cluster.now
        let end = start + .seconds(options.seconds)
        var due = start
        churn.run(during: start..<end)
        while cluster.now < end || !ledger.open.isEmpty || churn.underWay > 0 {
            if let deadline = invocation.deadline, MonotonicClock.now() >= deadline {
                throw Failure(.timedOut, "timed out before the bench had ended")
            }
            if due <= cluster.now, cluster.now < end, hasRoom {
                // Even intervals would meet a program's timers at the same phase each time. A late write causes no burst.
                let interval = rate.map { Duration.seconds(.random(in: 0.5...1.5) / Double($0)) } ?? .zero
                due = max(due, cluster.now - Self.tick) + interval
                try write()
            }
            try poller.poll(for: Self.tick)
            let seconds = min(options.seconds, Int((cluster.now - start).seconds))
            line.draw(
                "\(seconds) of \(options.seconds) s: \(ledger.values.count) written, \(ledger.open.count) on their way"
            )
        }
        try requireFigures()
        var result = figures()
        try conditions.describe(in: &result, bytesOfRemoved: options.churn == nil ? nil : churn.bytesOfRemoved)
        if options.churn != nil { try describeChurn(in: &result) }
        return result
    }

    // MARK: Writing

    /// Whether the next value may be written. One that might replace the previous has to wait for it.
    private var hasRoom: Bool {
        let limit = ledger.keepsValues != true ? 1 : plan.traits.readsKeys ? Self.maxOpenKeys : Self.maxOpenValues
        return ledger.open.count < limit
            && writeCount < writeLimit
    }

    private func write() throws(Failure) {
        var turn = writeCount % sources.count
        // The first two values go to the same node, whose reads then show whether it keeps both.
        if ledger.keepsValues == nil, ledger.values.count == 1 {
            turn = sources.firstIndex(of: ledger.values[0].origin) ?? turn
        }
        let order = (sources[turn...] + sources[..<turn]).filter { churn.members[$0] != nil }
        if order.isEmpty { return }
        let number = firstNumber + writeCount
        // Random digits fill the value, because a program may compress its messages.
        let padding = (Self.minValueBytes + plan.dialect.valueTraits.envelopeBytes..<valueBytes).map { _ in
            String(Int.random(in: 0...9))
        }
        let key = ClientRequest.key(plan.traits.writesKeys && plan.keep.needs.writes.storesValues ? number : 1)
        let (call, value) = try poller.write(
            "v\(number)" + padding.joined(),
            key: key,
            trying: order,
            until: invocation.deadline
        )
        guard let value else {
            failedWrites.append(call)
            let isHopeless = ledger.values.isEmpty && call.outcome == .refused && call.answer.blamesRequest
            if isHopeless { throw poller.failure(ofWrite: call) }
            return
        }
        poller.follow(value, at: churn.members.filter { $0.value <= call.began }.map(\.key))
    }

    // MARK: The result

    private func requireFigures() throws(Failure) {
        if ledger.values.isEmpty, let call = failedWrites.last { throw poller.failure(ofWrite: call) }
        guard ledger.values.allSatisfy(\.arrivals.isEmpty), let read = ledger.values.first?.misses.first else { return }
        throw Failure(
            .configuration,
            "nothing to measure: no read has shown a value that was written\n\(cluster.evidence(read))",
            advice: cluster.advice(on: read)
        )
    }

    private func figures() -> SpreadResult {
        let values = ledger.values
        let nodes = conditions.before.readyNumbers.map(NodeName.name)
        let misses = values.flatMap(\.misses)
        let resolutions = ledger.resolutions
        var result = SpreadResult(
            curve: SpreadCurve(
                values.map { ($0.arrivals.map(\.time.upperBound.seconds), $0.arrivals.count + $0.misses.count) }
            ),
            nodes: nodes.count,
            values: values.count,
            valueBytes: valueBytes,
            pairs: (resolutions.count + misses.count, misses.count),
            timeout: ledger.timeout,
            deliveries: values.map { value in value.arrivals.count { $0.node != value.origin } }.reduce(0, +)
        )
        result.resolution = LatencyQuantiles(resolutions)
        let origins = Set(values.map(\.origin)).sorted().map(NodeName.name)
        let from = origins.count == 1 ? origins[0] : "\(origins.count) nodes in turn"
        result.head = [
            "\(ReadableText.count(values.count, "value")) in \(options.seconds) s, \(valueBytes) bytes each, "
                + "from \(from), to \(ReadableText.count(nodes.count, "node"))"
        ]
        let lost = values.count { !$0.misses.isEmpty }
        result.document = [
            "nodes": .strings(nodes), "from": .strings(origins), "seconds": .integer(options.seconds),
            "size": .integer(valueBytes), "sent": .integer(writeCount), "lost": .integer(lost),
        ]
        explain(&result, misses: misses)
        if lost > 0, options.churn ?? 0 == 0 {
            let lacking = ReadableText.few(nodes.filter(Set(misses.map(\.node)).contains))
            result.failure = Failure(
                .failed,
                "\(ReadableText.count(lost, "value")) did not show on \(lacking) within \(ledger.timeout.brief)",
                advice: "If the nodes need longer, raise `settle` in hunt.yaml"
            )
        }
        return result
    }

    private func explain(_ result: inout SpreadResult, misses: [Call]) {
        if plan.dialect.valueTraits.envelopeBytes == 0 {
            result.notes.append("If a read asks other nodes, as in a DHT, the times and bytes include that.")
        }
        if writeCount == writeLimit {
            result.notes.append("The writing ended at the limit of \(writeLimit) values.")
        } else if let rate, (writeCount + 2) * 10 < rate * options.seconds * 9 {
            result.notes.append(
                "Fewer values were written than \(rate) a second, because writes had to wait for earlier values."
            )
        }
        if let half = result.curve.seconds(toPercent: 50), let blur = result.resolution?.quantile(0.5),
            blur.seconds > half / 2
        {
            result.warnings.append(
                "The reads were too slow to follow the values, so the times are only upper bounds."
            )
        }
        if let call = failedWrites.first {
            result.warnings.append(
                "Not acknowledged, and left out: \(failedWrites.count) of \(writeCount) writes (\(call.node): \(call.answer.text))."
            )
        }
        let unread = misses.filter { !$0.isAcknowledged }
        if let read = unread.first {
            result.warnings.append(
                "For \(unread.count) of those that never arrived, the read failed, so the node may have the value (\(read.node): \(read.answer.text))."
            )
        }
    }

    private func describeChurn(in result: inout SpreadResult) throws(Failure) {
        result.churn = (churn.replaced, Double(churn.replaced * 60) / Double(result.nodes * options.seconds))
        if churn.replaced > 0 {
            result.notes += [
                "The churn spared \(ReadableText.few(churn.spared.map(NodeName.name))). Newcomers took the addresses of those that left.",
                "Each value is expected only on the nodes that were ready when it was written.",
            ]
        }
        if ledger.departures > 0 {
            let cases = ReadableText.count(ledger.departures, "case")
            result.notes.append(
                "The figures leave out \(cases) in which a node was removed while it still lacked a value."
            )
        }
        let due = churn.due(after: .seconds(options.seconds) - .milliseconds(100))
        if let failure = churn.failure {
            // Further lines advise on a cluster that is about to be deleted.
            let reason = failure.message.prefix { $0 != "\n" }
            result.warnings.append("The churn ended early: \(reason).")
            result.failure = Failure(
                .failed,
                "a node could not be replaced",
                advice: "Try it by hand, with: supervisor remove NODE && supervisor add"
            )
        } else if churn.replaced < due {
            result.warnings.append(
                "Nodes left and joined too slowly for this churn: \(churn.replaced) of \(due) were replaced."
            )
        }
        guard ledger.keepsValues == true else {
            return result.notes.append(
                "No values were looked up at the end, because a write may replace the previous one."
            )
        }
        try lookUpValues(for: &result)
    }

    /// Reads each value once at a random node, newcomers included, as a client would that comes now.
    private func lookUpValues(for result: inout SpreadResult) throws(Failure) {
        var rest = ledger.values.shuffled().prefix(Self.maxLookups)
        let total = rest.count
        if total == 0 { return }
        var answers: [(isFound: Bool, read: Call)] = []
        try cluster.loop.wait { (done: @escaping (()) -> Void) in
            func next() {
                if answers.count == total { done(()) }
                guard let value = rest.popFirst() else { return }
                cluster.client.call(.read, key: value.key, trying: churn.members.keys.shuffled(), since: cluster.origin)
                {
                    answers.append((value.isShown(by: $0), $0))
                    next()
                }
            }
            for _ in 0..<Self.lookupsAtOnce { next() }
        }
        result.lookups = (total, answers.count(where: \.isFound))
        let failed = answers.map(\.read).filter { !$0.isAcknowledged }
        guard let read = failed.first else { return }
        result.warnings.append("Of the reads at the end, \(failed.count) failed (\(read.node): \(read.answer.text)).")
    }
}
