import Basics

extension NodeLifecycle {
    /// The state that users see.
    package var state: NodeState {
        switch phase {
        case .created: .created
        case .spawning: .starting
        case .running(let incarnation): incarnation.condition.shown
        case .paused: .paused
        case .stopping: .stopping
        case .cleanup(let cleanup): cleanup.nextStep.shown
        case .backoff: .backoff
        case .stopped, .removed: .stopped
        case .failed: .failed
        }
    }

    /// The running process, or nil if there is none or it is still being started.
    package var process: SpawnID? {
        incarnation?.id
    }

    package var isRemoved: Bool {
        if case .removed = phase { true } else { false }
    }

    /// Whether the node has no process and will not start one by itself.
    package var isAtRest: Bool {
        switch phase {
        case .created, .stopped, .failed, .removed: true
        case .spawning, .running, .paused, .stopping, .cleanup, .backoff: false
        }
    }

    /// Whether a request is stopping the process in order to start the next.
    package var isRestarting: Bool {
        if case .stopping(_, .restart, _) = phase { true } else { false }
    }

    /// When the policy will restart the node, or nil if it will not.
    package var nextRestart: Instant? {
        switch phase {
        case .backoff(let instant): instant
        case .cleanup(let cleanup): cleanup.nextStep.restartInstant
        case .created, .spawning, .running, .paused, .stopping, .stopped, .failed, .removed: nil
        }
    }

    package var failureReason: FailureReason? {
        if case .failed(let reason) = phase { reason } else { nil }
    }

    package func uptime(at now: Instant) -> Duration? {
        incarnation.map { max(now - $0.startedAt, .zero) }
    }

    /// The record for the next daemon, to be saved after each change.
    package var record: LifecycleRecord {
        LifecycleRecord(intent: intent, lastSpawn: lastSpawn, restarts: restarts, lastExit: lastExit)
    }

    var incarnation: Incarnation? {
        switch phase {
        case .running(let incarnation), .paused(let incarnation), .stopping(let incarnation, _, _): incarnation
        case .created, .spawning, .cleanup, .backoff, .stopped, .failed, .removed: nil
        }
    }

    private var intent: LifecycleRecord.Intent {
        switch phase {
        case .created: .created
        case .running, .backoff, .spawning(_, nil): .running
        case .paused: .paused
        case .spawning(_, let goal?), .stopping(_, let goal, _): goal.intent
        case .cleanup(let cleanup): cleanup.nextStep.intent
        case .stopped: .stopped
        case .failed(let reason): .failed(reason)
        case .removed: .removed
        }
    }
}

extension NodeLifecycle.Condition {
    fileprivate var shown: NodeState {
        switch self {
        case .starting: .starting
        case .ready: .ready
        case .unready: .unready
        }
    }
}

extension NodeLifecycle.Goal {
    fileprivate var intent: LifecycleRecord.Intent {
        switch self {
        case .restart, .rest, .applyPolicy: .running
        case .stop: .stopped
        case .remove: .removed
        }
    }
}

extension NodeLifecycle.NextStep {
    fileprivate var shown: NodeState {
        switch self {
        case .start, .restart: .backoff
        case .stop, .fail, .remove: .stopping
        }
    }

    fileprivate var intent: LifecycleRecord.Intent {
        switch self {
        case .start, .restart: .running
        case .stop: .stopped
        case .fail(let reason): .failed(reason)
        case .remove: .removed
        }
    }
}
