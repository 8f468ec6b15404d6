import Basics

/// Handles reports of a process about itself, and the results of the shell's probes.
extension NodeLifecycle {
    /// The process is ready. For a program without readiness checks the shell calls this right after the start.
    package mutating func becameReady(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard var incarnation = audible(id) else { return [] }
        let before = incarnation.condition
        incarnation.lastHeard = now
        incarnation.condition = .ready
        guard case .running = phase, before != .ready else { return note(incarnation) }
        incarnation.readySince = now
        let armed = before == .starting ? watch(incarnation, from: now) : note(incarnation)
        return armed + [.report(.ready(id, after: max(now - incarnation.startedAt, .zero)))]
    }

    /// The process is no longer ready, or has lost its link.
    package mutating func becameUnready(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard var incarnation = audible(id), incarnation.condition == .ready else { return [] }
        incarnation.condition = .unready
        creditHealth(of: &incarnation, at: now)
        guard case .running = phase else { return note(incarnation) }
        return note(incarnation) + [.report(.unready(id))]
    }

    /// The process has given a sign of life.
    ///
    /// Does not move the deadline, which is adjusted when it is reached, so that a heartbeat costs almost nothing.
    package mutating func heartbeat(_ id: SpawnID, at now: Instant) {
        guard case .running(var incarnation) = phase, incarnation.id == id else { return }
        incarnation.lastHeard = now
        phase = .running(incarnation)
    }

    /// Enters `running` with the deadline for the process's condition.
    mutating func watch(_ incarnation: Incarnation, from now: Instant) -> [LifecycleAction] {
        guard let health = policy.health else { return enter(.running(incarnation)) }
        let deadline =
            incarnation.condition == .starting
            ? Deadline(.startup, at: now + health.startup)
            : Deadline(.health, at: incarnation.lastHeard + health.timeout)
        return enter(.running(incarnation), until: deadline)
    }

    /// Returns the process with this id if it is running or paused.
    private func audible(_ id: SpawnID) -> Incarnation? {
        switch phase {
        case .running(let incarnation), .paused(let incarnation): incarnation.id == id ? incarnation : nil
        case .created, .spawning, .stopping, .clearing, .backoff, .stopped, .failed, .removed: nil
        }
    }

    /// Stores the updated process without changing the phase or the deadline.
    private mutating func note(_ incarnation: Incarnation) -> [LifecycleAction] {
        if case .paused = phase { phase = .paused(incarnation) } else { phase = .running(incarnation) }
        return []
    }
}

/// Handles timeouts.
extension NodeLifecycle {
    /// Handles the armed deadline. If called too early, arms it again.
    package mutating func deadlineReached(at now: Instant) -> [LifecycleAction] {
        guard let reached = deadline else { return [] }
        guard now >= reached.at else { return [.arm(reached)] }
        deadline = nil
        switch phase {
        case .running(let incarnation):
            return judge(incarnation, by: reached, at: now)
        case .stopping(let incarnation, let goal, _):
            return kill(incarnation, towards: goal, because: .stopTimedOut(policy.stop.timeout))
        case .clearing(let clearing):
            return [.killGroup(clearing.id), .verifyGroupEmpty(clearing.id)]
        case .backoff:
            return respawn(at: now)
        case .created, .spawning, .paused, .stopped, .failed, .removed:
            return []
        }
    }

    /// Kills a silent process, unless the supervisor itself was suspended.
    private mutating func judge(_ incarnation: Incarnation, by reached: Deadline, at now: Instant) -> [LifecycleAction]
    {
        guard let health = policy.health else { return [] }
        let silence = now - incarnation.lastHeard
        if incarnation.condition != .starting, silence < health.timeout {
            return watch(incarnation, from: now)
        }
        // If the deadline is noticed late, the supervisor itself was suspended, and signs of life may be waiting to be
        // read. Give all nodes another chance instead of killing them.
        if now - reached.at > Limits.punctuality {
            let again = now + max(health.interval, Limits.punctuality)
            return enter(.running(incarnation), until: Deadline(reached.purpose, at: again))
        }
        let reason: KillReason =
            incarnation.condition == .starting ? .startupTimedOut(health.startup) : .silent(silence)
        return kill(incarnation, towards: .applyPolicy, because: reason)
    }
}
