import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import NodeDisk
import Planning
import Posix
import Supervision
import WireCalls

/// One node of the cluster, as the daemon supervises it.
///
/// The node passes each event to its ``NodeLifecycle``, and carries out what that decides. Its ``Spawner`` starts and
/// signals the processes, and its ``NodeDriver`` talks to the program.
package final class Node {
    enum Event {
        /// A process was spawned or adopted.
        case launched
        case settingsChanged(from: NodeSettings)
        /// The state may have changed.
        case changed
        /// The driver has news for somebody who waits.
        case answered
        case exited(ExitStatus)
        /// Its last process has exited, so nothing uses its folder.
        case vacated
        /// The node is removed, and its last process has exited.
        case removed
    }

    /// What all nodes of a cluster share.
    struct Services {
        let loop: EventLoop
        let layout: Layout
        let loopback: Loopback
        let events: EventLog
        unowned let platform: any Platform
        unowned let gate: StartGate
        /// False if the daemon only stops nodes. Its configuration is then not worth recording.
        let mayStart: Bool
        let allNodes: () -> [Node]
        let labels: () -> NodeLabels
        let roleChanged: () -> Void
        let report: (Node, Event) -> Void
        /// Does some work once the cluster has handled all events that were reported so far. That is usually at once.
        let afterReportedEvents: (@escaping () -> Void) -> Void
    }

    private static let healthGrain: Duration = .milliseconds(100)
    /// How long an app's stop waits for a restarting database, counted from the database's exit. A misconfigured database
    /// may never become ready.
    private static let returnTimeout: Duration = .seconds(10)

    let services: Services
    /// The settings that the node's process was started with. While it has no process, these equal ``wanted``.
    package private(set) var settings: NodeSettings
    /// The settings for the node's next process. They differ from ``settings`` while an update waits for the old
    /// process to exit, and after this daemon has taken over a process that an older cluster.yaml has started.
    package private(set) var wanted: NodeSettings
    /// The cluster.yaml from which ``wanted`` came.
    private(set) var configuration: LoadedConfiguration
    /// The variables that the next process inherits.
    private(set) var environment: [String: String]
    /// The record of the latest start, also of one under an earlier daemon; nil if no start is known.
    private(set) var knownStart: StartRecord?
    let folder: FolderIdentity
    private(set) var options: SupervisionOptions
    package private(set) var lifecycle: NodeLifecycle
    package private(set) lazy var spawner = services.platform.makeSpawner(for: self)
    package private(set) lazy var driver = services.platform.makeDriver(for: self)
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in deadlineReached() }
    private var random = SystemRandomNumberGenerator()

    /// The latest offset of the wall clock. It ends with the process that has got it.
    private var movedClock: (spawn: SpawnID, seconds: Int)?
    /// When the latest `kill --for` ends.
    private var endOfDowntime: Instant?
    /// When a request has restarted the node; nil once it is ready again.
    private var restartedAt: Instant?
    private(set) var stopPurpose = StopPurpose.request
    private(set) var history = ExitHistory()
    /// The position in the log at which the latest process of a user's program began to write; 0 if it was adopted.
    private(set) var logStart: Int64 = 0
    /// Whether the node has had a process under this daemon since the latest reset.
    package private(set) var hasRun = false
    /// Whether the node is a job, and its latest run has succeeded.
    package private(set) var isDone = false
    /// The ids of the folders on which the job has succeeded.
    private(set) var succeededOn: Set<String> = []
    /// Nil unless the job may get a process although it has `job: once`.
    private(set) var permit: JobPermit?
    /// How far the node has joined the cluster, according to the hooks.
    package private(set) var membership = Membership.new
    /// Whether the hook `removed` was begun ahead of the removal.
    private(set) var isDeparting = false
    /// Whether the folder stays when the node is removed.
    private(set) var keepsFolder = false
    /// Whether the node has the mark of `keep_data`; see ``DataMarks``.
    private(set) var isMarked: Bool
    private(set) var ledger = ChangeLedger()

    init(
        _ settings: NodeSettings,
        from configuration: LoadedConfiguration,
        folder: FolderIdentity,
        past: LifecycleRecord,
        _ options: SupervisionOptions,
        _ services: Services
    ) {
        wanted = settings
        self.settings = settings
        self.configuration = configuration
        environment = configuration.environment
        self.folder = folder
        isMarked = settings.keepsData == true
        self.options = options
        self.services = services
        lifecycle = NodeLifecycle(policy: options.policy(of: settings), record: past)
    }

    package var name: NodeName { wanted.name }
    package var state: NodeState { lifecycle.state }
    package var process: LatestProcess? { spawner.process }
    package var loop: EventLoop { services.loop }
    /// Whether any process is left, even if the first has exited.
    var hasAnyProcess: Bool { hasProcess || spawner.record != nil }
    /// Whether its processes are being stopped or cleared away.
    var isEnding: Bool { state == .stopping || state == .backoff && hasAnyProcess }
    var isRunningJob: Bool { settings.isJob && state == .starting && hasProcess }
    /// The record of the latest start. A node that has never run counts as started with what it has now.
    var lastStart: StartRecord { knownStart ?? StartRecord(settings: settings, configuration: configuration) }
    var folderPath: String { services.layout.nodePath(name) }
    var workingPath: String { settings.workingPath(in: services.layout) }
    var logPath: String { services.layout.logPath(of: name) }
    package var stored: StoredNode { StoredNode(settings: wanted, folder: folder) }

    /// Returns where the daemon finds one of the node's ports, in the order in which it should try.
    func addresses(of port: Int) -> [SocketAddress] {
        services.loopback.actualAddresses(of: name, port: UInt16(clamping: port))
    }

    /// Returns the last lines that the latest process has logged. It does not wait for a rotation of the log.
    ///
    /// - Parameter start: an earlier position in the log, to include a process that has been replaced.
    func latestOutput(lines count: Int, from start: Int64? = nil) -> [String] {
        LogFile(of: name, at: logPath, timeout: .zero).tail(lines: count, from: start ?? logStart).map(\.text)
    }

    func report(_ event: Event) { services.report(self, event) }

    /// Records an event that commands print while they wait.
    func warn(_ problem: Sentence, advice: Sentence) {
        services.events.record(.warning, node: name, message: "\(node: name): \(problem). \(advice)")
    }

    // MARK: Requests

    /// Passes an event to the lifecycle and carries out the actions it returns.
    package func handle(_ event: (inout NodeLifecycle) -> [LifecycleAction]) { carryOut(event(&lifecycle)) }

    package func start() { handle { $0.startRequested(at: loop.now) } }
    func restart() { handle { $0.restartRequested(at: loop.now) } }
    func remove() { handle { $0.removeRequested(at: loop.now) } }

    func stop(for purpose: StopPurpose) {
        stopPurpose = purpose
        permit = nil
        history.stopMishaps = []
        history.hasEndedByItself = false
        handle { $0.stopRequested(at: loop.now) }
    }

    /// Sends a signal to the main process, for `kill --signal`. The node's state changes only if the process exits.
    package func send(_ signal: Signal) throws(APIError) {
        guard process?.isReaped == false else {
            throw APIError(.conflict, "cannot signal \(node: name): it is not running")
        }
        try withAPIError(.internalError, "cannot signal \(node: name)") { try spawner.signalMainProcess(signal) }
        if [.terminate, .interrupt, settings.lifecycle.stop.signal].contains(signal) {
            history.wasSignalledToExit = true
        }
        services.events.record(.nodeState, node: name, message: "\(node: name): got \(signal), as requested")
    }

    func expectReturn() { restartedAt = hasRun && wanted.role != nil && !wanted.isJob ? loop.now : nil }

    /// Until when the later roles wait for this node to come back from a restart; nil if they do not.
    var returnDeadline: Instant? {
        guard let restartedAt, isWanted else { return nil }
        // `stop.timeout` bounds the time that the old process takes.
        if lifecycle.isRestarting { return .distantFuture }
        let end = max(restartedAt, lifecycle.lastExit?.at ?? restartedAt) + Self.returnTimeout
        return loop.now < end && (state == .starting || isEnding) ? end : nil
    }

    /// Prepares the node for a stop signal that it gets in this turn, together with others. Returns whether it is held.
    @discardableResult
    func holdForStop() -> Bool { [.starting, .ready, .unready].contains(state) && spawner.holdUntilSignalled() }

    /// Replaces a process that can no longer work, unless the node is to stop anyway.
    func restartIfWanted(warning: String) {
        guard isWanted else { return }
        services.events.record(.warning, node: name, message: "\(node: name): \(warning)")
        restart()
    }

    /// Forgets the restarts, exits, membership and id of a stopped node, as if it had never run.
    func forgetPast(continuingWith options: SupervisionOptions) {
        self.options = options
        let past = LifecycleRecord(lastSpawn: lifecycle.record.lastSpawn)
        lifecycle = NodeLifecycle(policy: options.policy(of: settings), record: past)
        history = ExitHistory()
        ledger = ChangeLedger()
        hasRun = false
        isDone = false
        membership = .new
        isDeparting = false
        if wanted.id != .unused { setID(.awaited) }
    }

    // MARK: News from other parts

    /// Takes over what an earlier daemon has recorded, apart from the processes.
    ///
    /// - Parameter earlier: the configuration of the latest start, if it is known.
    func recall(_ recorded: NodeRecord, startedWith earlier: LoadedConfiguration?) {
        history.exitedAt = recorded.lastExit?.at
        keepsFolder = recorded.keepsFolder
        membership = recorded.membership
        isDone = recorded.isDone
        isMarked = isMarked || recorded.isMarked
        succeededOn = recorded.succeededOn
        guard let earlier else { return }
        var settings = earlier.plan.node(recorded)
        settings.id = wanted.id
        knownStart = StartRecord(
            settings: settings,
            configuration: earlier,
            inputs: recorded.inputs,
            commandOfLastRun: recorded.commandOfLastRun
        )
    }

    /// Marks a job as done without running it, so that the later roles start. The job must have no process.
    func skip() {
        isDone = true
        let past = LifecycleRecord(intent: .stopped, lastSpawn: lifecycle.record.lastSpawn)
        lifecycle = NodeLifecycle(policy: lifecycle.policy, record: past)
        if services.mayStart { recordStart() }
        report(.changed)
    }

    func setPermit(_ permit: JobPermit?) { self.permit = permit }

    /// Takes the value of `keep_data` from cluster.yaml. Only an explicit `false` removes the mark.
    func updateKeepDataMark(from latest: LoadedConfiguration) {
        let new = latest.settings(for: self)
        if latest.plan.hasRole(of: new) {
            isMarked = new.keepsData ?? isMarked
        } else if latest.plan.keepsData == true {
            isMarked = true
        }
    }

    /// Takes the id that the hook `init` has printed.
    func identify(as id: String) { setID(.known(id)) }
    func advance(to membership: Membership) { self.membership = membership }
    func beginDeparture() { isDeparting = true }
    /// Spares the folder when the node is removed. No later request can undo that.
    func keepFolder() { keepsFolder = true }
    /// Records the current end of the log, so that error reports quote only the output of the next process.
    func markLogStart() { logStart = LogFile(of: name, at: logPath, timeout: .zero).end }
    /// Records why the latest process has ended; nil if nobody knows, or if the cause has been removed.
    func explainExit(_ explanation: LastExit.Explanation?) { history.explanation = explanation }
    func blameExit(on blame: ExitBlame) { history.blame = blame }

    // MARK: The ledger of changes

    func recordPendingChanges(_ changes: [Change]) { ledger.pending = changes }
    func recordAppliedChanges(_ applied: AppliedChanges) { ledger.applied = applied }
    func clearAppliedChanges() { ledger.applied = AppliedChanges() }
    func recordMappedFiles(_ mapped: MappedFiles) { ledger.mapped = mapped }
    func delayCopy(_ copy: DelayedCopy) { ledger.delayedCopy = copy }
    func takeDelayedCopy() -> DelayedCopy? { ledger.delayedCopy.take() }
    func recordCopyFailure(_ reason: Sentence?) { ledger.copyFailure = reason }

    // MARK: Settings

    /// Sets what the next process is started with.
    func setWanted(_ new: NodeSettings, from configuration: LoadedConfiguration) {
        guard configuration.plan.hasRole(of: new) else { return }
        if exchange(&wanted, with: new).role != new.role { services.roleChanged() }
        setID(new.id)
        self.configuration = configuration
        environment = configuration.environment
        if !hasAnyProcess { return switchSettings(to: new) }
        // A user who has raised `stop.timeout` wants that for this stop, unless it is meant for another program.
        guard new.worker.command == settings.worker.command else { return }
        var policy = lifecycle.policy
        policy.stop = new.lifecycle.stop
        setPolicy(policy)
    }

    /// Applies settings that differ only in keys that need no new process, such as `health`.
    func applyWithoutRestart(_ new: NodeSettings, from configuration: LoadedConfiguration) {
        guard configuration.plan.hasRole(of: new) else { return }
        // The program may read variables that cluster.yaml does not name, and needs them again after a crash.
        let inherited = environment
        setWanted(new, from: configuration)
        environment = inherited
        knownStart?.follow(new, from: configuration)
        guard new != settings else { return }
        let old = exchange(&settings, with: new)
        setPolicy(options.policy(of: new))
        report(.settingsChanged(from: old))
        if old.lifecycle.health != new.lifecycle.health || old.readiness != new.readiness {
            driver.healthPolicyChanged()
        }
    }

    /// The id belongs to the node and not to one of its processes, so a new id is no reason for a restart.
    private func setID(_ id: NodeSettings.ID) {
        settings.id = id
        wanted.id = id
        knownStart?.settings.id = id
    }

    /// Changes the ``settings``. The node must have no process.
    private func switchSettings(to specification: NodeSettings) {
        var new = specification
        new.id = wanted.id
        // The network applies a new region or NAT at once. A built-in node learns only at its start whether it is public.
        new.place = wanted.place
        if new.traits.discoversPeers { new.place.isPublic = specification.isPublic }
        guard new != settings else { return }
        let old = exchange(&settings, with: new)
        var policy = options.policy(of: wanted)
        policy.stop = new.lifecycle.stop
        policy.health = options.policy(of: new).health
        setPolicy(policy)
        driver = services.platform.makeDriver(for: self)
        report(.settingsChanged(from: old))
    }

    private func setPolicy(_ policy: LifecyclePolicy) {
        let actions = lifecycle.policyChanged(to: policy, at: loop.now)
        if !actions.isEmpty { carryOut(actions) }
    }

    // MARK: The record of the latest start

    private func scanInputs() -> ProgramInputs { services.platform.inputs(of: settings, environment: environment) }

    private func recordStart() {
        let lastBuild = settings.hooks.build == nil ? nil : BuildResult.lastSuccess(in: services.layout)
        let hasSameSources = knownStart?.settings.sources == settings.sources
        let inputs = scanInputs().record(
            after: hasSameSources ? knownStart?.inputs : nil,
            unbuilt: lastBuild?.interval(until: .now())
        )
        knownStart = StartRecord(
            settings: settings,
            configuration: configuration,
            inputs: inputs,
            time: .now(),
            isOfEarlierDaemon: false
        )
        recordMembers()
    }

    /// Records that the node's lists of peers contain the present members.
    func recordMembers() {
        let members = settings.lists.isEmpty ? nil : NodeRoster(services.allNodes().map(\.wanted))
        knownStart?.members = members
    }

    private func recordAdoption(ofStartAt time: Timestamp) {
        var start = lastStart
        start.complete(with: scanInputs(), startedAt: time)
        knownStart = start
    }

    /// Records which of the files that were absent at the start are outputs of the process that has just exited.
    private func recordOutputs() {
        guard let atStart = knownStart?.inputs else { return }
        guard settings.isJob || atStart.values.contains(where: { !$0.exists }) else { return }
        let settled = scanInputs().settling(atStart, isJob: settings.isJob)
        knownStart?.inputs = settled
    }

    /// Drops what the ledger says about the previous process, and tells the cluster about the new one.
    private func noteLaunch() {
        ledger.pending = []
        ledger.mapped.forgetProcesses()
        report(.launched)
    }

    // MARK: From an exit to the next process
    //
    // A crash passes through the next four steps, from top to bottom. Each tells the `NodeLifecycle` what has happened,
    // and `carryOut` does what the lifecycle returns. The action `.verifyGroupEmpty` leads to step 2, and the action
    // `.spawn` to steps 3 and 4. The spawner and the gate only answer questions. They call back only if the answer was
    // "not yet".

    /// Step 1: the main process has exited. The lifecycle decides whether and when the node restarts, and has the
    /// remaining processes killed.
    func mainProcessExited(_ id: SpawnID, _ status: ExitStatus) {
        // A process that exited while no daemon was running has never had a driver.
        let wasWatched = process != nil
        if wasWatched {
            // Many programs exit once the hook `removed` has told the others, and must not start again.
            if isDeparting, state != .stopping { stop(for: .request) }
            if let reason = history.crashWhileStopping(status) { reportCrashWhileStopping(reason) }
            driver.exited(status)
            report(.exited(status))
        }
        // A job that exits with 0 at the stop signal has not finished its work.
        isDone = settings.isJob && status.isSuccess && state != .stopping
        if isDone { succeededOn.formUnion(foldersOfServers.values.joined()) }
        if state != .stopping, wasWatched { recordOutputs() }
        history.exited(at: Timestamp.now(), logStart: logStart)
        handle { $0.exited(id, status: status, at: loop.now, using: &random) }
    }

    /// Step 2: checks whether the remaining processes have exited too. If not, it is called again later. If so, the
    /// lifecycle asks for a new process, either at once or after its backoff.
    func checkRemainingProcesses(of id: SpawnID) {
        guard spawner.releaseIfAllExited() else {
            handle { $0.groupNotEmpty(id, at: loop.now) }
            return
        }
        // An update that has been waiting takes effect here. `Cluster` passes `.vacated` to `TemplateCopier`, which copies
        // the new files. Then the node switches to its new settings.
        report(.vacated)
        switchSettings(to: wanted)
        handle { $0.groupEmptied(id, at: loop.now) }
    }

    /// Step 3: asks the ``StartGate`` whether a new process may start. A node's first start skips steps 1 and 2.
    private func requestProcess(_ id: SpawnID) {
        isDone = false
        // Wait until the cluster has handled the event `.vacated` from step 2. During an update, its handler copies the
        // files that the new process needs.
        services.afterReportedEvents { [self] in
            if let answer = services.gate.admit(self, id) { follow(answer, for: id) }
        }
    }

    /// Does what the gate has answered. The gate calls this itself for a node that had to wait.
    func follow(_ answer: StartGate.Answer, for id: SpawnID) {
        switch answer {
        case .start: spawn(id)
        case .skipJob: skipRun(id)
        case .refuse(let reason): spawnFailed(id, .permanent(reason.plain), refusal: reason)
        }
    }

    /// Step 4: creates the process.
    private func spawn(_ id: SpawnID) {
        // The program's files are scanned before the spawn. Afterwards, a file that the new process has just created
        // would be mistaken for one of its inputs.
        recordStart()
        do {
            try spawner.spawn(id)
        } catch {
            return spawnFailed(id, error)
        }
        hasRun = true
        noteLaunch()
        handle { $0.spawned(id, at: loop.now) }
        if let process { driver.attach(to: process) }
    }

    // MARK: Other news of processes

    /// Cancels the start of a job that is waiting for its process, and marks the job as done.
    private func skipRun(_ id: SpawnID) {
        recordStart()
        isDone = true
        stop(for: .request)
        spawnFailed(id, .permanent("the job was skipped"))
    }

    private func spawnFailed(_ id: SpawnID, _ failure: SpawnFailure, refusal: Sentence? = nil) {
        markLogStart()
        history.logStart = logStart
        history.explanation = nil
        history.refusal = refusal
        handle { $0.spawnFailed(id, failure, at: loop.now, using: &random) }
    }

    /// Takes over the processes that an earlier daemon has left, and returns whether there are any.
    ///
    /// - Parameter restartsLost: false leaves the node stopped if its process has exited meanwhile.
    func adopt(_ recorded: NodeRecord, in record: ClusterRecord, restartsLost: Bool) throws(SystemCallError) -> Bool {
        if let knownStart, recorded.process != nil { switchSettings(to: knownStart.settings) }
        let survivor = try spawner.adopt(recorded, in: record)
        // The record tells nothing of a process that is newer than it.
        if survivor == nil || survivor?.kind == .unrecorded { switchSettings(to: wanted) }
        guard let survivor else { return false }
        hasRun = restartsLost || process != nil
        isDone = false
        let now = loop.now
        let isPaused = recorded.intent == .paused && process != nil
        if process != nil {
            if services.mayStart { recordAdoption(ofStartAt: survivor.startedAt) }
            noteLaunch()
        }
        handle {
            $0.adopted(survivor.spawn, startedAt: Instant(of: survivor.startedAt, now: now), paused: isPaused, at: now)
        }
        if let process { driver.attach(to: process) }
        if survivor.kind != .unrecorded { movedClock = (survivor.spawn, recorded.clockOffsetSeconds) }
        history.wasAskedToStop = recorded.isStopping && survivor.kind != .unrecorded
        switch recorded.intent {
        case .stopped, .failed: stop(for: .request)
        case .removed: remove()
        case .created, .running, .paused: if !hasRun { stop(for: .request) }
        }
        if case .lost(let hasLeftOthers) = survivor.kind {
            if hasLeftOthers { handle { $0.survivorsFound(at: now) } }
            spawner.mainProcessExited(survivor.spawn, .unknown)
        }
        return true
    }

    /// How far the wall clock of the node's present processes has been moved.
    var clockOffsetSeconds: Int {
        guard let movedClock, movedClock.spawn == lifecycle.process else { return 0 }
        return movedClock.seconds
    }

    func noteClock(of spawn: SpawnID, movedBy seconds: Int) {
        guard movedClock?.spawn != spawn || movedClock?.seconds != seconds else { return }
        movedClock = (spawn, seconds)
        services.report(self, .changed)
    }

    /// Whether the node's next start waits for the end of a `kill --for`, and not for the restart policy.
    package var isKeptDown: Bool { endOfDowntime != nil && lifecycle.nextRestart == endOfDowntime }

    /// Kills the node, and restarts it at `end`. Without an `end`, the restart policy decides.
    func kill(until end: Instant?) {
        if let end { endOfDowntime = end }
        handle { $0.killRequested(at: loop.now, restUntil: end) }
    }

    /// Passes on a heartbeat of the process. This is the most frequent event and causes no actions.
    func heartbeat() {
        if let id = lifecycle.process { lifecycle.heartbeat(id, at: loop.now) }
    }

    func readinessChanged(_ isReady: Bool) {
        guard let id = process?.spawn else { return }
        handle { isReady ? $0.becameReady(id, at: loop.now) : $0.becameUnready(id, at: loop.now) }
    }

    // MARK: Actions

    /// Actions cause further events, and inlining that recursion takes a sixth of the time to optimise this module.
    @inline(never)
    private func carryOut(_ actions: [LifecycleAction]) {
        for action in actions {
            switch action {
            case .spawn(let id): requestProcess(id)
            case .signal(let signal, let id): spawner.send(signal, to: id)
            case .killGroup(let id): spawner.send(.kill, to: id)
            case .verifyGroupEmpty(let id): checkRemainingProcesses(of: id)
            case .arm(let deadline): arm(deadline)
            case .disarm: timer.cancel()
            // The process has already exited; the lifecycle adopts it only to handle that.
            case .report(.adopted) where process == nil: break
            case .report(let news): record(news)
            // NodeRequests has told the user already.
            case .refuse: break
            case .removed: report(.removed)
            }
        }
        if lifecycle.isAtRest { spawner.cameToRest() }
        // The name of a removed node may belong to another one already.
        if !lifecycle.isRemoved { report(.changed) }
    }

    private func record(_ news: LifecycleReport) {
        history.note(news)
        if isDone {
            guard case .stopped = news else { return }
            return services.events.record(
                .nodeState,
                node: name,
                message: "\(node: name): done",
                state: state,
                isDone: true
            )
        }
        switch news {
        case .killing(_, let reason) where reason.missedDeadline != nil:
            // What a silent process was doing cannot be found out after its exit.
            history.hung(reason, complaint: driver.complaint, activity: spawner.hangInspector?.activityAndLastLine)
            driver.hung(reason)
        case .killing(_, .stopTimedOut(let time)) where stopPurpose != .shutdown && options.warnsOfKills:
            warn(
                "did not exit within \(time.brief) and was killed, so it may not have saved its data",
                advice: "If it needs longer, raise stop.timeout"
            )
        case .started, .adopted: stopPurpose = .request
        case .ready:
            restartedAt = nil
            spawner.becameReady()
        default: break
        }
        var message = news.message(about: name, at: loop.now, after: history.missedDeadline, refusal: history.refusal)
        if case .killing = news, let hung = history.hung { message += "; \(hung)" }
        // The answer to `down` names the nodes that crash meanwhile.
        let crash = history.crash(in: news, countingStops: stopPurpose != .shutdown)
        services.events.record(
            .nodeState,
            code: news.eventCode,
            node: name,
            message: message,
            state: state,
            crash: crash,
            exit: history.exit(in: news)
        )
    }

    private func reportCrashWhileStopping(_ reason: String) {
        guard stopPurpose != .shutdown else { return }
        let message: Sentence =
            "\(node: name): \(reason), so it may not have saved its data. "
            + "Find out why with: supervisor logs \(node: name)"
        // A restart has no report of the stop, which would otherwise carry the crash.
        services.events.record(.warning, node: name, message: message, crash: isWanted ? Sentence(reason) : nil)
    }

    // MARK: Time

    private func arm(_ deadline: Deadline) {
        let instant =
            switch deadline.purpose {
            // The spawner tells when the group is empty; the timer is only a fallback.
            case .groupCheck: max(deadline.at, loop.now + .seconds(1))
            // Workers send heartbeats at the same time, so their deadlines can share one turn of the loop.
            case .health: deadline.at.roundedUp(to: Self.healthGrain)
            // The timeout counts from now, because a turn that stops or starts a thousand nodes takes seconds.
            case .stop, .startup: deadline.at + loop.timeInTurn
            case .restart: deadline.at
            }
        timer.set(to: min(instant, spawner.hangInspector?.nextSample?.roundedUp(to: Self.healthGrain) ?? instant))
    }

    private func deadlineReached() {
        if !driver.isHealthChecked { heartbeat() }
        spawner.hangInspector?.sampleIfDue()
        if let deadline = lifecycle.deadline, loop.now < deadline.at { return arm(deadline) }
        let hungTime = spawner.hangInspector?.hungTimeAtDeadline()
        handle { $0.deadlineReached(at: loop.now, hungTime: hungTime) }
    }
}
