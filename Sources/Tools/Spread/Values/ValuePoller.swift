import Basics
import ClusterConfig
import CommandKit
import EventLoop
import Glibc
import HuntModel
import HuntStories
import Workload

/// Writes values, and reads each node until it shows them. The reads go on whenever the cluster's loop turns.
final class ValuePoller {
    static let usualPause: Duration = .milliseconds(10)
    /// How many reads may be under way. Commands get only half of the processors, or they would slow the nodes down.
    private static let maxRequests = 64
    private static let maxCommands = max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)) / 2)
    /// A read that takes longer is probably waiting for its node, and no longer counts towards these limits.
    private static let slotTime: Duration = .milliseconds(100)

    let cluster: LiveCluster
    private(set) var ledger: ValueLedger
    /// The latest read that has not ended the wait for a value, by node.
    private(set) var lastReads: [Int: Call] = [:]
    private var failure: Failure?
    private var sleeping: [ValueLedger.Place: TimerID] = [:]
    private var queue: ArraySlice<ValueLedger.Place> = []
    /// The places that are in the queue, or are being read.
    private var active: Set<ValueLedger.Place> = []
    private var slots: [ValueLedger.Place: TimerID] = [:]
    private let maxSlots: Int
    private var loop: EventLoop { cluster.loop.transport.loop }

    init(_ cluster: LiveCluster, timeout: Duration, minPause: Duration = usualPause) {
        self.cluster = cluster
        let traits = cluster.plan.traits
        let keepsValues: Bool? =
            switch cluster.plan.keep.needs.writes {
            case .add: traits.writesKeys || !traits.isAdjustable ? true : nil
            case .replace: traits.writesKeys
            case .count, .identify: false
            }
        ledger = ValueLedger(timeout: timeout, minPause: minPause, keepsValues: keepsValues)
        maxSlots = cluster.plan.dialect.valueTraits.readsByCommand ? Self.maxCommands : Self.maxRequests
    }

    /// Tries the nodes in order until one does not refuse the write. Only that attempt counts for the value's times.
    ///
    /// - Returns: the most telling call, and the value if the call is acknowledged.
    func write(_ text: String, key: String, trying nodes: [Int], until deadline: Instant?) throws(Failure) -> (
        call: Call, value: ValueLedger.Value?
    ) {
        let count = cluster.plan.keep.needs.writes == .count ? try highestCount(of: key, until: deadline) + 1 : nil
        var refusals: [Call] = []
        for node in nodes {
            let call: Call? = try cluster.wait(until: deadline) {
                cluster.client.call(.write(text), key: key, trying: [node], since: cluster.origin, done: $0)
            }
            guard let call else {
                throw Failure(.timedOut, "timed out: \(NodeName.name(of: node)) has not answered a write")
            }
            if call.outcome == .refused {
                refusals.append(call)
                continue
            }
            let value = ValueLedger.Value(
                text: text,
                key: cluster.plan.traits.readsKeys ? key : ClientRequest.key(1),
                count: count,
                origin: call.answer.redirectedTo ?? node,
                write: call.time
            )
            return (call, call.isAcknowledged ? value : nil)
        }
        return (refusals.first(where: \.answer.isFromNode) ?? refusals[0], nil)
    }

    private func highestCount(of key: String, until deadline: Instant?) throws(Failure) -> Int {
        let reads: [Call]? = try cluster.wait(until: deadline) {
            cluster.client.readEverywhere([key], since: cluster.origin, done: $0)
        }
        guard let reads else { throw Failure(.timedOut, "timed out: some nodes have not answered a read") }
        return min(reads.compactMap { $0.found.flatMap { Int($0) } }.max() ?? 0, .max - 1)
    }

    func failure(ofWrite call: Call) -> Failure {
        let isRefused = call.outcome == .refused
        let problem = isRefused ? "the write was refused" : "the write was not acknowledged, but may take effect"
        let mayBeRefusal = !isRefused && cluster.plan.traits.isAdjustable && !call.answer.blamesRequest
        let line = mayBeRefusal ? call.answer.matchingLine("no") : nil
        return Failure(
            .failed,
            "\(problem)\n\(cluster.evidence(call))",
            advice: line.map { "If this is a refusal, add `\($0)` to write in hunt.yaml; the next node is then tried" }
                ?? cluster.advice(on: call)
        )
    }

    /// Begins to read the nodes. The writer comes first; a fixed order of the others would make the last look slow.
    func follow(_ value: ValueLedger.Value, at nodes: [Int]) {
        ledger.written(value, for: nodes)
        for node in nodes.filter({ $0 == value.origin }) + nodes.filter({ $0 != value.origin }).shuffled() {
            enqueue(ValueLedger.Place(node: node, key: value.key))
        }
    }

    func left(_ node: Int) { ledger.left(node) }

    /// Lets the reads go on for a while; throws if they have turned out to be useless.
    func poll(for time: Duration) throws(Failure) {
        try cluster.pause(for: time)
        if let failure { throw failure }
    }

    private func enqueue(_ place: ValueLedger.Place) {
        if let timer = sleeping.removeValue(forKey: place) { loop.cancel(timer) }
        if active.contains(place) { return }
        active.insert(place)
        queue.append(place)
        startReads()
    }

    private func startReads() {
        while slots.count < maxSlots, let place = queue.popFirst() {
            slots[place] = loop.schedule(after: Self.slotTime) { [weak self] in self?.freeSlot(of: place) }
            cluster.client.call(.read, key: place.key, trying: [place.node], since: cluster.origin) { [weak self] in
                self?.answered($0, at: place)
            }
        }
    }

    private func freeSlot(of place: ValueLedger.Place) {
        if let timer = slots.removeValue(forKey: place) { loop.cancel(timer) }
        startReads()
    }

    private func answered(_ read: Call, at place: ValueLedger.Place) {
        active.remove(place)
        defer { freeSlot(of: place) }
        do {
            // Once the request has worked, an error is the node's, whatever its words.
            let hasWorked = ledger.values.contains { !$0.arrivals.isEmpty }
            if read.isAcknowledged || !hasWorked { try cluster.requireTelling(read, askedAt: place.node) }
        } catch {
            failure = error
            return
        }
        guard let pause = ledger.saw(read, at: place) else { return }
        lastReads[place.node] = read
        sleeping[place] = loop.schedule(after: pause) { [weak self] in self?.enqueue(place) }
    }
}
