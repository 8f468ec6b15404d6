import Basics
import CommandKit
import ControlAPI
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Supervision
import Workload

/// Makes the requests from which ``SurveyFindings`` learns, before the first fault.
///
/// A young cluster is often busy for a moment, so a request that fails is repeated before it teaches anything.
struct Survey {
    /// What a program is allowed until the survey knows better.
    private static let allHabits: Set<Habit> = [.readsAtLeaderOnly, .repeatsValues, .showsOtherWords]
    /// One request that times out can use up any time limit, so each question gets so many attempts at least.
    private static let minAttempts = 3
    private static let writesAtOnce = 3
    private static let unwrittenKey = ClientRequest.key(Story.maxValue + 1)
    private static let unwrittenValue = "v\(Story.maxValue)"

    private(set) var findings: SurveyFindings
    private let loop: HuntLoop
    private let cluster: HuntedCluster
    private let start = MonotonicClock.now()
    private let key = ClientRequest.key(1)
    private var writeCount = 0
    private var plan: HuntPlan { cluster.plan }
    private var waits: Waits { findings.profile.waits }

    init(of cluster: HuntedCluster, _ known: Profile, _ loop: HuntLoop) throws(Failure) {
        findings = SurveyFindings(known, cluster.plan.keep.needs, cluster.plan.traits)
        (self.cluster, self.loop) = (cluster, loop)
        defer { cluster.cancel() }
        findings.profile.formsLinks = try loop.wait {
            cluster.reset(known, for: Attempt(Story(nodes: known.size), for: .search), done: $0)
        }
        .get().isFormed
        var warmUp: WarmUp?
        let first = try loop.wait { warmUp = WarmUp(cluster, known.waits, habits: Self.allHabits, done: $0) }
            .get()
        withExtendedLifetime(warmUp) {}
        do {
            if !first.isCutShort { try ask(after: first) }
            findings.profile.isSurveyed = !first.isCutShort
        } catch let error where error.exitCode == .configuration {
            // The request may be right, and have failed because of the crash.
            guard try cluster.firstBug() != nil else { throw error }
            findings.profile.isSurveyed = false
        }
        findings.profile.crashInSurvey = try cluster.firstBug()
        if !findings.profile.isSurveyed { findings.profile.habits = Self.allHabits }
    }

    private mutating func ask(after first: WarmUp.Start) throws(Failure) {
        findings.profile.writeTime = first.writeTime
        let working = MonotonicClock.now()
        findings.profile.surveyedWriteDelay = first.firstWriteDelay
        if plan.keep.needs.finalReads { try surveyReads() }
        if plan.traits.canCompare, let value = first.history.initial {
            try surveyComparison(from: value, at: first.leader)
        }
        let writer = try surveyWrites(since: working)
        if findings.wantsValues { try surveyValues(writingAt: writer, earlier: first.history.earlier) }
        if findings.wantsPace { try surveyPace(at: writer) }
    }

    /// Throws unless each of the operator's commands succeeds at some node.
    func tryCommands() throws(Failure) {
        defer { cluster.cancel() }
        for (name, roles) in plan.rolesOfCommands.sorted(on: \.key) {
            let nodes = findings.profile.cast.nodes(in: roles, among: cluster.nodes)
            let place = plan.places["commands"] ?? "commands"
            if nodes.isEmpty {
                throw Failure(.configuration, "\(place): no node has the ports that the command `\(name)` uses")
            }
            var turn = 0
            let answers = try attempts(for: Waits.surveyTime) { () throws(Failure) in
                turn += 1
                return try loop.wait { cluster.client.perform(command: name, at: nodes[turn % nodes.count], done: $0) }
            } until: {
                $0.isAcknowledged
            }
            guard let last = answers.last, !last.isAcknowledged else { continue }
            throw Failure(
                .configuration,
                "\(place): even without faults, the command `\(name)` (defined under `commands`) fails\n"
                    + "\(node: nodes[turn % nodes.count]): \(last.sentence)",
                advice: "Start the cluster with `supervisor up`, and try the command by hand"
            )
        }
    }

    /// Returns whether each node answers a read with a value while the others are paused. That may cause an election, so
    /// it comes after all other questions.
    func readsLocally() throws(Failure) -> Bool {
        defer { cluster.cancel() }
        func signal(_ operation: Route.Operation, allBut node: NodeName) throws(Failure) {
            for other in cluster.nodes where other != node {
                _ = try loop.wait { cluster.control.send(APICall(operation, on: other), done: $0) }.get()
            }
        }
        for node in cluster.client.readers {
            try signal(.pause, allBut: node)
            // A node that waits for the others would let each attempt time out.
            let reads = try attempts(for: .zero) { () throws(Failure) in
                try call(.read, key: key, at: [node])
            } until: {
                $0.isAcknowledged || !$0.answer.isFromNode
            }
            try signal(.resume, allBut: node)
            guard let read = reads.last, read.isAcknowledged, read.found != nil else { return false }
        }
        return true
    }

    private mutating func surveyReads() throws(Failure) {
        let rounds = try attempts(for: Waits.refusalTime, readEverywhere) { $0.allSatisfy(\.isAcknowledged) }
        let reads = SurveyFindings.usualReads(in: rounds)
        if plan.traits.readsKeys, let server = reads.firstIndex(where: \.isAcknowledged) {
            try surveyMissingKey(at: cluster.client.readers[server], besides: reads)
        }
        findings.sawReads(reads, mayFollowersRefuse: plan.passRule.unchecked.contains(.followers))
    }

