import Basics
import ClusterConfig
import CommandKit
import EventLoop
import HuntModel
import Posix
import Workload

/// Shows that a cluster works before its story begins: makes a first write, and waits until the promise holds for it.
final class WarmUp {
    struct Start {
        /// The node that has acknowledged the write.
        let leader: Int
        /// Has the values that were written.
        let history: History
        /// How long the ready nodes took to acknowledge any write.
        let firstWriteDelay: Duration
        /// How long the warm-up has waited for earlier writes that were acknowledged, but did not reach all nodes.
        let timeOfLostWrites: Duration
    }

    private let cluster: HuntedCluster
    private let waits: Waits
    private let done: (Result<Start, Failure>) -> Void
    private let start: Instant
    private let key = ClientRequest.key(1)
    private var history = History()
    private var latestValue = ""
    private var firstWriteDelay: Duration?
    /// The latest write that has failed; one that a node has answered is preferred.
    private var failedWrite: Call?
    private var retry: () -> Void = {}
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in retry() }
    private var plan: HuntPlan { cluster.plan }
    private var elapsed: Duration { cluster.loop.now - start }

    init(_ cluster: HuntedCluster, _ waits: Waits, habits: Set<Habit>, done: @escaping (Result<Start, Failure>) -> Void)
    {
        self.cluster = cluster
        self.waits = waits
        self.done = done
        start = cluster.loop.now
        history.habits = habits.union(plan.traits.writesKeys && !plan.traits.readsKeys ? [.readsAllKeys] : [])
        guard plan.keep.needs.writes == .replace || habits.contains(.replacesValues) else {
            write()
            return
        }
        // The first write would hide an old value.
        cluster.client.call(.read, key: key, trying: [1], since: start) { [unowned self] in
            if let failure = oldData(in: [$0]) { done(.failure(failure)) } else { write() }
        }
    }

    private func later(_ action: @escaping (WarmUp) -> Void) {
        retry = { [unowned self] in action(self) }
        timer.set(after: Waits.pause(afterWaiting: elapsed))
    }

    private func write() {
        let attempts = history.earlier.count
        let value = attempts == 0 ? "v0" : OwnWrite.warmUp.value(attempts - 1)
        latestValue = value
        // Each attempt starts at the next node. Otherwise a node that always times out would keep the client from
        // trying the others.
        let order = [attempts % cluster.nodes.count + 1] + cluster.nodes
        cluster.client.call(.write(value), key: key, trying: order, since: start) { [unowned self] write in
            if write.outcome != .refused { history.earlier.insert(value) }
            if write.isAcknowledged {
                firstWriteDelay = firstWriteDelay ?? write.time.lowerBound
                return read(after: write)
            }
            let telling = write.outcome == .unknown || write.answer.isFromNode ? write : failedWrite ?? write
            failedWrite = telling
            guard waits.isStartOverdue(after: elapsed) else { return later { $0.write() } }
            done(.failure(overdue("no node acknowledges a write", telling)))
        }
    }

    private func read(after write: Call) {
        guard plan.traits.canRead else { return judge(write, []) }
        cluster.client.readEverywhere([key], since: start) { [unowned self] reads in
            if let failure = oldData(in: reads) { done(.failure(failure)) } else { judge(write, reads) }
        }
    }

    private func judge(_ write: Call, _ reads: [Call]) {
        guard let (problem, call) = flaw(write, reads) else {
            (history.initial, history.firstLeader) = (
                plan.keep.needs.writes == .identify ? write.answer.values.first ?? latestValue : latestValue, write.node
            )
            let leader = NodeName.number(in: write.node) ?? 1
            let (delay, began) = (firstWriteDelay ?? .zero, write.time.lowerBound)
            return done(
                .success(
                    Start(leader: leader, history: history, firstWriteDelay: delay, timeOfLostWrites: began - delay)
                )
            )
        }
        let delay = write.time.upperBound
        if waits.isStartOverdue(after: elapsed) {
            done(.failure(overdue(problem, call, advice: advice(on: reads))))
        } else if waits.isFirstWriteLost(age: elapsed - delay, delay: delay) {
            self.write()
        } else {
            later { $0.read(after: write) }
        }
    }

    private func overdue(_ problem: String, _ call: Call, advice: String? = nil) -> Failure {
        cluster.failure(problem, shownBy: call, afterWaiting: waits.recovery, advice: advice)
    }

    /// Returns what to do if the promise compares the nodes, and they leave all reads to one.
    private func advice(on reads: [Call]) -> String? {
        guard plan.keep.needs.severalReaders, reads.count > 1,
            reads.allSatisfy({ $0.isAcknowledged || $0.answer.isFromNode }),
            Set(reads.filter(\.isAcknowledged).map(\.node)).count == 1
        else { return nil }
        return "Give read a request that each node answers from its own data, or say `keep: acknowledged` in hunt.yaml"
    }

    /// Returns what is wrong with a life of this one write, and the call that shows it.
    private func flaw(_ write: Call, _ reads: [Call]) -> (String, Call)? {
        var life = history
        life.earlier.remove(latestValue)
        (life.calls, life.after) = ([write], reads)
        let answered = reads.filter(\.isAcknowledged)
        if plan.keep.needs.finalReads, let empty = answered.first(where: \.answer.values.isEmpty) {
            return ("a read does not show the write that \(write.node) has acknowledged", empty)
        }
        switch plan.keep.verdict(on: Observation(life)) {
        case .kept: return nil
        case .broken(let breach): return (breach.text, breach.witnesses.last ?? write)
        case .unknown(let reason): return (reason, reads.first { !$0.isAcknowledged } ?? reads.last ?? write)
        }
    }

    /// Refuses values that this life has not written. They would stand in for lost ones, and the hunt may be writing to
    /// real data.
    private func oldData(in reads: [Call]) -> Failure? {
        for read in reads {
            guard
                let old = read.answer.values.first(where: { ClientRequest.isValue($0) && !history.earlier.contains($0) }
                )
            else { continue }
            let advice = [
                "Store all data in the node's folder or in ../data. Delete old data from ../data and from the template",
                "If the program writes elsewhere, the hunt has added values such as v0 and v1 there",
                plan.traits.isAdjustable
                    ? "If \(old) is not a stored value, add an `each` to read in hunt.yaml that matches only the values"
                    : nil,
            ]
            let problem = "a new cluster already holds \(old), so its data does not seem to start empty"
            return cluster.failure(problem, shownBy: read, advice: advice.compactMap(\.self).joined(separator: "\n"))
        }
        return nil
    }
}
