import Basics
import BenchLoad
import CommandKit
import ControlAPI
import HuntModel
import HuntStories
import JSON
import LiveValues
import Posix
import Supervision
import Workload

/// Writes values at a rate, and reads the nodes to see each arrive.
final class PolledBench {
    /// A `v` and one of ``ValuePoller/numbers``.
    static let minValueBytes = 8
    /// How many values may be on their way with `--rate max`. If each has its key, each needs reads of its own.
    private static let maxOpenKeys = 8
    private static let maxOpenValues = 64
    /// How many writes may await their answers at a fixed rate.
    private static let maxWriteRequests = 64
    private static let maxWriteCommands = 8
    /// How long the first value may spread before the second one shows whether values stay.
    private static let headStart: Duration = .milliseconds(500)
    /// Writes that are later than this are left out, so that a delay causes no burst.
    private static let maxLag: Duration = .milliseconds(250)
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
    private let sources: [NodeName]
    private let valueBytes: Int
    private let firstNumber = Int.random(in: ValuePoller.numbers)
    private let keys: BenchKeys
    private let meter: ByteMeter
    /// The writes that have begun.
    private var writeCount = 0
    private var failedWrites: [Call] = []
    private var plan: HuntPlan { cluster.plan }
    private var ledger: ValueLedger { poller.ledger }
    private var writesUnderWay: Int { writeCount - ledger.values.count - failedWrites.count }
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
        try reporting(cluster.client.follow(members: conditions.before.members.map(\.name)))
        sources = try conditions.before.writers(options.sources, by: plan)
        let minPause = options.minPause ?? ValuePoller.usualPause
        poller = ValuePoller(cluster, timeout: cluster.waits.settle, minPause: minPause)
        churn = Churn(of: conditions.before.readyNames, options, poller)
        keys = BenchKeys(ofRun: firstNumber, in: cluster.control.layout)
        meter = ByteMeter(cluster.control, cluster.loop.transport.loop)
    }

    static func valueBytes(for plan: HuntPlan, _ options: BenchOptions, of verb: Verb) throws(Failure) -> Int {
        let envelope = plan.dialect.valueTraits.envelopeBytes
        let size = try options.size(atLeast: minValueBytes + envelope, of: verb)
        if size != nil, plan.traits.hasExactReads && !plan.traits.isDescribed || !plan.keep.needs.writes.storesValues {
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
        while cluster.now < end || !ledger.open.isEmpty || writesUnderWay + churn.underWay > 0 {
            if let deadline = invocation.deadline, MonotonicClock.now() >= deadline {
                throw Failure(.timedOut, "timed out before the bench had ended")
            }
            while due <= cluster.now, cluster.now < end, hasRoom, let nodes = nextWriters {
                // Even intervals would meet a program's timers at the same phase each time.
                let interval = rate.map { Duration.seconds(.random(in: 0.5...1.5) / Double($0)) } ?? .zero
                due = max(due, cluster.now - Self.maxLag) + interval
                try meter.giveUp()
                try write(trying: nodes)
            }
            let isHeldUp = cluster.now >= end || due <= cluster.now
            try poller.poll(for: Self.tick)
            meter.observe(progress: ledger.arrivalCount, isWaiting: isHeldUp && writesUnderWay + churn.underWay == 0)
            if ledger.values.isEmpty, let call = failedWrites.last, call.outcome == .refused, call.answer.blamesRequest
            {
                throw poller.failure(ofWrite: call)
            }
            let seconds = min(options.seconds, Int((cluster.now - start).seconds))
            line.draw(
                "\(seconds) of \(options.seconds) s: \(ledger.values.count) written, \(ledger.open.count) on their way"
            )
        }
        try requireFigures()
        let tally = ledger.tally
        var result = figures(tally)
        try conditions.describe(in: &result, meter, churn: options.churn == nil ? nil : churn)
        if options.churn != nil { try describeChurn(in: &result, tally) }
        return result
    }

    // MARK: Writing

    /// Whether the next value may be written. One that might replace the previous has to wait for it.
    private var hasRoom: Bool {
        guard writeCount < writeLimit else { return false }
        guard ledger.keepsValues == true else { return writesUnderWay == 0 && (ledger.open.isEmpty || mayOvertake) }
        guard rate == nil else {
            return writesUnderWay
                < (plan.dialect.valueTraits.readsByCommand ? Self.maxWriteCommands : Self.maxWriteRequests)
        }
        return writesUnderWay == 0
            && ledger.open.count < (plan.traits.readsKeys ? Self.maxOpenKeys : Self.maxOpenValues)
    }

    /// The first value, while it is the only one and nobody knows whether it will stay.
    private var probe: ValueLedger.Value? {
        ledger.keepsValues == nil && ledger.values.count == 1 ? ledger.values[0] : nil
    }

    /// Whether the second value need not wait any longer for a first one that is slow or lost.
    private var mayOvertake: Bool {
        guard let probe, churn.members[probe.origin] != nil else { return false }
        return probe.awaited[probe.origin] == nil && cluster.now - probe.write.upperBound >= Self.headStart
    }

    /// The nodes to try for the next write; nil if none is a member.
    private var nextWriters: [NodeName]? {
        // The first two values go to the same node, whose reads then show whether it keeps both.
        if let probe, !ledger.open.isEmpty { return [probe.origin] }
        let turn = probe.flatMap { sources.firstIndex(of: $0.origin) } ?? writeCount % sources.count
        let order = (sources[turn...] + sources[..<turn]).filter { churn.members[$0] != nil }
        return order.isEmpty ? nil : Array(order)
    }

    /// Begins a write. The next one need not wait for its answer, so a slow acknowledgement does not lower the rate.
    private func write(trying nodes: [NodeName]) throws(Failure) {
        let number = firstNumber + writeCount
        // Random digits fill the value, because a program may compress its messages.
        let padding = (Self.minValueBytes + plan.dialect.valueTraits.envelopeBytes..<valueBytes).map { _ in
            String(Int.random(in: 0...9))
        }
        let hasOwnKey = plan.traits.writesKeys && plan.keep.needs.writes.storesValues
        let key = hasOwnKey ? try keys.add(number) : ClientRequest.key(1)
        let count = try poller.nextCount(of: key, until: invocation.deadline)
        writeCount += 1
        poller.beginWrite("v\(number)" + padding.joined(), key: key, count: count, trying: nodes) {
            [weak self] written in
            guard let self else { return }
            guard let value = written.value else { return failedWrites.append(written.call) }
            poller.follow(
                value,
                at: cluster.client.readers(among: churn.members.filter { $0.value <= written.call.began }.keys)
            )
        }
    }

    // MARK: The result

    private func requireFigures() throws(Failure) {
        if ledger.values.isEmpty, let call = failedWrites.last { throw poller.failure(ofWrite: call) }
        guard ledger.arrivalCount == 0, let read = ledger.values.first?.misses.first else { return }
        throw Failure(
            .configuration,
            "nothing to measure: no read has shown a value that was written\n\(cluster.evidence(read))",
            advice: Sentence(cluster.advice(on: read))
        )
    }

    private func figures(_ tally: ValueLedger.Tally) -> SpreadResult {
        let values = ledger.values
        let nodes = cluster.readers(in: conditions.before)
        let misses = tally.values.flatMap(\.misses)
        var result = SpreadResult(
            curve: SpreadCurve(tally.values.map { ($0.arrivals.map(\.seconds), $0.arrivals.count + $0.misses.count) }),
            nodes: nodes.count,
            values: values.count,
            valueBytes: valueBytes,
            pairs: (tally.values.flatMap(\.arrivals).count + misses.count, misses.count),
            timeout: ledger.timeout,
            deliveries: values.map { value in value.arrivals.count { $0.node != value.origin } }.reduce(0, +)
        )
        result.resolution = LatencyQuantiles(ledger.resolutions)
        let origins = Set(values.map(\.origin)).sorted()
        let from = origins.count == 1 ? origins[0].text : "\(origins.count) nodes (round-robin)"
        result.head = [
            "\(ReadableText.count(values.count, "value")) in \(options.seconds) s, \(valueBytes) bytes each, "
                + "from \(from), to \(ReadableText.count(nodes.count, "node"))"
        ]
        let lost = tally.values.count { !$0.misses.isEmpty }
        result.document = [
            "nodes": .nodes(nodes), "from": .nodes(origins), "seconds": .integer(options.seconds),
            "size": .integer(valueBytes), "sent": .integer(writeCount), "lost": .integer(lost),
        ]
        explain(&result, misses: misses)
        if lost > 0, !options.replacesNodes {
            let incomplete = Set(misses.map(\.node))
            let lacking = cluster.labels.few(nodes.filter { incomplete.contains($0.text) })
            result.failure = Failure(
                .failed,
                "\(ReadableText.count(lost, "value")) could not be read from \(lacking) "
                    + "within \(ledger.timeout.brief) of being written",
                advice: "If the nodes need longer, raise `settle` in hunt.yaml"
            )
        }
        return result
    }

    private func explain(_ result: inout SpreadResult, misses: [Call]) {
        if plan.dialect.valueTraits.envelopeBytes == 0 {
            result.notes.append(
                "If a node asks other nodes in order to answer a read, as in a DHT, "
                    + "the times and bytes above include those lookups."
            )
        }
        if writeCount == writeLimit {
            result.notes.append("The writing ended at the limit of \(writeLimit) values.")
        } else if let rate, (writeCount + 2) * 10 < rate * options.seconds * 9 {
            let cause =
                ledger.keepsValues == true
                ? "the answers to earlier writes" : "earlier values, which they might replace"
            result.warnings.append(
                "Fewer values were written than \(rate) a second, because writes had to wait for \(cause)."
            )
        }
        if let half = result.curve.seconds(toPercent: 50), let blur = result.resolution?.quantile(0.5),
            blur.seconds > half / 2
        {
            result.warnings.append(
                "The bench could not read the nodes often enough to see exactly when each value arrived, "
                    + "so the real times may be shorter."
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

    private func describeChurn(in result: inout SpreadResult, _ tally: ValueLedger.Tally) throws(Failure) {
        result.churn = (churn.replaced, Double(churn.replaced * 60) / Double(result.nodes * options.seconds))
        if churn.replaced > 0 {
            result.notes += [
                "The churn spared \(ReadableText.few(churn.spared.map(\.text))). Newcomers took the addresses of those that left.",
                "Each value is expected only on the nodes that were ready when it was written.",
            ]
        }
        if tally.missedByRemoved > 0 {
            result.notes.append(
                "For \(tally.missedByRemoved) of those that never arrived, the node was removed before the wait had ended, "
                    + "but later than the slowest arrival."
            )
        }
        if tally.leftOut > 0 {
            result.notes.append(
                "The figures leave out \(ReadableText.count(tally.leftOut, "case")) in which a node was removed "
                    + "sooner after the write than the slowest arrival took."
            )
        }
        let due = churn.due(after: .seconds(options.seconds) - .milliseconds(100))
        if let failure = churn.failure {
            // Further lines advise on a cluster that is about to be deleted.
            let reason = failure.message.plain.prefix { $0 != "\n" }
            result.warnings.append("The churn ended early: \(reason).")
            result.failure = Failure(
                .failed,
                "a node could not be replaced",
                advice: "Try it by hand, which deletes that node's data: supervisor remove NODE && supervisor add"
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
                cluster.client.call(
                    .read,
                    key: value.key,
                    trying: cluster.client.readers(among: churn.members.keys).shuffled(),
                    since: cluster.origin
                ) {
                    answers.append((value.isAmong(Set($0.answer.values)), $0))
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
