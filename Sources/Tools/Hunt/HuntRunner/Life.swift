import Basics
import CommandKit
import ControlAPI
import EventLoop
import HuntModel
import HuntSearch
import HuntStories
import Posix
import Supervision
import Workload

/// Runs a story once: resets the cluster, warms it up and plays the story. Then it reads from the nodes, writes to
/// them and reads again, until the verdict is final.
final class Life {
    /// How long after healing a life begins to measure the machine's load. Most lives end earlier, and save that work.
    private static let timeBeforeWatchingLoad: Duration = .seconds(1)
    /// How often a story is checked for what `never` forbids.
    private static let watchInterval: Duration = .milliseconds(200)
    private static let maxPauseAfterBurst: Duration = .seconds(1)
    /// Without a burst, hardly more requests than these overlap at one node.
    private static let usualClients = 2

    private(set) var attempt: Attempt
    var story: Story { attempt.story }
    private var isSuspended = false
    private var isStartingClients = false
    let cluster: HuntedCluster
    private(set) var member: Crowd.Member
    private let began = MonotonicClock.now()
    private var warmUp: WarmUp?
    /// Whether the reset has succeeded.
    private(set) var hasReadyNodes = false
    private(set) var start: WarmUp.Start?
    private var player: StoryPlayer?
    private var watch: ForbiddenLineScanner?
    /// The last message of earlier lives.
    private var messageCursor = 0
    private var origin = Instant.origin
    /// The attempts to write after healing.
    private var writes: [Call] = []
    /// The history up to the acknowledged one of these.
    private var untilWrite = History()
    private var leader = NodeName.first
    private var wasBusy: (() -> Bool)?
    private lazy var timer = DeadlineTimer(cluster.loop) { [unowned self] in
        if member.phase == .playing { watchStory() } else { takeNextStep() }
    }

    /// Nil while the life goes on.
    private(set) var result: Result<Breach?, Failure>?
    /// The verdict of each checker of the plan.
    private(set) var verdicts: [Verdict] = []
    /// Why a breach of this life accuses nobody: the supervisor may have made a call fail.
    private(set) var interruption: Sentence?
    private(set) var observation = Observation()
    private(set) var settling: Settling
    /// The time from the reset to the story; nil if the cluster has not come so far.
    private(set) var startDuration: Duration?
    /// The time from the reset until now, without any wait before the story.
    var duration: Duration { (startDuration ?? .zero) + (MonotonicClock.now() - origin) }
    /// The beginning of the story, in microseconds since 1970.
    private(set) var storyStart: Int64 = 0
    /// The time from healing to the latest look or write.
    private(set) var timeSinceHealing = Duration.zero
    /// The machine's load while the life has waited for its nodes.
    var load: Load { Load(isMachineBusy: wasBusy?()) }
    var history: History { observation.history }
    var breach: Breach? { if case .success(let breach) = result { breach } else { nil } }

    init(_ attempt: Attempt, in cluster: HuntedCluster, _ profile: Profile, as member: Crowd.Member) {
        self.attempt = attempt
        self.cluster = cluster
        self.member = member
        settling = Settling(
            cluster.plan.checkers,
            nodes: profile.writers.count,
            attempt.isProbe ? profile.shortWaits : profile.waits
        )
        cluster.reset(profile, for: attempt) { [unowned self] in proceed(after: $0, to: wasReset) }
    }

    /// Lets the cluster go on starting, but keeps the story from beginning. Returns false if it has begun.
    func suspend() -> Bool {
        isSuspended = player == nil && result == nil
        return isSuspended
    }

    /// Returns whether the nodes were started as another story needs them.
    func isPrepared(for other: Attempt) -> Bool {
        cluster.preparation == HuntedCluster.Preparation(for: other, cluster.profile)
    }

    /// Gives a suspended life another story.
    func resume(with attempt: Attempt, _ profile: Profile, as new: Crowd.Member) {
        self.attempt = attempt
        settling.waits = attempt.isProbe ? profile.shortWaits : profile.waits
        member = new
        isSuspended = false
        if start != nil { awaitTurn() }
    }

    /// Leaves the cluster to the next life.
    func end() {
        timer.cancel()
        (warmUp, player) = (nil, nil)
        watch = nil
        cluster.cancel()
        observation.history.clientErrors = cluster.client.processes.errorLines
    }

    /// Takes the verdict back, and goes on looking at the cluster in case it is only slow.
    func giveSecondChance() {
        settling.extendWaits(from: timeSinceHealing)
        result = nil
        timer.set(after: .zero)
    }

    func endSecondChance(at deadline: Instant) { settling.endWaits(at: deadline - origin - (history.healed ?? .zero)) }

    /// Returns the messages between the nodes in this life. Call this before the cluster is reset.
    func messages() throws(Failure) -> [NodeMessage] {
        observation.messages.isEmpty ? try cluster.messages(after: messageCursor) : observation.messages
    }

