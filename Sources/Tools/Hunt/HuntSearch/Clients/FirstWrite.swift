import ControlAPI
import HuntModel
import HuntStories
import Supervision

/// Decides whether a new cluster works: a node has to acknowledge a write, and the promise has to hold for that write.
///
/// Times count from when the nodes were ready.
package struct FirstWrite: Sendable {
    /// The state in which a story finds the cluster.
    package struct Start: Sendable {
        /// The node that has acknowledged the write.
        package var leader = NodeName.first
        /// Has the values that were written.
        package var history = History()
        /// How long the ready nodes took to acknowledge any write.
        package var firstWriteDelay = Duration.zero
        /// The wait for earlier writes that were acknowledged, but did not reach all nodes.
        package var timeOfLostWrites = Duration.zero
        /// How long the last write took.
        package var writeTime = Duration.zero
        /// Whether a node has crashed before the cluster was seen to work. The crash is then the result of the life.
        package var isCutShort = false

        package init() {}
    }

    package enum Step: Sendable { case write, read, begin }

    private let keep: any Checker
    private let traits: DialectTraits
    private let waits: Waits
    private let isSettleFixed: Bool
    private var latestValue = ""
    /// When the first acknowledged write was sent.
    private var acknowledgedAt: Duration?
    /// The latest write that has failed; one that a node has answered is preferred.
    private var failedWrite: Call?
    package private(set) var start = Start()

    package init(keep: any Checker, _ traits: DialectTraits, habits: Set<Habit>, _ waits: Waits, isSettleFixed: Bool) {
        (self.keep, self.traits, self.waits, self.isSettleFixed) = (keep, traits, waits, isSettleFixed)
        start.history.holdsLists = keep.needs.transactions
        start.history.habits = habits.union(traits.writesKeys && !traits.readsKeys ? [.readsAllKeys] : [])
    }

    /// Whether the write would hide an old value, so that a read has to come first.
    package var hidesOldData: Bool { keep.needs.writes == .replace || start.history.habits.contains(.replacesValues) }

    /// Returns the value to write, and the nodes to try.
    package mutating func nextWrite(among nodes: some RandomAccessCollection<NodeName>) -> (
        value: String, order: [NodeName]
    ) {
        let attempts = start.history.earlier.count
        latestValue = attempts == 0 ? "v0" : OwnWrite.warmUp.value(attempts - 1)
        // Each attempt starts at the next node. Otherwise a node that always times out would keep the client from
        // trying the others.
        return (latestValue, nodes.dropFirst(attempts % nodes.count).prefix(1) + Array(nodes))
    }

    package mutating func wrote(_ write: Call, now: Duration) throws(Flaw) -> Step {
        if write.outcome != .refused { start.history.earlier.insert(latestValue) }
        if write.isAcknowledged {
            acknowledgedAt = acknowledgedAt ?? write.began
            return .read
        }
        let shown = write.outcome == .unknown || write.answer.isFromNode ? write : failedWrite ?? write
        failedWrite = shown
        let mayBeElecting = traits.mayElect && !isSettleFixed && !shown.answer.blamesRequest
        let limit = mayBeElecting ? waits.firstElection : waits.recovery
        if now - (acknowledgedAt ?? .zero) <= limit { return .write }
        throw Flaw(problem: "no node acknowledges a write", call: shown, wait: limit)
    }

    package mutating func read(_ reads: [Call], after write: Call, now: Duration) throws(Flaw) -> Step {
        try refuseOldData(in: reads)
        start.firstWriteDelay = acknowledgedAt ?? .zero
        if let (problem, call) = flaw(write, reads) {
            if waits.isStartOverdue(after: now - start.firstWriteDelay) {
                throw Flaw(problem: problem, call: call, advice: advice(on: reads), wait: waits.recovery)
            }
            return waits.isFirstWriteLost(age: now - write.ended, delay: write.ended - start.firstWriteDelay)
                ? .write : .read
        }
        start.history.initial = keep.needs.writes == .identify ? write.answer.values.first ?? latestValue : latestValue
        start.history.firstLeader = write.node
        start.leader = NodeName(typed: write.node) ?? .first
        start.timeOfLostWrites = write.began - start.firstWriteDelay
        start.writeTime = write.ended - write.began
        return .begin
    }

    /// Refuses values that this life has not written. They could hide lost ones, and the hunt may be writing to real data.
    package func refuseOldData(in reads: [Call]) throws(Flaw) {
        let isOld = { ClientRequest.isValue($0) && !start.history.earlier.contains($0) }
        for read in reads {
            guard let old = read.answer.values.first(where: isOld) else { continue }
            var advice = """
                The hunt runs in a temporary copy of your project. The nodes' folders in that copy are new, but data \
                files elsewhere in your project are copied too, and your program may be reading them
                Make the program store its data in the node's own folder. If your project contains data from an \
                earlier run, you can also move that data out of the project
                Warning: if the program stores its data outside your project, the hunt has written test values there
                """
            if traits.isAdjustable {
                advice +=
                    "\nBy default, the hunt searches the whole answer for its test values. "
                    + "If \(old) is not a stored value there, but something else such as an API version, tell the "
                    + "hunt where the values are. In hunt.yaml, under `read`, add `each: PATTERN`, where PATTERN "
                    + "is a regular expression that matches one stored value"
            }
            let problem: Sentence = "a new cluster already holds the value \(old), so it seems to start with old data"
            var flaw = Flaw(problem: problem, call: read, advice: advice)
            flaw.isOldData = true
            throw flaw
        }
    }

    /// Returns what to do if the promise compares the nodes, and they leave all reads to one.
    private func advice(on reads: [Call]) -> String? {
        guard keep.needs.severalReaders,
            reads.allSatisfy({ $0.isAcknowledged || $0.answer.isFromNode }),
            Set(reads.filter(\.isAcknowledged).map(\.node)).count == 1
        else { return nil }
        return
            "In hunt.yaml, change `read` to a request that each node answers from its own data. "
            + "Or set `keep: acknowledged`, a promise that the hunt can check even if only one node answers reads"
    }

    /// Returns what is wrong with a life of this one write, and the call that shows it.
    private func flaw(_ write: Call, _ reads: [Call]) -> (Sentence, Call)? {
        var life = start.history
        life.earlier.remove(latestValue)
        (life.calls, life.after) = ([write], reads)
        let answered = reads.filter(\.isAcknowledged)
        // An attempt that has timed out may replace the latest value, and the story must know the value that it begins with.
        let earlier = keep.needs.writes == .replace ? life.earlier : []
        if keep.needs.finalReads, let behind = answered.first(where: { earlier.isSuperset(of: $0.answer.values) }) {
            return ("a read does not show the write that \(node: write.node) has acknowledged", behind)
        }
        switch keep.verdict(on: Observation(life)) {
        case .kept: return nil
        case .broken(let breach): return (breach.text, breach.witnesses.last ?? write)
        case .unknown(let reason): return (reason, reads.first { !$0.isAcknowledged } ?? reads.last ?? write)
        }
    }
}
