import Basics
import ClusterConfig
import CommandKit
import ControlAPI
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Workload

/// Makes the requests from which ``SurveyFindings`` learns, before the first fault.
struct Survey {
    /// What a program is allowed until the survey knows better.
    private static let allHabits: Set<Habit> = [.readsAtLeaderOnly, .repeatsValues, .showsOtherWords]
    private static let unwrittenKey = ClientRequest.key(Story.maxValue + 1)
    private static let unwrittenValue = "v\(Story.maxValue)"

    private(set) var findings: SurveyFindings
    private let loop: HuntLoop
    private let cluster: HuntedCluster
    private let start = MonotonicClock.now()
    private let key = ClientRequest.key(1)
    private var plan: HuntPlan { cluster.plan }

    init(of cluster: HuntedCluster, _ known: Profile, _ loop: HuntLoop) throws(Failure) {
        findings = SurveyFindings(known, cluster.plan.keep.needs, cluster.plan.traits)
        (self.cluster, self.loop) = (cluster, loop)
        defer { cluster.cancel() }
        findings.profile.formsLinks = try loop.wait { cluster.reset(known, for: Story(nodes: known.nodes), done: $0) }
            .get().isFormed
        var warmUp: WarmUp?
        let first = try loop.wait { warmUp = WarmUp(cluster, known.waits, habits: Self.allHabits, done: $0) }
            .get()
        withExtendedLifetime(warmUp) {}
        findings.profile.startTime = first.firstWriteDelay
        if plan.keep.needs.finalReads { try surveyReads() }
        if plan.traits.canCompare, let value = first.history.initial {
            try surveyComparison(from: value, at: first.leader)
        }
        let writes = try loop.wait {
            cluster.client.callEverywhere({ [(.write("v\($0)"), key)] }, since: start, done: $0)
        }
        findings.sawWrites(writes)
        guard findings.wantsValues else { return }
        let reads = try readEverywhere(for: Waits.surveyTime) {
            $0.filter(\.isAcknowledged).allSatisfy(findings.showsNew)
        }
        do { try findings.sawValues(reads, earlier: first.history.earlier) } catch { throw cluster.failure(error) }
    }

    /// Returns whether each node answers a read with a value while the others are paused. That may cause an election, so
    /// it comes after all other questions.
    func readsLocally() throws(Failure) -> Bool {
        defer { cluster.cancel() }
        func signal(_ operation: Route.Operation, allBut node: Int) throws(Failure) {
            for other in cluster.nodes where other != node {
                _ = try loop.wait { cluster.control.send(APICall(operation, on: "\(other)"), done: $0) }.get()
            }
        }
        for node in cluster.nodes {
            try signal(.pause, allBut: node)
            let read = try call(.read, key: key, at: node)
            try signal(.resume, allBut: node)
            guard read.isAcknowledged, read.found != nil else { return false }
        }
        return true
    }

    private mutating func surveyReads() throws(Failure) {
        let reads = try readEverywhere(for: Waits.refusalTime) { $0.allSatisfy(\.isAcknowledged) }
        if plan.traits.readsKeys, let server = reads.firstIndex(where: \.isAcknowledged) {
            findings.sawMissingKey(try call(.read, key: Self.unwrittenKey, at: server + 1))
        }
        findings.sawReads(reads)
    }

    private mutating func surveyComparison(from value: String, at leader: Int) throws(Failure) {
        let wrong = try call(.cas(from: Self.unwrittenValue, to: value), key: key, at: leader)
        let right = try call(.cas(from: value, to: value), key: key, at: leader)
        do { try findings.sawComparisons(wrong: wrong, right: right) } catch { throw cluster.failure(error) }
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
            if isDone(reads) || waited > time + findings.profile.waits.allowance { return reads }
            try loop.wait { done in _ = cluster.loop.schedule(after: Waits.pause(afterWaiting: waited)) { done(()) } }
        }
    }
}
