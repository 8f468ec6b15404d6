import Basics

/// Handles the start, adoption and exit of processes.
extension NodeLifecycle {
    /// The requested process was started.
    package mutating func spawned(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard case .spawning(id, let goal) = phase else { return [] }
        let incarnation = Incarnation(id, startedAt: now, at: now)
        guard let goal else { return watch(incarnation, from: now) + [.report(.started(id))] }
        return [.report(.started(id))] + ask(incarnation, towards: goal, at: now)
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
        if let aftermath = goal?.aftermath { return settle(aftermath, at: now) }
        row.skipFirst()
        let aftermath = plan(after: failure, at: now, using: &random)
        guard case .restart(let next) = aftermath else {
            return [.report(.spawnFailed(failure, nextTry: nil))] + settle(aftermath, at: now)
        }
        // Always through the deadline, however near: otherwise the shell would be called from within its own call.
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
        let incarnation = Incarnation(id, startedAt: startedAt, at: now)
        return (paused ? enter(.paused(incarnation)) : watch(incarnation, from: now)) + [.report(.adopted(id))]
    }

    /// The process has exited; other members of its group may remain.
    package mutating func exited(
        _ id: SpawnID,
        status: ExitStatus,
        at now: Instant,
        using random: inout some RandomNumberGenerator
    ) -> [LifecycleAction] {
        guard var incarnation, incarnation.id == id else { return [] }
        lastExit = Exit(status: status, at: now)
        if case .stopping(_, let goal, _) = phase, let aftermath = goal.aftermath {
            let report = aftermath.restartInstant.map { LifecycleReport.exited(status, nextTry: $0) }
            return clear(id, before: aftermath, at: now, reporting: report)
        }
        creditHealth(of: &incarnation, at: now)
        let aftermath = plan(after: status, at: now, using: &random)
        return clear(id, before: aftermath, at: now, reporting: .exited(status, nextTry: aftermath.restartInstant))
    }

    /// The group of the exited process is empty.
    package mutating func groupEmptied(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard case .clearing(let clearing) = phase, clearing.id == id else { return [] }
        return settle(clearing.aftermath, at: now)
    }

    /// The group of the exited process still has members, although it was killed.
    ///
    /// Keeps checking until the group is empty. Otherwise the next process would run beside its predecessor's children,
    /// with the same port and files.
    package mutating func groupNotEmpty(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard case .clearing(var clearing) = phase, clearing.id == id else { return [] }
        let next = Deadline(.groupCheck, at: now + clearing.pause)
        clearing.pause = min(clearing.pause * 2, Limits.maxGroupCheckInterval)
        let lingering = now - clearing.since
        guard lingering >= Limits.groupTimeout, !clearing.isReported else {
            return enter(.clearing(clearing), until: next)
        }
        clearing.isReported = true
        return enter(.clearing(clearing), until: next) + [.report(.groupLingers(id, for: lingering))]
    }

    private mutating func clear(
        _ id: SpawnID,
        before aftermath: Aftermath,
        at now: Instant,
        reporting report: LifecycleReport? = nil
    ) -> [LifecycleAction] {
        var actions: [LifecycleAction] = [.killGroup(id)]
        actions += enter(.clearing(Clearing(id: id, aftermath: aftermath, since: now)))
        if let report { actions.append(.report(report)) }
        actions.append(.verifyGroupEmpty(id))
        return actions
    }
}

/// Stops processes, and changes what happens after that.
extension NodeLifecycle {
    /// Asks a process and its group to exit, and arms the timeout.
    ///
    /// CONT follows the signal, because a stopped process receives no other signal except KILL.
    mutating func ask(_ incarnation: Incarnation, towards goal: Goal, at now: Instant) -> [LifecycleAction] {
        let end = Deadline(.stop, at: now + policy.stop.timeout)
        return [.signal(policy.stop.signal, incarnation.id), .signal(.resume, incarnation.id)]
            + enter(.stopping(incarnation, goal, .asked), until: end)
            + [.report(.stopping(incarnation.id))]
    }

    /// Kills a process and its group. No timeout is needed: KILL cannot be ignored.
    mutating func kill(_ incarnation: Incarnation, towards goal: Goal, because reason: KillReason) -> [LifecycleAction]
    {
        [.killGroup(incarnation.id)] + enter(.stopping(incarnation, goal, .killed)) + [
            .report(.killing(incarnation.id, reason))
        ]
    }

    /// Changes what happens after a start or stop that is already in progress.
    mutating func redirect(towards goal: Goal) -> [LifecycleAction] {
        if isBeingRemoved { return goal == .restart ? [.refuse(.removed)] : [] }
        if goal == .restart { forgetCrashes() }
        switch phase {
        case .spawning(let id, _):
            phase = .spawning(id, goal == .restart ? nil : goal)
        case .stopping(let incarnation, _, let stage):
            phase = .stopping(incarnation, goal, stage)
        case .clearing(var clearing):
            clearing.aftermath = goal.aftermath ?? clearing.aftermath
            phase = .clearing(clearing)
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
    var aftermath: NodeLifecycle.Aftermath? {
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
    /// Returns what follows an unrequested exit, or nil for a restart.
    func verdict(on status: ExitStatus) -> Aftermath? {
        if policy.restart.restarts(after: status) { return nil }
        return status.isSuccess ? .stop : .fail(.exited(status))
    }

    /// Returns what follows an unrequested exit.
    mutating func plan(
        after status: ExitStatus,
        at now: Instant,
        using random: inout some RandomNumberGenerator
    ) -> Aftermath {
        verdict(on: status) ?? planRestart(at: now, using: &random)
    }

    /// Returns what follows a failed start.
    mutating func plan(
        after failure: SpawnFailure,
        at now: Instant,
        using random: inout some RandomNumberGenerator
    ) -> Aftermath {
        if case .transient = failure, policy.restart != .never { return planRestart(at: now, using: &random) }
        return .fail(.cannotStart(failure.message))
    }

    private mutating func planRestart(at now: Instant, using random: inout some RandomNumberGenerator) -> Aftermath {
        let due = now + row.advance(using: &random)
        guard let broken = window.limitBroken(byRestartAt: due) else { return .restart(at: due) }
        return .fail(.crashLoop(restarts: broken.count, within: broken.within))
    }

    /// Carries out what follows, now that the node has no process.
    mutating func settle(_ aftermath: Aftermath, at now: Instant) -> [LifecycleAction] {
        switch aftermath {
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
    mutating func startByHand() -> [LifecycleAction] {
        forgetCrashes()
        return spawn()
    }

    /// Restarts the node by policy, which counts towards the limit.
    mutating func respawn(at now: Instant) -> [LifecycleAction] {
        if restarts < .max { restarts += 1 }
        window.restarted(at: now)
        return spawn()
    }

    mutating func forgetCrashes() {
        row.reset()
        window.clear()
    }

    /// Ends a period of readiness. Resets the backoff if it was long enough.
    mutating func creditHealth(of incarnation: inout Incarnation, at now: Instant) {
        if let since = incarnation.readySince, now - since >= policy.backoff.resetAfter { row.reset() }
        incarnation.readySince = nil
    }

    private mutating func spawn() -> [LifecycleAction] {
        lastSpawn = lastSpawn.successor
        return enter(.spawning(lastSpawn, nil)) + [.spawn(lastSpawn)]
    }
}

extension NodeLifecycle.Aftermath {
    var restartInstant: Instant? {
        if case .restart(let instant) = self { instant } else { nil }
    }
}
