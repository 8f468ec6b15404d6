import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import HuntModel
import Posix
import Workload

/// Finds out before the first fault how a program behaves, so that the hunt holds none of its habits against it.
///
/// Where an answer stays doubtful, the survey assumes what accuses nobody, and notes the line of hunt.yaml that would
/// settle it.
struct Survey {
    /// What a program is allowed until the survey knows better.
    private static let allHabits: Set<Habit> = [.readsAtLeaderOnly, .repeatsValues, .showsOtherWords]
    private static let unwrittenKey = ClientRequest.key(Story.maxValue + 1)
    private static let unwrittenValue = "v\(Story.maxValue)"

    private(set) var profile: Profile
    private(set) var notes: [String] = []

    private let loop: HuntLoop
    private let cluster: HuntedCluster
    private let start = MonotonicClock.now()
    private let key = ClientRequest.key(1)
    private var plan: HuntPlan { cluster.plan }

    init(of cluster: HuntedCluster, _ known: Profile, _ loop: HuntLoop) throws(Failure) {
        profile = known
        (self.cluster, self.loop) = (cluster, loop)
        defer { cluster.cancel() }
        profile.formsLinks = try loop.wait { cluster.reset(known, for: [], done: $0) }.get().isFormed
        var warmUp: WarmUp?
        let first = try loop.wait { warmUp = WarmUp(cluster, known.waits, habits: Self.allHabits, done: $0) }
            .get()
        withExtendedLifetime(warmUp) {}
        profile.startTime = first.firstWriteDelay
        if plan.keep.needs.finalReads { try surveyReads() }
        if plan.traits.canCompare, let value = first.history.initial {
            try surveyComparison(from: value, at: first.leader)
        }
        let written = try surveyWrites()
        if plan.keep.needs.finalReads, plan.keep.needs.writes.storesValues, !plan.traits.hasExactReads {
            try surveyValues(written, after: first.history)
        }
    }

    /// Finds out which nodes serve reads, and what they say about a missing key.
    private mutating func surveyReads() throws(Failure) {
        let reads = try readEverywhere(for: Waits.refusalTime) { $0.allSatisfy(\.isAcknowledged) }
        if plan.traits.readsKeys, let server = reads.firstIndex(where: \.isAcknowledged) {
            let read = try call(.read, key: Self.unwrittenKey, at: server + 1)
            if !read.isAcknowledged {
                profile.missingKeyAnswer = read.answer
                note("a read of a missing key fails (\(read.answer.text))", "if it always means that", "missing", read)
            }
        }
        let failed = reads.filter { !$0.isAcknowledged }
        let isHabit = failed.allSatisfy {
            $0.answer.isFromNode && profile.missingKeyAnswer?.resembles($0.answer) != true
        }
        guard let refusal = failed.first, isHabit else { return }
        profile.habits.insert(.readsAtLeaderOnly)
        let verb = failed.count == 1 ? "serves" : "serve"
        notes.append(
            "\(ReadableText.few(failed.map(\.node))) \(verb) no reads (\(refusal.answer.text)), "
                + "so the hunt judges by the nodes that do"
        )
    }

    /// Checks that a compare-and-set succeeds with the right value only.
    private mutating func surveyComparison(from value: String, at leader: Int) throws(Failure) {
        let wrong = try call(.cas(from: Self.unwrittenValue, to: value), key: key, at: leader)
        if wrong.isAcknowledged {
            let advice = "Add `mismatch:` to cas, with an expression for the answer that says so"
            throw cluster.failure("a cas succeeds although the key holds another value", shownBy: wrong, advice: advice)
        }
        if wrong.outcome != .mismatch {
            note("a cas from a wrong value fails (\(wrong.answer.text))", "if it always means that", "mismatch", wrong)
        }
        let right = try call(.cas(from: value, to: value), key: key, at: leader)
        guard right.isAcknowledged else { throw cluster.failure("a cas from the right value fails", shownBy: right) }
    }

