import Basics

/// Handles requests of users. The latest request wins, but a removal is final.
extension NodeLifecycle {
    /// Starts the node. If it is being stopped, it starts again afterwards.
    package mutating func startRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .created, .backoff, .stopped, .failed:
            return startOnRequest()
        case .running:
            return []
        case .paused:
            return [.refuse(.paused)]
        case .spawning, .stopping, .cleanup:
            return changeGoal(to: .restart)
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Stops the node until it is started again.
    package mutating func stopRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .created, .stopped, .failed:
            return []
        case .running(let incarnation), .paused(let incarnation):
            return beginGracefulStop(of: incarnation, then: .stop, at: now)
        case .spawning, .stopping, .cleanup:
            return changeGoal(to: .stop)
        case .backoff:
            return enter(.stopped) + [.report(.stopped(lastExit?.status))]
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Restarts the node, or starts it if it has no process.
    package mutating func restartRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .created, .backoff, .stopped, .failed:
            return startOnRequest()
        case .running(let incarnation), .paused(let incarnation):
            resetBackoffAndLimit()
            return beginGracefulStop(of: incarnation, then: .restart, at: now)
        case .spawning, .stopping, .cleanup:
            return changeGoal(to: .restart)
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Whether the process has been ready, and is being killed as if it had crashed: by request, or because it hangs.
    package var isBeingKilledAsInCrash: Bool {
        switch phase {
        case .stopping(let incarnation, .applyPolicy, .killed), .stopping(let incarnation, .rest, .killed):
            incarnation.condition != .starting
        default: false
        }
    }

    /// Kills the node as if it had crashed, so that the restart policy applies. A node that is being stopped is killed
    /// at once and stays stopped.
    package mutating func killRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .running(let incarnation), .paused(let incarnation):
            return kill(incarnation, then: .applyPolicy, because: .requested)
        case .stopping(let incarnation, let goal, .asked):
            return kill(incarnation, then: goal, because: .requested)
        case .stopping(_, _, .killed):
            return []
        case .spawning, .created, .cleanup, .backoff, .stopped, .failed:
            return [.refuse(.notRunning)]
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Kills the node and restarts it at `end`, whatever the restart policy says. A node that was to be restarted earlier
    /// waits until then. Without an `end`, the policy applies.
    package mutating func killRequested(at now: Instant, restUntil end: Instant?) -> [LifecycleAction] {
        guard let end else { return killRequested(at: now) }
        switch phase {
        case .running(let incarnation), .paused(let incarnation):
            resetBackoffAndLimit()
            return kill(incarnation, then: .rest(until: end), because: .requested)
        case .stopping(let incarnation, .applyPolicy, .killed), .stopping(let incarnation, .rest, .killed):
            resetBackoffAndLimit()
            phase = .stopping(incarnation, .rest(until: end), .killed)
            return []
        case .cleanup(var cleanup) where cleanup.nextStep.restartInstant != nil:
            resetBackoffAndLimit()
            cleanup.nextStep = .restart(at: end)
            phase = .cleanup(cleanup)
            return []
        case .backoff:
            resetBackoffAndLimit()
            return enter(.backoff(until: end), until: Deadline(.restart, at: end))
        case .created, .spawning, .stopping, .cleanup, .stopped, .failed, .removed:
            return killRequested(at: now)
        }
    }

    /// Suspends the node's processes and its health checks.
    package mutating func pauseRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .running(var incarnation):
            endReadyPeriod(of: &incarnation, at: now)
            return enter(.paused(incarnation)) + [.signal(.pause, incarnation.id), .report(.paused(incarnation.id))]
        case .paused:
            return []
        case .stopping:
            return [.refuse(.stopping)]
        case .spawning, .created, .cleanup, .backoff, .stopped, .failed:
            return [.refuse(.notRunning)]
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Resumes the node's processes.
    package mutating func resumeRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .paused(var incarnation):
            incarnation.lastHeartbeat = now
            if incarnation.condition == .ready { incarnation.readySince = now }
            return enterRunning(incarnation, from: now) + [
                .signal(.resume, incarnation.id), .report(.resumed(incarnation.id)),
            ]
        case .running:
            return [.refuse(.notPaused)]
        case .stopping:
            return [.refuse(.stopping)]
        case .spawning, .created, .cleanup, .backoff, .stopped, .failed:
            return [.refuse(.notRunning)]
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Stops and removes the node. This cannot be undone.
    package mutating func removeRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .created, .backoff, .stopped, .failed:
            return enter(.removed) + [.removed]
        case .running(let incarnation), .paused(let incarnation):
            return beginGracefulStop(of: incarnation, then: .remove, at: now)
        case .spawning, .stopping, .cleanup:
            return changeGoal(to: .remove)
        case .removed:
            return []
        }
    }
}
