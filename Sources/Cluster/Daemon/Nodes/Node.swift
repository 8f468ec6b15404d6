import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls

/// Carries out what a node's ``NodeLifecycle`` decides: with a ``Spawner`` for its processes, and a ``NodeDriver`` for
/// its program. It knows no other node.
final class Node {
    enum Event {
        /// The node waits until ``spawn(_:)`` or ``spawnFailed(_:_:)`` is called.
        case wantsProcess(SpawnID)
        /// A process was spawned or adopted.
        case launched
        case settingsChanged(from: NodeSettings)
        /// The state may have changed.
        case changed
        /// The driver has news for somebody who waits.
        case answered
        case exited(ExitStatus)
        /// The node is a job, and has just finished its work.
        case succeeded
        /// Its last process has exited, so nothing uses its folder.
        case vacated
        /// The node is removed, and its last process has exited.
        case removed
    }

    enum StopPurpose {
        case request, reset, shutdown
    }

    /// What all nodes of a cluster share.
    struct Services {
        let loop: EventLoop
        let layout: Layout
        let loopback: Loopback
        let events: EventLog
        unowned let platform: any Platform
        /// False if the daemon only stops nodes. Its configuration is then not worth recording.
        let mayStart: Bool
        let allNodes: () -> [Node]
        let report: (Node, Event) -> Void
    }

    /// What a process was started with.
    struct Start {
        var settings: NodeSettings
        var configuration: Configuration
        /// Nil if they are unknown.
        var inputs: RecordedInputs?
        /// Nil for a process that had ended before this daemon came.
        var time: Timestamp?
        var isOfEarlierDaemon = true
        /// The nodes that the lists in its command and variables were made of; nil if cluster.yaml has no lists.
        var members: NodeRoster?
        /// The command that a job with `job: once` has run, if ``settings`` have followed an edit of it since.
        var commandOfLastRun: [String]?
    }

    private static let healthGrain: Duration = .milliseconds(100)
    /// For how long after its exit a restarted store delays the stop of an app. A store with a mistake may never get ready.
    private static let returnTimeout: Duration = .seconds(10)