    func likeness(of breach: Breach) -> Likeness {
        Likeness(breach, in: history, of: story, writes: cluster.plan.keep.needs.writes)
    }

    /// Whether the checkers could have noticed a breach.
    var hasVerdict: Bool { interruption == nil && verdicts.first == .kept }

    /// Takes the next step, or ends the life with the failure of either step.
    private func proceed<Value>(after previous: Result<Value, Failure>, to step: (Value) throws(Failure) -> Void) {
        do {
            try step(try previous.get())
        } catch {
            let subject: Sentence = story.startsOld && start == nil ? "with the old version, " : ""
            let failure = Failure(error.exitCode, subject + error.message, advice: error.advice)
            result = .failure(start == nil ? failure.avoidingFindingCode(.configuration) : failure)
        }
    }

    private func wasReset(_ reset: ResetResult) {
        hasReadyNodes = true
        messageCursor = reset.messageCursor
        if cluster.plan.forbidsAnything {
            watch = ForbiddenLineScanner(cluster.plan, in: cluster.mesh.layout, cluster.loop)
            // The time of a line is too inexact to tell whether the node has printed it during the fault.
            watch?.mayDie = { [unowned self] node in pastFaults.contains { $0.allowsExit(of: node) } }
        }
        warmUp = WarmUp(cluster, settling.waits, habits: cluster.profile.habits) { [unowned self] in
            proceed(after: $0, to: wasWarmedUp)
        }
    }

    private func wasWarmedUp(_ start: WarmUp.Start) {
        self.start = start
        startDuration = MonotonicClock.now() - began
        if !isSuspended { awaitTurn() }
    }

    private func awaitTurn() {
        if exchange(&isStartingClients, with: true) { return }
        cluster.client.startProcesses(story.volume > 0 ? .max : Self.usualClients) { [unowned self] in
            isStartingClients = false
            if isSuspended { return }
            member.phase = .awaitingQuiet
            if !member.needsQuiet { play() }
        }
    }

    func play() {
        guard let start else { preconditionFailure("the cluster is not warmed up") }
        (origin, storyStart, member.phase) = (MonotonicClock.now(), Timestamp.microsecondsNow(), .playing)
        let hearing = { [unowned self] () throws(Failure) in try messages() }
        player = StoryPlayer(story, in: cluster, after: start, hearing: hearing, at: origin) { [unowned self] in
            proceed(after: $0, to: wasPlayed)
        }
        if let time = attempt.watch?.start { player?.watch(from: time) }
        if watch != nil { timer.set(after: Self.watchInterval) }
    }

    /// Ends the story once something forbidden has happened, so that later steps do not change the evidence.
    private func watchStory() {
        proceed(after: Result(catching: forbiddenEvent)) { forbidden in
            if forbidden == nil { timer.set(after: Self.watchInterval) } else { player?.cutShort() }
        }
    }

    private func wasPlayed(_ played: (history: History, leader: NodeName)) {
        (observation.history, leader) = played
        if history.faults.contains(where: \.kind.losesWrites) {
            observation.history.sparedFiles.formUnion(cluster.profile.sparedFiles)
        }
        member.phase = .settling
        timer.cancel()
        observation.history.healed = MonotonicClock.now() - origin
        settling.waits.burstTime = history.burstTime
        settling.waits.backlog = cluster.profile.writePace * history.openWrites
        settling.nodes = cluster.client.writers.count
        if history.hookFailure == nil { takeNextStep() } else { follow(.decided) }
    }

    // MARK: After the story

    private func takeNextStep() {
        timeSinceHealing = MonotonicClock.now() - origin - (history.healed ?? .zero)
        if wasBusy == nil, timeSinceHealing > Self.timeBeforeWatchingLoad {
            wasBusy = Machine.current?.watchProcessors()
        }
        cluster.client.processes.replacesAfterFailure = true
        if settling.next == .write { write() } else { look() }
    }

    /// Reads every key at every node, or runs the checker's command.
    private func look() {
        let keep = cluster.plan.keep
        if let command = keep.needs.command {
            return cluster.client.check(with: command, history: history.json(keep: keep.name).bytes()) {
                [unowned self] answer in
                guard answer.outcome != .unknown else {
                    return result = .failure(
                        Failure(.configuration, "\(cluster.plan.places["keep"] ?? "keep"): \(answer.text)")
                    )
                }
                observation.commandResult = answer
                looked()
            }
        }
        guard keep.needs.finalReads else { return looked() }
        cluster.client.readEverywhere(
            cluster.keys(of: story, history.calls.filter(\.isOfBurst) + writes),
            since: origin,
            // After a burst, a node may only seem to be silent or to lack values because its long answer is slow.
            in: ClientManner(
                extraTime: history.burstTimes.reduce(.zero, +) / 2,
                awaitsLastLine: settling.breach != nil && history.burstTime > .zero
            )
        ) {
            [unowned self] reads in
            if settling.hasWritten { observation.history.calls = untilWrite.calls + writes }
            observation.history.after = reads
            looked()
        }
    }

