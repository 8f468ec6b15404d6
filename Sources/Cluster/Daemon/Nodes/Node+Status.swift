import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import JSON
import Posix
import Supervision

/// The node's status, and its record in the state file.
extension Node {
    /// Whether the node is to have a process, now or after a stop or a backoff.
    package var isWanted: Bool { lifecycle.record.intent == .running }

    /// Whether the node runs a program or a hook of the user's, which may store data anywhere.
    var runsUsersCode: Bool { wanted.runsUsersCode || !wanted.hooks.commands.isEmpty }

    /// Whether the node is stopped because its program exited with code 0 by itself, and not because a user stopped it.
    var hasFinished: Bool { state == .stopped && (history.hasEndedByItself || isDone) }

    package var aliases: NodeAliases {
        let hasOwnHost = settings.host != NodeSettings.sharedHost
        let hostName = hasOwnHost ? settings.configuredHostName ?? folder.hostName : nil
        return NodeAliases(role: wanted.role, hostName: hostName, published: settings.published)
    }

    /// The ``status()`` as the answer to a request.
    package var statusJSON: JSONValue { status().labelled(with: services.labels()).json }

    package func status() -> NodeStatus {
        let now = loop.now
        var status = NodeStatus(
            name: name,
            state: state,
            port: settings.port,
            isPublic: settings.isPublic,
            directory: folderPath
        )
        status.role = wanted.role?.name
        status.index = wanted.role?.index
        status.isJob = settings.isJob
        status.jobKind = settings.job
        status.runsOnRequest = wanted.runsOnRequest
        status.isDone = isDone
        status.isPending = isPendingJob
        status.keepsData = isMarked
        status.published = settings.published
        status.host = settings.host
        status.nat = settings.place.nat
        if status.nat != nil { status.gateway = services.loopback.gateways?.host(of: name) }
        status.region = settings.place.region
        status.uplinkBytesPerSecond = settings.place.uplinkBytesPerSecond
        status.downlinkBytesPerSecond = settings.place.downlinkBytesPerSecond
        if case .known(let id) = settings.id { status.id = id }
        status.pid = lifecycle.process == nil ? nil : process.map { Int($0.pid) }
        status.address = settings.isPublic ? settings.address : nil
        for port in settings.namedPorts { status.ports[port.name] = port.port }
        status.faults.isPaused = state == .paused
        status.faults.isKeptDown = isKeptDown
        status.faults.clockOffsetSeconds = clockOffsetSeconds
        driver.describe(in: &status)
        spawner.describe(in: &status)
        if settings.awaitsID, state == .starting, process == nil {
            status.reason = "waits for the hook `init`"
        }
        status.restarts = lifecycle.restarts
        status.lastExit = lastExit
        if history.logStart > 0 { status.lastRunLogStart = Int(history.logStart) }
        status.updated = ledger.applied.copiedFiles
        status.skippedFiles = ledger.applied.skippedFiles
        status.outOfDate = ledger.pending.names
        if let remark = spawner.hangInspector?.remark(after: status.reason) {
            status.isSlowToStart = state == .starting && status.reason == nil
            status.reason = remark
        }
        status.reason = failure ?? (state.isMeantToRun ? status.reason : nil)
        status.nextRestartSeconds = lifecycle.nextRestart.map { max(0, ($0 - now).seconds) }
        status.uptimeSeconds = lifecycle.uptime(at: now)?.seconds
        return status
    }

    /// Why the node has failed; nil if it has not.
    var failure: Sentence? {
        guard settings.isJob, case .exited(let status) = lifecycle.failureReason else {
            return lifecycle.failureReason?.text(after: history.missedDeadline, refusal: history.refusal)
        }
        let job = "the job \(settings.role?.name ?? name.text)"
        return status == .unknown
            ? "\(job) was still running when its daemon exited, so it is unknown whether it succeeded"
            : "\(job) did not succeed (\(status))"
    }

    private var lastExit: LastExit? {
        var exit = recordedExit.map { LastExit($0, hung: history.lastHung) }
        exit?.explanation = history.explanation
        return exit
    }

    private var recordedExit: RecordedExit? {
        guard let exit = lifecycle.lastExit, let exitedAt = history.exitedAt else { return nil }
        return RecordedExit(status: exit.status, at: exitedAt)
    }

    var record: NodeRecord {
        let lifecycle = lifecycle.record
        var record = NodeRecord(
            name: name,
            port: settings.port,
            isPrivateByRequest: wanted.isPrivateByRequest,
            folder: folder,
            process: spawner.record,
            intent: lifecycle.intent,
            lastSpawn: lifecycle.lastSpawn,
            restarts: lifecycle.restarts,
            lastExit: recordedExit,
            keepsFolder: keepsFolder
        )
        record.aliases = aliases
        // The role has to be one of the recorded configuration. After a crash, the next daemon repeats the rename.
        if wanted.role != nil { record.role = lastStart.settings.role ?? wanted.role }
        record.isDone = isDone
        record.succeededOn = succeededOn
        record.isMarked = isMarked
        record.clockOffsetSeconds = clockOffsetSeconds
        if settings.worker.directory != nil { record.workingDirectory = settings.workingDirectory }
        // Membership matters only to hooks and roles. Without them, a constant saves a write when the nodes get ready.
        record.membership = wanted.hooks.commands.isEmpty && wanted.role == nil ? .member : membership
        record.configuration = knownStart?.configuration.text ?? (services.mayStart ? configuration.text : nil)
        record.inputs = knownStart?.inputs
        record.commandOfLastRun = knownStart?.commandOfLastRun
        return record
    }
}

extension LastExit {
    fileprivate init(_ exit: RecordedExit, hung: String?) {
        let cause: Cause =
            switch exit.status {
            case .code(let code): .code(Int(code))
            case .signal(let signal): .signal(signal.name)
            case .unknown: .unknown
            }
        self.init(cause, at: "\(exit.at)", hung: hung)
    }
}

extension Instant {
    /// Converts a calendar time to an instant of this boot; earlier times become the time of the boot.
    init(of timestamp: Timestamp, now: Instant) {
        let elapsed = max(0, Timestamp.now().milliseconds - timestamp.milliseconds)
        self.init(nanoseconds: max(0, now.nanoseconds - elapsed * 1_000_000))
    }
}

extension NodeRecord {
    /// Whether its process is started again when there is none.
    package var isMeantToRun: Bool { intent == .running || intent == .paused }

    /// Whether its process has got the stop signal, which a daemon sends before it records this.
    var isStopping: Bool { process != nil && (intent == .stopped || intent == .removed) }
}

extension Node: AdvisedNode {
    package var role: String? { wanted.role?.name }
    package var isJob: Bool { wanted.isJob }
    package var jobKind: JobKind? { wanted.job }
    package var comesWithSupervisor: Bool { wanted.traits.comesWithSupervisor }
    package var keepsData: Bool { isMarked }
}
