import Basics

/// Handles the start, adoption and exit of processes.
extension NodeLifecycle {
    /// The requested process was started.
    package mutating func spawned(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard case .spawning(id, let goal) = phase else { return [] }
        let incarnation = Incarnation(id, startedAt: now, at: now)
        guard let goal else { return enterRunning(incarnation, from: now) + [.report(.started(id))] }
        return [.report(.started(id))] + beginGracefulStop(of: incarnation, then: goal, at: now)
    }

    /// The requested process could not be started.
    ///
    /// A transient failure skips the immediate restart, which would probably fail in the same way.
    package mutating func spawnFailed(
        _ id: SpawnID,
        _ failure: SpawnFailure,
        at now: Instant,
        using random: inout some RandomNumberGenerator
    ) -> [LifecycleAction] {
        guard case .spawning(id, let goal) = phase else { return [] }
        if let nextStep = goal?.nextStep { return proceed(to: nextStep, at: now) }
        delays.skipFirst()
        let nextStep = plan(after: failure, at: now, using: &random)
        guard case .restart(let next) = nextStep else {
            return [.report(.spawnFailed(failure, nextTry: nil))] + proceed(to: nextStep, at: now)
        }
        // Retry from the timer, even if the retry is due at once. Otherwise the shell would get `.spawn` while it is
        // still carrying out the last one.
        return enter(.backoff(until: next), until: Deadline(.restart, at: next))
            + [.report(.spawnFailed(failure, nextTry: next))]
    }

    /// A process of an earlier daemon was found. If it has died meanwhile, ``exited(_:status:at:using:)`` has to
    /// follow, so that its group is cleared first.
    ///
    /// - Parameters:
    ///   - startedAt: the start of the process, converted to this boot's clock.
    ///   - paused: whether the process was paused and has to stay so.
    package mutating func adopted(
        _ id: SpawnID,
        startedAt: Instant,
        paused: Bool = false,
        at now: Instant
    ) -> [LifecycleAction] {
        guard isAtRest, !isRemoved else { return [] }
        lastSpawn = max(lastSpawn, id)
        var incarnation = Incarnation(id, startedAt: startedAt, at: now)
        incarnation.isAdopted = true
        return (paused ? enter(.paused(incarnation)) : enterRunning(incarnation, from: now)) + [.report(.adopted(id))]
    }

    /// The adopted process has exited unseen, and has left others. They may be in the middle of a stop, so they get its
    /// time. Then the restart policy decides.
    package mutating func survivorsFound(at now: Instant) -> [LifecycleAction] {
        guard case .running(let incarnation) = phase else { return [] }
        return beginGracefulStop(of: incarnation, then: .applyPolicy, at: now)
    }

    /// The process has exited; other members of its group may remain, and are killed. After a stop signal, the shell
    /// therefore calls this only when all have exited, or after `.killGroup`.
    package mutating func exited(
        _ id: SpawnID,
        status: ExitStatus,
        at now: Instant,
        using random: inout some RandomNumberGenerator
    ) -> [LifecycleAction] {
        guard var incarnation, incarnation.id == id else { return [] }
        lastExit = Exit(status: status, at: now)
        if case .stopping(_, let goal, _) = phase, let nextStep = goal.nextStep {
            let report = nextStep.restartInstant.map { LifecycleReport.exited(status, nextTry: $0) }
            return beginCleanup(of: id, before: nextStep, at: now, reporting: report)
        }
        endReadyPeriod(of: &incarnation, at: now)
        let nextStep = plan(after: status, at: now, using: &random)
        return beginCleanup(
            of: id,
            before: nextStep,
            at: now,
            reporting: .exited(status, nextTry: nextStep.restartInstant)
        )
    }

    /// The group of the exited process is empty.
    package mutating func groupEmptied(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard case .cleanup(let cleanup) = phase, cleanup.id == id else { return [] }
        return proceed(to: cleanup.nextStep, at: now)
    }

    /// The group of the exited process still has members, although it was killed.
    ///
    /// Keeps checking until the group is empty. Otherwise the next process would run beside its predecessor's children,
    /// with the same port and files.
    package mutating func groupNotEmpty(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard case .cleanup(var cleanup) = phase, cleanup.id == id else { return [] }
        let next = Deadline(.groupCheck, at: now + cleanup.pause)
        cleanup.pause = min(cleanup.pause * 2, Limits.maxGroupCheckInterval)
        let lingering = now - cleanup.since
        guard lingering >= Limits.groupTimeout, !cleanup.isReported else {
            return enter(.cleanup(cleanup), until: next)
        }
        cleanup.isReported = true
        return enter(.cleanup(cleanup), until: next) + [.report(.groupLingers(id, for: lingering))]
    }

    private mutating func beginCleanup(
        of id: SpawnID,
        before nextStep: NextStep,
        at now: Instant,
        reporting report: LifecycleReport? = nil
    ) -> [LifecycleAction] {
        var actions: [LifecycleAction] = [.killGroup(id)]
        actions += enter(.cleanup(GroupCleanup(id: id, nextStep: nextStep, since: now)))
        if let report { actions.append(.report(report)) }
        actions.append(.verifyGroupEmpty(id))
        return actions
    }
}

