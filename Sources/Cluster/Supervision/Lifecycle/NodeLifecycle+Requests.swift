import Basics

/// Handles requests of users. The latest request wins, but a removal is final.
extension NodeLifecycle {
    /// Starts the node. If it is being stopped, it starts again afterwards.
    package mutating func startRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .created, .backoff, .stopped, .failed:
            return startByHand()
        case .running:
            return []
        case .paused:
            return [.refuse(.paused)]
        case .spawning, .stopping, .clearing:
            return redirect(towards: .restart)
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
            return ask(incarnation, towards: .stop, at: now)
        case .spawning, .stopping, .clearing:
            return redirect(towards: .stop)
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
            return startByHand()
        case .running(let incarnation), .paused(let incarnation):
            forgetCrashes()
            return ask(incarnation, towards: .restart, at: now)
        case .spawning, .stopping, .clearing:
            return redirect(towards: .restart)
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Kills the node as if it had crashed, so that the restart policy applies. A node that is being stopped is killed
    /// at once and stays stopped.
    package mutating func killRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .running(let incarnation), .paused(let incarnation):
            return kill(incarnation, towards: .applyPolicy, because: .requested)
        case .stopping(let incarnation, let goal, .asked):
            return kill(incarnation, towards: goal, because: .requested)
        case .stopping(_, _, .killed):
            return []
        case .spawning, .created, .clearing, .backoff, .stopped, .failed:
            return [.refuse(.notRunning)]
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Kills the node and restarts it at `end`, whatever the restart policy says. A node that was to be restarted earlier
    /// waits until then.
    package mutating func killRequested(at now: Instant, restUntil end: Instant) -> [LifecycleAction] {
        switch phase {
        case .running(let incarnation), .paused(let incarnation):
            forgetCrashes()
            return kill(incarnation, towards: .rest(until: end), because: .requested)
        case .stopping(let incarnation, .applyPolicy, .killed), .stopping(let incarnation, .rest, .killed):
            forgetCrashes()
            phase = .stopping(incarnation, .rest(until: end), .killed)
            return []
        case .clearing(var clearing) where clearing.aftermath.restartInstant != nil:
            forgetCrashes()
            clearing.aftermath = .restart(at: end)
            phase = .clearing(clearing)
            return []
        case .backoff:
            forgetCrashes()
            return enter(.backoff(until: end), until: Deadline(.restart, at: end))
        case .created, .spawning, .stopping, .clearing, .stopped, .failed, .removed:
            return killRequested(at: now)
        }
    }

    /// Suspends the node's processes and its health checks.
    package mutating func pauseRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .running(var incarnation):
            creditHealth(of: &incarnation, at: now)
            return enter(.paused(incarnation)) + [.signal(.pause, incarnation.id), .report(.paused(incarnation.id))]
        case .paused:
            return []
        case .stopping:
            return [.refuse(.stopping)]
        case .spawning, .created, .clearing, .backoff, .stopped, .failed:
            return [.refuse(.notRunning)]
        case .removed:
            return [.refuse(.removed)]
        }
    }

    /// Resumes the node's processes.
    package mutating func resumeRequested(at now: Instant) -> [LifecycleAction] {
        switch phase {
        case .paused(var incarnation):
            incarnation.lastHeard = now
            if incarnation.condition == .ready { incarnation.readySince = now }
            return watch(incarnation, from: now) + [
                .signal(.resume, incarnation.id), .report(.resumed(incarnation.id)),
            ]
        case .running:
            return [.refuse(.notPaused)]
        case .stopping:
            return [.refuse(.stopping)]
        case .spawning, .created, .clearing, .backoff, .stopped, .failed:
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
            return ask(incarnation, towards: .remove, at: now)
        case .spawning, .stopping, .clearing:
            return redirect(towards: .remove)
        case .removed:
            return []
        }
    }
}