    /// Reads a key that nobody has written. An error says something about the key only while the node serves another.
    private mutating func surveyMissingKey(at node: NodeName, besides others: [Call]) throws(Failure) {
        let began = MonotonicClock.now()
        var errors: [Call] = []
        let reads = try attempts(for: waits.recovery) { () throws(Failure) in
            let read = try call(.read, key: Self.unwrittenKey, at: [node])
            if !read.isAcknowledged, try call(.read, key: key, at: [node]).isAcknowledged { errors.append(read) }
            return read
        } until: { read in
            let alike = errors.suffix(Self.minAttempts).count { $0.answer.resembles(read.answer) }
            return read.isAcknowledged || alike == Self.minAttempts && MonotonicClock.now() - began > Waits.surveyTime
        }
        guard reads.last?.isAcknowledged == false, let failed = errors.last else { return }
        do { try findings.sawMissingKey(failed, besides: others) } catch { throw cluster.failure(error) }
    }

    private mutating func surveyComparison(from value: String, at leader: NodeName) throws(Failure) {
        func compare(with old: String, for time: Duration) throws(Failure) -> Call {
            let calls = try attempts(for: time) { () throws(Failure) in
                try call(.cas(from: old, to: value), key: key, at: [leader] + cluster.client.writers)
            } until: {
                $0.isAcknowledged || $0.outcome == .mismatch && old != value
            }
            return calls[calls.count - 1]
        }
        let right = try compare(with: value, for: waits.recovery)
        let wrong = try compare(with: Self.unwrittenValue, for: Waits.surveyTime)
        do { try findings.sawComparisons(wrong: wrong, right: right) } catch { throw cluster.failure(error) }
    }

    /// Finds out which nodes take writes, and returns one of them.
    private mutating func surveyWrites(since working: Instant) throws(Failure) -> NodeName {
        var writes = SurveyWrites(among: cluster.client.writers, waits)
        let began = MonotonicClock.now()
        let first = try loop.wait {
            cluster.client.callEverywhere(
                { [(.write("v\($0.number)"), key)] },
                among: cluster.client.writers,
                since: start,
                done: $0
            )
        }
        writes.saw(first)
        func suffice() throws(Failure) -> Bool {
            do { return try writes.suffice(at: MonotonicClock.now() - working) } catch { throw cluster.failure(error) }
        }
        while try !suffice() {
            try pause(since: began)
            writes.saw(try writes.nextNodes.map { node throws(Failure) in try write(at: [node]) })
        }
        findings.sawWrites(writes)
        return writes.nextNodes[0]
    }

    /// Reads until a write of the survey shows. An earlier attempt may arrive late and replace it, so more writes follow.
    private mutating func surveyValues(writingAt writer: NodeName, earlier: Set<String>) throws(Failure) {
        let began = MonotonicClock.now()
        var reads: [Call] = []
        while true {
            let rounds = try attempts(for: Waits.surveyTime, readEverywhere) {
                $0.contains(where: findings.showsNew) && $0.filter(\.isAcknowledged).allSatisfy(findings.showsNew)
            }
            reads += rounds.joined()
            if reads.contains(where: findings.showsNew) || MonotonicClock.now() - began > waits.recovery { break }
            findings.sawWrite(try write(at: [writer] + cluster.client.writers))
        }
        do { try findings.sawValues(reads, earlier: earlier) } catch { throw cluster.failure(error) }
    }

    /// Sends a few writes together, to see whether the program works on them side by side or one after the other.
    private mutating func surveyPace(at writer: NodeName) throws(Failure) {
        let values = (1...Self.writesAtOnce).map { OwnWrite.survey.value(writeCount + $0) }
        writeCount += values.count
        var writes: [Call] = []
        try loop.wait { (done: @escaping (()) -> Void) in
            for value in values {
                cluster.client.call(.write(value), key: key, trying: [writer], since: start) {
                    writes.append($0)
                    if writes.count == values.count { done(()) }
                }
            }
        }
        findings.sawWritesAtOnce(writes)
    }

    // MARK: Requests

    private func call(_ operation: ClientOperation, key: String, at nodes: [NodeName]) throws(Failure) -> Call {
        try loop.wait { cluster.client.call(operation, key: key, trying: nodes, since: start, done: $0) }
    }

    private mutating func write(at nodes: [NodeName]) throws(Failure) -> Call {
        writeCount += 1
        return try call(.write(OwnWrite.survey.value(writeCount)), key: key, at: nodes)
    }

    private func readEverywhere() throws(Failure) -> [Call] {
        try loop.wait { cluster.client.readEverywhere([key], since: start, done: $0) }
    }

    /// Asks until an answer is as wanted, or the time is up. Returns all answers, of which there is one at least.
    private func attempts<Answer>(
        for time: Duration,
        _ ask: () throws(Failure) -> Answer,
        until isWanted: (Answer) -> Bool
    ) throws(Failure) -> [Answer] {
        let began = MonotonicClock.now()
        var answers: [Answer] = []
        while true {
            let isLast = MonotonicClock.now() - began > time + waits.allowance && answers.count + 1 >= Self.minAttempts
            let answer = try ask()
            answers.append(answer)
            if isWanted(answer) || isLast { return answers }
            try pause(since: began)
        }
    }

    private func pause(since began: Instant) throws(Failure) {
        let time = Waits.pause(afterWaiting: MonotonicClock.now() - began)
        try loop.wait { done in _ = cluster.loop.schedule(after: time) { done(()) } }
    }
}
