import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import WireCalls

/// Carries out what a node's ``NodeLifecycle`` decides, and tells it what happens.
final class Node {
    unowned let cluster: Cluster
    var random = SystemRandomNumberGenerator()
    /// Constant except for the id, which ``InitHook`` sets.
    var settings: NodeSettings
    /// Whether the node was added with `--private`, whatever the configuration says.
    let isPrivateByRequest: Bool
    let folder: FolderIdentity
    /// The program of new processes; searched again when `up` or `add` selects the node.
    lazy var program = WorkerProgram.asConfigured(
        (try? cluster.setup.plan.filled(settings, among: cluster.nodes(visibleTo: self))) ?? settings,
        in: cluster.setup.template
    )
    private(set) var lifecycle: NodeLifecycle
    /// The running process, or the exited one whose group is being cleared.
    var process: NodeProcess?
    private(set) lazy var output = NodeOutput({ [unowned self] in logPath }, loop: loop)
    /// The end of the log before the latest process, while that is starting.
    var logBackup: LogBackup?
    /// The node's other processes, from the stop signal or the kill until all have exited.
    var orphans: Orphans?
    /// How the first process has exited, while the others still have time to stop.
    var pendingExit: ExitStatus?
    /// The descendants that had left the group when the node got ready. After a crash, only their markers would identify them.
    var detached: [ProcessStat] = []
    /// A process that exited while no daemon was running, and whose group has to be cleared.
    var lost: NodeRecord.Process?
    private(set) lazy var driver = cluster.observer?.makeDriver(for: self) ?? ReportingNode(self)
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in deadlineReached() }
    /// Nil for the built-in node.
    private(set) lazy var hangWatch = settings.program.isBuiltIn ? nil : HangWatch(self)
    private(set) lazy var disk = SlowDisk(loop)
    /// How many power cuts are in progress. Until they have put its files back, the node gets no process.
    var powerCuts = 0
    /// When the latest process exited.
    var exitedAt: Timestamp?
    /// What the process was doing when it was killed for being silent, and the same for its predecessor.
    private(set) var hung: String?
    /// The deadline that the latest process missed, for which the supervisor has killed it.
    private(set) var missedDeadline: String?
    var lastHung: String?
    /// Whether a client has asked to kill the latest process.
    private var isKilledByRequest = false
    /// Whether the latest process has been sent the stop signal.
    var wasAskedToStop = false
    /// What the process was doing when it last missed a deadline.
    var place: String?
    /// Whether a signal had stopped the program at that time.
    private(set) var wasStopped = false
    /// Why the latest process has ended, if its driver has found out.
    var explanation: LastExit.Explanation?
    /// Whether the latest process has asked for io_uring, which the wire refuses.
    var wasRefusedRing = false
    /// The port that the latest process has not got, unless it has got one since.
    var refusedPort: RefusedPort?
    /// The files that the latest requested start has taken over from the template.
    var updated: [String] = []
    /// The files that had changed in the template at that start, and that the node has kept as they were.
    var outdated: [String] = []
    /// How far the node has joined the cluster, according to the hooks.
    var membership = Membership.new
    /// How far the hook `removed` has come, if it was begun ahead of the removal.
    var departure: Hooks.Departure?
    /// Whether the folder stays when the node is removed.
    var keepsFolder = false
    /// Set if the folder of the removed node could not be deleted: its path and the reason.
    var leftBehind: String?
    /// The latest measurement of the process's memory.
    var memory: (bytes: Int?, at: Instant)?

    init(
        _ cluster: Cluster,
        _ settings: NodeSettings,
        isPrivateByRequest: Bool,
        folder: FolderIdentity,
        _ lifecycle: NodeLifecycle
    ) {
        self.cluster = cluster
        self.settings = settings
        self.isPrivateByRequest = isPrivateByRequest
        self.folder = folder
        self.lifecycle = lifecycle
    }

    var name: String { settings.name }
    var number: Int { settings.number }
    var loop: EventLoop { cluster.loop }
    var folderPath: String { cluster.layout.nodePath(name) }
    var logPath: String { cluster.layout.logPath(of: name) }

    /// Returns where the daemon finds one of the node's ports, in the order in which it should try.
    func addresses(of port: Int) -> [SocketAddress] {
        cluster.loopback.actualAddresses(of: number, port: UInt16(clamping: port))
    }

    /// Passes an event to the lifecycle and carries out the actions it returns.
    ///
    /// - Returns: why the request was rejected, or nil.
    @discardableResult
    func handle(_ event: (inout NodeLifecycle) -> [LifecycleAction]) -> Refusal? {
        carryOut(event(&lifecycle))
    }

    /// Actions cause further events, and inlining that recursion takes a sixth of the time to optimise this module.
    @inline(never)
    private func carryOut(_ actions: [LifecycleAction]) -> Refusal? {
        var refusal: Refusal?
        for action in actions {
            if case .refuse(let reason) = action { refusal = reason } else { carryOut(action) }
        }
        if lifecycle.isAtRest { output.release() }
        cluster.changed(self)
        return refusal
    }

    /// Forgets the restarts, exits and membership of a stopped node, as if it had never run.
    func resetHistory() {
        lifecycle = NodeLifecycle(
            policy: cluster.lifecyclePolicy,
            record: LifecycleRecord(lastSpawn: lifecycle.record.lastSpawn)
        )
        (exitedAt, hung, lastHung, missedDeadline, explanation) = (nil, nil, nil, nil, nil)
        (updated, outdated, membership) = ([], [], .new)
        departure = nil
        disk.reset()
    }

    /// Passes on a heartbeat of the process. This is the most frequent event and causes no actions.
    func heartbeat() {
        guard let process else { return }
        lifecycle.heartbeat(process.spawn, at: loop.now)
    }

    func readinessChanged(_ isReady: Bool) {
        guard let id = process?.spawn else { return }
        handle { isReady ? $0.becameReady(id, at: loop.now) : $0.becameUnready(id, at: loop.now) }
    }

    /// - Parameter pool: nil if it is unknown.
    func poolChanged(_ pool: PoolReport?) {
        cluster.formation.poolReported(by: name, pool)
        cluster.meshChanged()
    }

    private func carryOut(_ action: LifecycleAction) {
        switch action {
        case .spawn(let id): cluster.startGate.admit(self, id)
        case .signal(let signal, let id): signalGroup(signal, id)
        case .killGroup(let id): signalGroup(.kill, id)
        case .verifyGroupEmpty(let id): verifyGroupEmpty(id)
        case .arm(let deadline): arm(deadline)
        case .disarm: timer.cancel()
        // The process has already exited; the lifecycle adopts it only to handle that.
        case .report(.adopted) where lost != nil: break
        case .report(let report):
            note(report)
            cluster.report(report, of: self)
        case .refuse: break
        case .removed: cluster.finishRemoval(of: self)
        }
    }

    /// Remembers what a silent process was doing, which cannot be found out after its exit.
    private func note(_ report: LifecycleReport) {
        switch report {
        case .killing(_, let reason) where reason.missedDeadline != nil:
            (hung, missedDeadline) = (driver.complaint ?? placeText, reason.missedDeadline)
            if let complaint = driver.complaint { missedDeadline?.append("; \(complaint)") }
            driver.hung(reason)
        case .killing(_, .requested): isKilledByRequest = true
        case .killing(_, .stopTimedOut) where cluster.shutdown != nil: cluster.shutdown?.killed.append(name)
        case .killing(_, .stopTimedOut(let time)) where !cluster.hasLives && !lifecycle.isRemoved:
            warn(
                "did not exit within \(time.brief) and was killed, so it may not have saved its data",
                advice: "If it needs longer, raise stop.timeout"
            )
        case .stopping: wasAskedToStop = true
        case .started, .adopted:
            (hung, missedDeadline, isKilledByRequest) = (nil, nil, false)
            wasAskedToStop = false
        case .ready:
            cluster.pageCache?.hasStarted(name)
            output.flush()
            checkLog()
            detached = descendants().filter { $0.group != process?.pid }
        case .unready, .paused, .resumed, .killing, .exited, .spawnFailed, .groupLingers, .stopped,
            .gaveUp:
            break
        }
    }

    /// Returns the reason for a crash; nil if the report is about anything else, or a client requested the exit.
    func crash(in report: LifecycleReport) -> String? {
        if case .stopped(.signal(let signal)?) = report, wasAskedToStop, signal.isProgramError, cluster.shutdown == nil
        {
            return "\(signal) while stopping"
        }
        guard case .exited(let status, _) = report else { return nil }
        // With another status, the process had already exited by itself when the kill came.
        if isKilledByRequest, [.signal(.kill), .unknown].contains(status) { return nil }
        return explanation?.summary ?? "\(status)"
    }

    /// Tells whoever has asked for a stop that the program has crashed instead.
    func warnIfCrashedWhileStopping(_ status: ExitStatus) {
        guard case .signal(let signal) = status, wasAskedToStop, signal.isProgramError else { return }
        guard cluster.shutdown == nil else {
            cluster.shutdown?.crashed.append(name)
            return
        }
        let reason = "\(signal) while stopping"
        let message =
            "\(name): \(reason), so it may not have saved its data. Find out why with: supervisor logs \(name)"
        // A restart has no report of the stop, which would otherwise carry the crash.
        cluster.events.record(
            .warning,
            node: name,
            message: message,
            crash: lifecycle.record.intent == .running ? reason : nil
        )
    }

    /// Records an event that commands print while they wait.
    func warn(_ problem: String, advice: String) {
        cluster.events.record(.warning, node: name, message: "\(name): \(problem). \(advice)")
    }

    private var placeText: String? {
        guard let place else { return nil }
        output.flush()
        let said = LogFile(of: name, at: logPath).tail(lines: 1).first
        return place + (said.map { "; its last log line: \($0.text.prefix(Self.maxQuoteLength))" } ?? "")
    }

    private static let maxQuoteLength = 200

    // MARK: Time

    private func arm(_ deadline: Deadline) {
        // The members' pidfds tell when the group is empty; the timer is only a fallback.
        let instant =
            switch deadline.purpose {
            case .groupCheck where orphans != nil: max(deadline.at, loop.now + Self.groupCheckInterval)
            // Workers send heartbeats at the same time, so their deadlines can share one turn of the loop.
            case .health: deadline.at.roundedUp(to: Self.healthGrain)
            case .restart, .stop, .groupCheck, .startup: deadline.at
            }
        timer.set(to: min(instant, hangWatch?.nextSample?.roundedUp(to: Self.healthGrain) ?? instant))
    }

    private static let healthGrain: Duration = .milliseconds(100)
    private static let groupCheckInterval: Duration = .seconds(1)

    private func deadlineReached() {
        if !driver.isHealthChecked { heartbeat() }
        hangWatch?.sampleIfDue()
        if let deadline = lifecycle.deadline, loop.now < deadline.at { return arm(deadline) }
        var hungTime = hangWatch?.hungTime
        if let silence = lifecycle.silence, loop.now >= silence.overdueFrom, let process {
            place = ProcessTree.activity(under: process.pid)
            wasStopped = ThreadState(of: ProcessTree.mainProcess(under: process.pid)) == .stopped
            // The silence of the built-in node is evidence enough, unless a debugger holds it.
            if ProcessActivity.of(pid: process.pid)?.state == "t" { hungTime = .zero }
        }
        handle { $0.deadlineReached(at: loop.now, hungTime: hungTime) }
    }
}

extension Signal {
    /// Whether a program gets this signal for a bug of its own, such as a failed assertion.
    fileprivate var isProgramError: Bool { ["ILL", "TRAP", "ABRT", "BUS", "FPE", "SEGV"].contains(name) }
}
