import Basics
import CommandKit
import ControlAPI
import EventLoop
import Glibc
import HuntModel
import HuntStories
import Supervision
import Workload

/// Writes values, and reads each node until it shows them. The reads go on whenever the cluster's loop turns.
package final class ValuePoller {
    /// The most telling call of a write, and the value if that call is acknowledged.
    package typealias Written = (call: Call, value: ValueLedger.Value?)

    package static let usualPause: Duration = .milliseconds(10)
    /// The numbers of invented values. They lie above those of a hunt's stories, and fit into any integer of 32 bits.
    package static let numbers = 1_000_000...8_999_999
    /// How many reads may be under way. Commands get only half of the processors, or they would slow the nodes down.
    private static let maxRequests = 64
    private static let maxCommands = max(1, sysconf(Int32(_SC_NPROCESSORS_ONLN)) / 2)
    /// A read that takes longer is probably waiting for its node, and no longer counts towards these limits.
    private static let slotTime: Duration = .milliseconds(100)

    package let cluster: LiveCluster
    package private(set) var ledger: ValueLedger
    private var failure: Failure?
    /// The node that was last asked to take a write.
    private var lastWriter = NodeName.first
    private var sleeping: [ValueLedger.Place: TimerID] = [:]
    private var queue: ArraySlice<ValueLedger.Place> = []
    /// The places that are in the queue, or are being read.
    private var active: Set<ValueLedger.Place> = []
    private var slots: [ValueLedger.Place: TimerID] = [:]
    private let maxSlots: Int
    private var loop: EventLoop { cluster.loop.transport.loop }

    package init(_ cluster: LiveCluster, timeout: Duration, minPause: Duration = usualPause) {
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

    /// Writes a value and waits for the answer; see ``beginWrite(_:key:count:trying:done:)``.
    package func write(_ text: String, key: String, trying nodes: [NodeName], until deadline: Instant?) throws(Failure)
        -> Written
    {
        let count = try nextCount(of: key, until: deadline)
        let written: Written? = try cluster.wait(until: deadline) {
            beginWrite(text, key: key, count: count, trying: nodes, done: $0)
        }
        guard let written else {
            let writer = cluster.labels.label(of: lastWriter)
            throw Failure(.timedOut, "timed out: \(writer) has not answered a write")
        }
        return written
    }

    /// Tries the nodes in order until one does not refuse the write. Only that attempt counts for the value's times.
    ///
    /// - Parameter count: the result of ``nextCount(of:until:)``.
    package func beginWrite(
        _ text: String,
        key: String,
        count: Int?,
        trying nodes: [NodeName],
        done: @escaping (Written) -> Void
    ) {
        let node = nodes[0]
        let keyToRead = cluster.plan.traits.readsKeys ? key : ClientRequest.key(1)
        lastWriter = node
        cluster.client.call(.write(text), key: key, trying: [node], since: cluster.origin) { [weak self] call in
            if call.outcome == .refused, nodes.count > 1 {
                self?.beginWrite(text, key: key, count: count, trying: Array(nodes.dropFirst())) { later in
                    // If all refuse, a node's own words say more than a closed port.
                    let isTelling =
                        later.call.outcome != .refused || later.call.answer.isFromNode && !call.answer.isFromNode
                    done(isTelling ? later : (call, nil))
                }
                return
            }
            let origin = call.answer.redirectedTo ?? node
            let value = ValueLedger.Value(text: text, key: keyToRead, count: count, origin: origin, write: call.time)
            done((call, call.isAcknowledged ? value : nil))
        }
    }

    /// Returns what a counter shows after one more write; nil unless the nodes count.
    package func nextCount(of key: String, until deadline: Instant?) throws(Failure) -> Int? {
        guard cluster.plan.keep.needs.writes == .count else { return nil }
        let reads: [Call]? = try cluster.wait(until: deadline) {
            cluster.client.readEverywhere([key], since: cluster.origin, done: $0)
        }
        guard let reads else { throw Failure(.timedOut, "timed out: some nodes have not answered a read") }
        return min(reads.compactMap { $0.found.flatMap { Int($0) } }.max() ?? 0, .max - 1) + 1
    }

    package func failure(ofWrite call: Call) -> Failure {
        let isRefused = call.outcome == .refused
        let problem = isRefused ? "the write was refused" : "the write was not acknowledged, but may take effect"
        let mayBeRefusal = !isRefused && cluster.plan.traits.isAdjustable && !call.answer.blamesRequest
        let line = mayBeRefusal ? call.answer.matchingLine("no") : nil
        return Failure(
            .failed,
            "\(problem)\n\(cluster.evidence(call))",
            advice: line.map { "If this is a refusal, add `\($0)` to write in hunt.yaml; the next node is then tried" }
                ?? Sentence(cluster.advice(on: call))
        )
    }

    /// Begins to read the nodes. The writer comes first; a fixed order of the others would make the last look slow.
    package func follow(_ value: ValueLedger.Value, at nodes: [NodeName]) {
        ledger.written(value, for: nodes)
        for node in nodes.filter({ $0 == value.origin }) + nodes.filter({ $0 != value.origin }).shuffled() {
            enqueue(ValueLedger.Place(node: node, key: value.key))
        }
    }

    package func left(_ node: NodeName) { ledger.left(node, at: cluster.now) }

    /// Lets the reads go on for a while; throws if they have turned out to be useless.
    package func poll(for time: Duration) throws(Failure) {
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
            if read.isAcknowledged || ledger.arrivalCount == 0 { try cluster.requireTelling(read, askedAt: place.node) }
        } catch {
            failure = error
            return
        }
        guard let pause = ledger.saw(read, at: place) else { return }
        sleeping[place] = loop.schedule(after: pause) { [weak self] in self?.enqueue(place) }
    }
}