    let services: Services
    /// The specification of the node's next process.
    private(set) var planned: NodeSettings {
        didSet {
            settings.id = planned.id
            started?.settings.id = planned.id
        }
    }
    /// The configuration from which ``planned`` derives.
    private(set) var configuration: Configuration
    /// The variables that its next process inherits.
    private(set) var environment: [String: String]
    /// The specification of the present process. It differs from ``planned`` for one that was adopted, or that an update
    /// is about to replace.
    private(set) var settings: NodeSettings
    /// The latest start, also that of an earlier daemon; nil if none is known.
    private(set) var started: Start?
    let folder: FolderIdentity
    private(set) var options: SupervisionOptions
    private(set) var lifecycle: NodeLifecycle
    private(set) lazy var spawner = services.platform.makeSpawner(for: self)
    private(set) lazy var driver = services.platform.makeDriver(for: self)
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in deadlineReached() }
    private var random = SystemRandomNumberGenerator()

    /// When a request has restarted the node; nil once it is ready again.
    private var restartedAt: Instant?
    private(set) var stopPurpose = StopPurpose.request
    private(set) var history = ExitHistory()
    /// Whether the node has had a process under this daemon since the latest reset.
    private(set) var hasRun = false
    /// Whether the node is a job, and its latest run has succeeded.
    private(set) var isDone = false
    /// Whether the user has asked for this job by its name, as in `supervisor start seed`. A job with `job: once` needs
    /// such a request to run on a store that already exists.
    private(set) var isRequested = false
    /// How far the node has joined the cluster, according to the hooks.
    private(set) var membership = Membership.new
    /// Whether the hook `removed` was begun ahead of the removal.
    private(set) var isDeparting = false
    /// Whether the folder stays when the node is removed.
    private(set) var keepsFolder = false
    /// Whether the node has the mark of `keep_data`; see ``DataMarks``.
    private(set) var isMarked: Bool
    /// The ``Comparer`` and ``Update`` write their results here. The node only reads them for its status.
    private(set) var ledger = ChangeLedger()

    init(
        _ settings: NodeSettings,
        from configuration: Configuration,
        folder: FolderIdentity,
        past: LifecycleRecord,
        _ options: SupervisionOptions,
        _ services: Services
    ) {
        planned = settings
        self.settings = settings
        self.configuration = configuration
        environment = configuration.environment
        self.folder = folder
        isMarked = settings.keepsData == true
        self.options = options
        self.services = services
        lifecycle = NodeLifecycle(policy: options.policy(of: settings), record: past)
    }

    var name: String { planned.name }
    var number: Int { planned.number }
    var state: NodeState { lifecycle.state }
    var process: LatestProcess? { spawner.process }
    var loop: EventLoop { services.loop }
    /// Whether any process is left, even if the first has exited.
    var hasProcesses: Bool { hasProcess || spawner.record != nil }
    /// Whether its processes are being stopped or cleared away.
    var isEnding: Bool { state == .stopping || state == .backoff && hasProcesses }
    var isRunningJob: Bool { settings.isJob && state == .starting && hasProcess }
    /// The settings of its latest process, also of one under an earlier daemon.
    var lastSettings: NodeSettings { started?.settings ?? settings }
    var folderPath: String { services.layout.nodePath(name) }
    var workingPath: String { settings.workingPath(in: services.layout) }
    var logPath: String { services.layout.logPath(of: name) }
    var stored: StoredNode { StoredNode(settings: planned, folder: folder) }

    /// Returns where the daemon finds one of the node's ports, in the order in which it should try.
    func addresses(of port: Int) -> [SocketAddress] {
        services.loopback.actualAddresses(of: number, port: UInt16(clamping: port))
    }

    func report(_ event: Event) { services.report(self, event) }

    /// Records an event that commands print while they wait.
    func warn(_ problem: String, advice: String) {
        services.events.record(.warning, node: name, message: "\(name): \(problem). \(advice)")
    }

    // MARK: Requests

    /// Passes an event to the lifecycle and carries out the actions it returns.
    func handle(_ event: (inout NodeLifecycle) -> [LifecycleAction]) { carryOut(event(&lifecycle)) }

    func start() { handle { $0.startRequested(at: loop.now) } }
    func restart() { handle { $0.restartRequested(at: loop.now) } }
    func remove() { handle { $0.removeRequested(at: loop.now) } }

    func stop(for purpose: StopPurpose) {
        stopPurpose = purpose
        isRequested = false
        history.stopMishaps = []
        history.hasEndedByItself = false
        handle { $0.stopRequested(at: loop.now) }
    }

    func expectReturn() { restartedAt = hasRun && planned.role != nil && !planned.isJob ? loop.now : nil }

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
        services.events.record(.warning, node: name, message: "\(name): \(warning)")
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
        if planned.id != .unused { planned.id = .awaited }
    }

    // MARK: News from other parts

    /// Takes over what an earlier daemon has recorded, apart from the processes.
    ///
    /// - Parameter earlier: the configuration of the latest start, if it is known.
    func recall(_ recorded: NodeRecord, startedWith earlier: Configuration?) {
        history.exitedAt = recorded.lastExit?.at
        keepsFolder = recorded.keepsFolder
        membership = recorded.membership
        isDone = recorded.isDone
        isMarked = isMarked || recorded.isMarked
        if earlier == nil, isDone { assumeDone() }
        guard let earlier else { return }
        var settings = earlier.plan.node(recorded)
        settings.id = planned.id
        started = Start(settings: settings, configuration: earlier, inputs: recorded.inputs)
        started?.commandOfLastRun = recorded.commandOfLastRun
        refitInputs(to: settings, from: configuration)
    }

    /// Marks a job as done without running it, and records its current files as those of its last run.
    ///
    /// This is for a job whose earlier run is no longer recorded, and for one that is skipped. The job must have no process.
    func assumeDone() {
        isDone = true
        let past = LifecycleRecord(intent: .stopped, lastSpawn: lifecycle.record.lastSpawn)
        lifecycle = NodeLifecycle(policy: lifecycle.policy, record: past)
        if services.mayStart { noteStart() }
        report(.changed)
    }

    func setRequested(_ isRequested: Bool) { self.isRequested = isRequested }

    func takeMark(from latest: Configuration) {
        let wanted = wanted(by: latest)
        isMarked =
            latest.plan.describes(wanted) ? wanted.keepsData ?? isMarked : isMarked || latest.plan.keepsData == true
    }

    func mark() { isMarked = true }

    /// Takes the id that the hook `init` has printed.
    func identify(as id: String) { planned.id = .known(id) }
    func advance(to membership: Membership) { self.membership = membership }
    func beginDeparture() { isDeparting = true }
    /// Spares the folder when the node is removed. No later request can undo that.
    func keepFolder() { keepsFolder = true }
    /// Records why the latest process has ended; nil if nobody knows, or if the cause has been removed.
    func explainExit(_ explanation: LastExit.Explanation?) { history.explanation = explanation }

    // MARK: Settings

    /// Returns the settings that a configuration gives this node; the present ones if it lacks the node's role.
    func wanted(by configuration: Configuration) -> NodeSettings {
        let role = planned.role.map { NodeRole(configuration.renames.names[$0.name] ?? $0.name, index: $0.index) }
        var wanted = configuration.plan.node(number, as: role, isPrivate: planned.isPrivateByRequest)
        guard configuration.plan.describes(wanted) else { return planned }
        wanted.id = planned.id
        return wanted
    }

    /// Sets what the next process is started with.
    func plan(_ wanted: NodeSettings, from configuration: Configuration) {
        guard configuration.plan.describes(wanted) else { return }
        planned = wanted
        self.configuration = configuration
        environment = configuration.environment
        if !hasProcesses { return use(wanted) }
        // A user who has raised `stop.timeout` wants that for this stop, unless it is meant for another program.
        guard wanted.worker.command == settings.worker.command else { return }
        var policy = lifecycle.policy
        policy.stop = wanted.lifecycle.stop
        setPolicy(policy)
    }

    /// Takes settings that differ only in what the present process can follow, such as `health`.
    func follow(_ wanted: NodeSettings, from configuration: Configuration) {
        guard configuration.plan.describes(wanted) else { return }
        // The program may read variables that cluster.yaml does not name, and needs them again after a crash.
        let inherited = environment
        plan(wanted, from: configuration)
        environment = inherited
        refitInputs(to: wanted, from: configuration)
        if wanted.job == .once, let start = started, start.settings.worker.command != wanted.worker.command {
            started?.commandOfLastRun = start.commandOfLastRun ?? start.settings.worker.command
        }
        started?.settings = wanted
        started?.configuration = configuration
        guard wanted != settings else { return }
        let old = exchange(&settings, with: wanted)
        setPolicy(options.policy(of: wanted))
        report(.settingsChanged(from: old))
        if old.lifecycle.health != wanted.lifecycle.health || old.readiness != wanted.readiness {
            driver.healthPolicyChanged()
        }
    }

    /// Changes the ``settings``. The node must have no process.
    private func use(_ specification: NodeSettings) {
        var new = specification
        new.id = planned.id
        // The network applies a new region or NAT at once. A built-in node learns only at its start whether it is public.
        new.place = planned.place
        if new.traits.discoversPeers { new.place.isPublic = specification.isPublic }
        guard new != settings else { return }
        let old = exchange(&settings, with: new)
        var policy = options.policy(of: planned)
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

    private var inputs: ProgramInputs { services.platform.inputs(of: settings, environment: environment) }

    private func noteStart() {
        let built = settings.hooks.build == nil ? nil : BuildResult.lastSuccess(in: services.layout)
        let record = inputs.record(
            after: started?.settings.sources == settings.sources ? started?.inputs : nil,
            unbuilt: built?.interval(until: .now())
        )
        started = Start(settings: settings, configuration: configuration, inputs: record, time: .now())
        started?.isOfEarlierDaemon = false
        noteMembers()
    }

    func noteMembers() {
        let members = settings.lists.isEmpty ? nil : NodeRoster(services.allNodes().map(\.planned))
        started?.members = members
    }

    private func refitInputs(to job: NodeSettings, from configuration: Configuration) {
        guard job.isJob, services.mayStart else { return }
        let now = services.platform.inputs(of: job, environment: configuration.environment)
        let refitted = inputsOfLastRun(asOf: job, now, configuration.renames)
        started?.inputs = refitted
    }

    private func noteAdoption(ofStartAt time: Timestamp) {
        var start = started ?? Start(settings: settings, configuration: configuration)
        var found = inputs
        // A variable that the record lacks was unset at the start.
        if start.inputs != nil { found.all = found.all.filter { $1.path != nil } }
        start.inputs = found.completing(start.inputs ?? [:], since: time.interval(until: .now()))
        start.time = time
        started = start
    }

    // MARK: Processes

    /// Creates the process that the node has asked for.
    func spawn(_ id: SpawnID) {
        // The program's files are scanned before the spawn. Afterwards, a file that the new process has just created
        // would be mistaken for one of its inputs.
        noteStart()
        do {
            try spawner.spawn(id)
        } catch {
            return spawnFailed(id, error)
        }
        hasRun = true
        report(.launched)
        handle { $0.spawned(id, at: loop.now) }
        if let process { driver.attach(to: process) }
    }

    /// Cancels the start of a job that is waiting for its process, and marks the job as done.
    func skipRun(_ id: SpawnID) {
        noteStart()
        isDone = true
        stop(for: .request)
        spawnFailed(id, .permanent("the job was skipped"))
    }

    func spawnFailed(_ id: SpawnID, _ failure: SpawnFailure) {
        history.explanation = nil
        handle { $0.spawnFailed(id, failure, at: loop.now, using: &random) }
    }

    /// Takes over the processes that an earlier daemon has left, and returns whether there are any.
    ///
    /// - Parameter restartsLost: false leaves the node stopped if its process has exited meanwhile.
    func adopt(_ recorded: NodeRecord, in record: ClusterRecord, restartsLost: Bool) throws(SystemCallError) -> Bool {
        if let started, recorded.process != nil { use(started.settings) }
        let survivor = try spawner.adopt(recorded, in: record)
        // The record tells nothing of a process that is newer than it.
        if survivor == nil || survivor?.kind == .unrecorded { use(planned) }
        guard let survivor else { return false }
        hasRun = restartsLost || process != nil
        isDone = false
        let (now, isPaused) = (loop.now, recorded.intent == .paused && process != nil)
        if process != nil {
            if services.mayStart { noteAdoption(ofStartAt: survivor.startedAt) }
            report(.launched)
        }
        handle {
            $0.adopted(survivor.spawn, startedAt: Instant(of: survivor.startedAt, now: now), paused: isPaused, at: now)
        }
        if let process { driver.attach(to: process) }
        history.wasAskedToStop = recorded.isStopping && survivor.kind != .unrecorded
        switch recorded.intent {
        case .stopped, .failed: stop(for: .request)
        case .removed: remove()
        case .created, .running, .paused: if !hasRun { stop(for: .request) }
        }
        if case .lost(let hasLeftOthers) = survivor.kind {
            if hasLeftOthers { handle { $0.survivorsFound(at: now) } }
            spawner.firstProcessEnded(survivor.spawn, .unknown)
        }
        return true
    }

    func processEnded(_ id: SpawnID, _ status: ExitStatus) {
        // A process that was lost has never had a driver.
        if process != nil {
            // Many programs exit once the hook `removed` has told the others, and must not start again.
            if isDeparting, state != .stopping { stop(for: .request) }
            if let reason = history.crashWhileStopping(status) { reportCrashWhileStopping(reason) }
            driver.exited(status)
            report(.exited(status))
        }
        // A job that exits with 0 at the stop signal has not finished its work.
        isDone = settings.isJob && status.isSuccess && state != .stopping
        if isDone { report(.succeeded) }
        if state != .stopping, process != nil, let before = started?.inputs,
            settings.isJob || before.values.contains(where: { !$0.exists })
        {
            let settled = inputs.settling(before, isJob: settings.isJob)
            started?.inputs = settled
        }
        history.exited(at: Timestamp.now())
        handle { $0.exited(id, status: status, at: loop.now, using: &random) }
    }

    /// Tells the lifecycle whether all processes have exited after the first.
    func checkGroup(of id: SpawnID) {
        guard spawner.releaseGroup() else {
            handle { $0.groupNotEmpty(id, at: loop.now) }
            return
        }
        report(.vacated)
        use(planned)
        handle { $0.groupEmptied(id, at: loop.now) }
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
            case .spawn(let id):
                isDone = false
                report(.wantsProcess(id))
            case .signal(let signal, let id): spawner.send(signal, to: id)
            case .killGroup(let id): spawner.send(.kill, to: id)
            case .verifyGroupEmpty(let id): checkGroup(of: id)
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
            return services.events.record(.nodeState, node: name, message: "\(name): done", state: state, isDone: true)
        }
        switch news {
        case .killing(_, let reason) where reason.missedDeadline != nil:
            // What a silent process was doing cannot be found out after its exit.
            history.hung(reason, complaint: driver.complaint, activity: spawner.hangWatch?.activityAndLastLine)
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
        var message = news.message(about: name, at: loop.now, after: history.missedDeadline)
        if case .killing = news, let hung = history.hung { message += "; \(hung)" }
        // The answer to `down` names the nodes that crash meanwhile.
        let crash = history.crash(in: news, countingStops: stopPurpose != .shutdown)
        services.events.record(.nodeState, node: name, message: message, state: state, crash: crash)
    }

    private func reportCrashWhileStopping(_ reason: String) {
        guard stopPurpose != .shutdown else { return }
        let message =
            "\(name): \(reason), so it may not have saved its data. Find out why with: supervisor logs \(name)"
        // A restart has no report of the stop, which would otherwise carry the crash.
        services.events.record(.warning, node: name, message: message, crash: isWanted ? reason : nil)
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
        timer.set(to: min(instant, spawner.hangWatch?.nextSample?.roundedUp(to: Self.healthGrain) ?? instant))
    }

    private func deadlineReached() {
        if !driver.isHealthChecked { heartbeat() }
        spawner.hangWatch?.sampleIfDue()
        if let deadline = lifecycle.deadline, loop.now < deadline.at { return arm(deadline) }
        let hungTime = spawner.hangWatch?.hungTimeAtDeadline()
        handle { $0.deadlineReached(at: loop.now, hungTime: hungTime) }
    }
}