    /// Writes at each node, to see whether one leads. Returns the values that may have been stored.
    private mutating func surveyWrites() throws(Failure) -> Set<String> {
        let writes = try loop.wait {
            cluster.client.callEverywhere({ [(.write("v\($0)"), key)] }, since: start, done: $0)
        }
        profile.hasLeader = writes.count > 1 && Set(writes.filter(\.isAcknowledged).map(\.node)).count == 1
        if plan.traits.isAdjustable, let id = writes.lazy.flatMap(\.answer.values).first { surveyID(id) }
        if profile.hasLeader, let write = writes.first(where: { $0.outcome == .unknown && $0.answer.isFromNode }) {
            let finding =
                "a write at a follower fails (\(write.answer.text)), and the hunt assumes that it may take effect"
            note(finding, "if it never does", "no", write)
        }
        return Set(writes.filter { $0.outcome != .refused }.compactMap(\.operation.value))
    }

    /// Notes an id with several numbers. If one of them is a time, no id ever repeats.
    private mutating func surveyID(_ id: String) {
        guard NodeAnswer.words(of: id).count(where: { $0.contains(where: \.isNumber) }) > 1 else { return }
        let quote = ReadableText.onOneLine(String(id.prefix(NodeAnswer.maxTextLength)))
        notes.append("all of \"\(quote)\" counts as one id; if only a part is, add `each` to write in hunt.yaml")
    }

    /// Finds out how a read shows the values of several writes.
    private mutating func surveyValues(_ written: Set<String>, after first: History) throws(Failure) {
        let showsNew = { (read: Call) in !written.isDisjoint(with: read.answer.values) }
        let reads = try readEverywhere(for: Waits.surveyTime) { $0.filter(\.isAcknowledged).allSatisfy(showsNew) }
        let needs = plan.keep.needs
        if needs.writes == .replace, let read = reads.first(where: { $0.answer.values.count > 1 }) {
            let advice =
                "Tell read with `each` how to find the current value, or say `keep: acknowledged` if writes add up"
            throw cluster.failure("a read of one key shows several values", shownBy: read, advice: advice)
        }
        if let read = reads.first(where: { Set($0.answer.values).count < $0.answer.values.count }) {
            profile.habits.insert(.repeatsValues)
            notes.append(
                "a read repeats values (\(read.answer.text)), so doubled writes go unnoticed; to check that, let `each` in hunt.yaml find each value once"
            )
        }
        if let word = reads.flatMap(\.answer.values).first(where: { !ClientRequest.isValue($0) }) {
            profile.habits.insert(.showsOtherWords)
            let finding = "`each` also finds \(ReadableText.onOneLine(word)), so some invented values go unnoticed"
            if needs.lastingWrites { notes.append("\(finding); to check that, let it find only the values") }
        }
        let current = reads.filter(showsNew).map(\.answer.values)
        guard needs.lastingWrites, plan.traits.isAdjustable, !current.isEmpty,
            current.allSatisfy(first.earlier.isDisjoint)
        else { return }
        profile.habits.insert(.replacesValues)
        notes.append(
            "a write replaces the value before it, so "
                + (plan.traits.writesKeys
                    ? "each write gets a key of its own" : "the nodes have to keep only the latest value")
                + "; to check that reads return the latest write, say `keep: register` in hunt.yaml"
        )
    }

    private mutating func note(_ finding: String, _ condition: String, _ key: String, _ call: Call) {
        let line = plan.traits.isAdjustable ? HuntPlan.line(key, matching: call.answer) : nil
        let remedy = line.map { "; \(condition), add `\($0)` to \(call.operation.name) in hunt.yaml" }
        notes.append(finding + (remedy ?? ""))
    }

    private func call(_ operation: ClientOperation, key: String, at node: Int) throws(Failure) -> Call {
        try loop.wait { cluster.client.call(operation, key: key, trying: [node], since: start, done: $0) }
    }

    /// Reads the first key at each node until the answers are as wanted, or the time is up.
    private func readEverywhere(for time: Duration, until isDone: ([Call]) -> Bool) throws(Failure) -> [Call] {
        let began = MonotonicClock.now()
        while true {
            let waited = MonotonicClock.now() - began
            let reads = try loop.wait { cluster.client.readEverywhere([key], since: start, done: $0) }
            if isDone(reads) || waited > time { return reads }
            try loop.wait { done in _ = cluster.loop.schedule(after: Waits.pause(afterWaiting: waited)) { done(()) } }
        }
    }
}