/// Stops processes, and changes what happens after that.
extension NodeLifecycle {
    /// Asks a process and its group to exit, and arms the timeout.
    mutating func beginGracefulStop(of incarnation: Incarnation, then goal: Goal, at now: Instant) -> [LifecycleAction]
    {
        let end = Deadline(.stop, at: now + policy.stop.timeout)
        // A paused process receives no other signal except KILL.
        let resumption: [LifecycleAction] = if case .paused = phase { [.signal(.resume, incarnation.id)] } else { [] }
        return resumption + [.signal(policy.stop.signal, incarnation.id)]
            + enter(.stopping(incarnation, goal, .asked), until: end)
            + [.report(.stopping(incarnation.id))]
    }

    /// Kills a process and its group. No timeout is needed: KILL cannot be ignored.
    mutating func kill(_ incarnation: Incarnation, then goal: Goal, because reason: KillReason) -> [LifecycleAction] {
        [.killGroup(incarnation.id)] + enter(.stopping(incarnation, goal, .killed)) + [
            .report(.killing(incarnation.id, reason))
        ]
    }

    /// Changes what happens after a start or stop that is already in progress.
    mutating func changeGoal(to goal: Goal) -> [LifecycleAction] {
        if isBeingRemoved { return goal == .restart ? [.refuse(.removed)] : [] }
        if goal == .restart { resetBackoffAndLimit() }
        switch phase {
        case .spawning(let id, _):
            phase = .spawning(id, goal == .restart ? nil : goal)
        case .stopping(let incarnation, _, let stage):
            phase = .stopping(incarnation, goal, stage)
        case .cleanup(var cleanup):
            cleanup.nextStep = goal.nextStep ?? cleanup.nextStep
            phase = .cleanup(cleanup)
        case .created, .running, .paused, .backoff, .stopped, .failed, .removed:
            break
        }
        return []
    }

    private var isBeingRemoved: Bool {
        record.intent == .removed
    }
}

extension NodeLifecycle.Goal {
    /// What follows the exit, or nil if the restart policy decides.
    var nextStep: NodeLifecycle.NextStep? {
        switch self {
        case .stop: .stop
        case .restart: .start
        case .remove: .remove
        case .rest(let end): .restart(at: end)
        case .applyPolicy: nil
        }
    }
}

/// Decides whether and when a process is restarted.
extension NodeLifecycle {
    /// Returns what follows an unrequested exit if the policy forbids a restart; otherwise nil.
    func outcomeWithoutRestart(after status: ExitStatus) -> NextStep? {
        if policy.restart.restarts(after: status) { return nil }
        return status.isSuccess ? .stop : .fail(.exited(status))
    }

    /// Returns what follows an unrequested exit.
    mutating func plan(
        after status: ExitStatus,
        at now: Instant,
        using random: inout some RandomNumberGenerator
    ) -> NextStep {
        outcomeWithoutRestart(after: status) ?? planRestart(at: now, using: &random)
    }

    /// Returns what follows a failed start.
    mutating func plan(
        after failure: SpawnFailure,
        at now: Instant,
        using random: inout some RandomNumberGenerator
    ) -> NextStep {
        if case .transient = failure, policy.restart != .never { return planRestart(at: now, using: &random) }
        return .fail(.cannotStart(failure.message))
    }

    private mutating func planRestart(at now: Instant, using random: inout some RandomNumberGenerator) -> NextStep {
        let due = now + delays.advance(using: &random)
        guard let broken = window.limitBroken(byRestartAt: due) else { return .restart(at: due) }
        return .fail(.crashLoop(restarts: broken.count, within: broken.within))
    }

    /// Carries out what follows, now that the node has no process.
    mutating func proceed(to nextStep: NextStep, at now: Instant) -> [LifecycleAction] {
        switch nextStep {
        case .start:
            return spawn()
        case .restart(let due) where due <= now:
            return respawn(at: now)
        case .restart(let due):
            return enter(.backoff(until: due), until: Deadline(.restart, at: due))
        case .stop:
            return enter(.stopped) + [.report(.stopped(lastExit?.status))]
        case .fail(let reason):
            return enter(.failed(reason)) + [.report(.gaveUp(reason))]
        case .remove:
            return enter(.removed) + [.removed]
        }
    }

    /// Starts the node by request, and resets its backoff and restart limit.
    mutating func startOnRequest() -> [LifecycleAction] {
        resetBackoffAndLimit()
        return spawn()
    }

    /// Restarts the node by policy, which counts towards the limit.
    mutating func respawn(at now: Instant) -> [LifecycleAction] {
        if restarts < .max { restarts += 1 }
        window.restarted(at: now)
        return spawn()
    }

    mutating func resetBackoffAndLimit() {
        delays.reset()
        window.clear()
    }

    /// Ends a period of readiness. Resets the backoff if it was long enough.
    mutating func endReadyPeriod(of incarnation: inout Incarnation, at now: Instant) {
        if let since = incarnation.readySince, now - since >= policy.backoff.resetAfter { delays.reset() }
        incarnation.readySince = nil
    }

    private mutating func spawn() -> [LifecycleAction] {
        lastSpawn = lastSpawn.successor
        return enter(.spawning(lastSpawn, nil)) + [.spawn(lastSpawn)]
    }
}

extension NodeLifecycle.NextStep {
    var restartInstant: Instant? {
        if case .restart(let instant) = self { instant } else { nil }
    }
}