    private func looked() {
        let step = settling.looked(observation, at: timeSinceHealing)
        // A write that has arrived is no part of a finding, and must not cover up how little the story has shown.
        if settling.hasWritten, settling.breach == nil { observation.history = untilWrite }
        if step == .write { write() } else { follow(step) }
    }

    private func write() {
        let members = cluster.client.writers
        let first = members[((members.firstIndex(of: leader) ?? 0) + writes.count) % members.count]
        let value = OwnWrite.afterHealing.value(writes.count)
        let unused =
            cluster.profile.hasKeyForEachWrite ? (1...).first { !story.keys.contains(ClientRequest.key($0)) } : nil
        let key = ClientRequest.key(unused ?? 1)
        cluster.client.call(.write(value), key: key, trying: [first] + members, since: origin) { [unowned self] write in
            observation.history.after.removeAll { !$0.isRead && $0.node == write.node }
            observation.history.after.append(write)
            writes.append(write)
            untilWrite = history
            follow(settling.wrote(observation, at: timeSinceHealing))
        }
    }

    private func follow(_ step: Settling.Step) {
        proceed(after: Result(catching: forbiddenEvent)) { forbidden in
            guard step == .decided || forbidden != nil else {
                // Checking thousands of values holds up the clients of all other lives.
                let rest = story.volume > 0 ? min(timeSinceHealing / 2, Self.maxPauseAfterBurst) : .zero
                return timer.set(after: max(rest, timeForBacklog, Waits.pause(afterWaiting: timeSinceHealing)))
            }
            let conclude = { [unowned self] in result = Result(catching: verdict) }
            if let watch { watch.finish(done: conclude) } else { conclude() }
        }
    }

    /// The pause between a write that has timed out and the next write. An immediate retry would keep the program's
    /// queue full.
    private var timeForBacklog: Duration {
        guard settling.next == .write, writes.last?.answer.isFromNode == false else { return .zero }
        return max(cluster.profile.writePace, settling.waits.backlog - timeSinceHealing)
    }

    private func forbiddenEvent() throws(Failure) -> ForbiddenEvent? {
        try watch?.event(since: origin) { () throws(Failure) in try crashes() }
    }

    /// Returns the exits that no fault allows.
    private func crashes() throws(Failure) -> [History.Crash] {
        let faults = pastFaults
        var crashes = try cluster.crashes(origin: storyStart).filter { crash in
            !faults.contains { $0.excusesExit(of: crash.node, at: crash.at) }
        }
        for (index, crash) in crashes.enumerated() where [.error, .unclear].contains(crash.blame) {
            let isExcused = faults.contains { fault in
                fault.excusesError(of: crash.node, at: crash.at, among: faults)
                    || crash.blame == .unclear && fault.mayAskForExit(before: crash.at)
            }
            // Unlike a user's test, the hunt knows that it has not asked for this exit.
            crashes[index].blame = isExcused ? .nothing : .error
        }
        return crashes
    }

    private var pastFaults: [PastFault] { member.phase == .playing ? player?.pastFaults ?? [] : history.faults }

    /// Throws if a node seems unavailable only because the user's client keeps exiting.
    private func refuseExitOfClient(in breach: Breach) throws(Failure) {
        guard case .availability = breach.property, history.crashes.isEmpty,
            let call = breach.witnesses.first(where: \.answer.isExitOfClient)
        else { return }
        throw Failure(
            .configuration,
            Sentence(cluster.plan.prefix(forRequest: "client"))
                + "the client keeps exiting, so it is unknown whether \(node: call.node) works\n"
                + "request: \(cluster.client.text(of: call))\n\(call.answer.sentence)",
            advice:
                "Fix the client. If the server causes this error, make the client catch the error "
                + #"and answer {"outcome": "unknown"}"#
        )
    }

    private func verdict() throws(Failure) -> Breach? {
        if cluster.plan.needsMessages { observation.messages = try messages() }
        observation.history.crashes = try crashes().filter { $0.at >= .zero }
        observation.history.forbidden = try forbiddenEvent()
        observation.unreadLog = watch?.unreadLog
        let (all, breach) = settling.verdicts(on: observation)
        verdicts = all
        let sent = breach?.messages.last.flatMap { Timestamp.microseconds(in: $0.time) }
        guard var found = breach, cluster.profile.isSurveyed || history.forbidden != nil else { return nil }
        interruption = try cluster.status().interruptions.first
        if interruption != nil { return nil }
        try refuseExitOfClient(in: found)
        let event = history.forbidden?.at ?? sent.map { .microseconds($0 - storyStart) }
        if let event { found.precedingFault = story.latestFault(before: event, in: history) }
        // The times of exits are rounded down to milliseconds.
        found.time =
            event.map { $0 + .milliseconds(1) }
            ?? (found.property == .safety ? found.witnesses.map(\.ended).max() : nil)
        found.lastStep = found.time.flatMap { story.lastStep(before: $0, in: history) }
        return found
    }
}
