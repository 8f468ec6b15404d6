import Basics

/// Handles reports of a process about itself, and the results of the shell's probes.
extension NodeLifecycle {
    /// The process is ready. For a program without readiness checks the shell calls this right after the start.
    package mutating func becameReady(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard var life = audible(id) else { return [] }
        let before = life.condition
        life.lastHeard = now
        life.condition = .ready
        guard case .running = phase, before != .ready else { return note(life) }
        life.readySince = now
        let armed = before == .starting ? watch(life, from: now) : note(life)
        return armed + [.report(.ready(id, after: max(now - life.startedAt, .zero)))]
    }

    /// The process is no longer ready, or has lost its link.
    package mutating func becameUnready(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard var life = audible(id), life.condition == .ready else { return [] }
        life.condition = .unready
        creditHealth(of: &life, at: now)
        guard case .running = phase else { return note(life) }
        return note(life) + [.report(.unready(id))]
    }

    /// The process has given a sign of life.
    ///
    /// Does not move the deadline, which is adjusted when it is reached, so that a heartbeat costs almost nothing.
    package mutating func heartbeat(_ id: SpawnID, at now: Instant) {
        guard case .running(var life) = phase, life.id == id else { return }
        life.lastHeard = now
        phase = .running(life)
    }

    /// Enters `running` with the deadline for the process's condition.
    mutating func watch(_ life: Life, from now: Instant) -> [LifecycleAction] {
        guard let health = policy.health else { return enter(.running(life)) }
        let deadline =
            life.condition == .starting
            ? Deadline(.startup, at: now + health.startup) : Deadline(.health, at: life.lastHeard + health.timeout)
        return enter(.running(life), until: deadline)
    }

    /// Returns the process with this id if it is running or paused.
    private func audible(_ id: SpawnID) -> Life? {
        switch phase {
        case .running(let life), .paused(let life): life.id == id ? life : nil
        case .created, .spawning, .stopping, .clearing, .backoff, .stopped, .failed, .removed: nil
        }
    }

    /// Stores the updated process without changing the phase or the deadline.
    private mutating func note(_ life: Life) -> [LifecycleAction] {
        if case .paused = phase { phase = .paused(life) } else { phase = .running(life) }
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
        case .running(let life):
            return judge(life, by: reached, at: now)
        case .stopping(let life, let goal, _):
            return kill(life, towards: goal, because: .stopTimedOut(policy.stop.timeout))
        case .clearing(let clearing):
            return [.killGroup(clearing.id), .verifyGroupEmpty(clearing.id)]
        case .backoff:
            return respawn(at: now)
        case .created, .spawning, .paused, .stopped, .failed, .removed:
            return []
        }
    }

    /// Kills a silent process, unless the supervisor itself was suspended.
    private mutating func judge(_ life: Life, by reached: Deadline, at now: Instant) -> [LifecycleAction] {
        guard let health = policy.health else { return [] }
        let silence = now - life.lastHeard
        if life.condition != .starting, silence < health.timeout {
            return watch(life, from: now)
        }
        // If the deadline is noticed late, the supervisor itself was suspended, and signs of life may be waiting to be
        // read. Give all nodes another chance instead of killing them.
        if now - reached.at > Limits.punctuality {
            let again = now + max(health.interval, Limits.punctuality)
            return enter(.running(life), until: Deadline(reached.purpose, at: again))
        }
        let reason: KillReason = life.condition == .starting ? .startupTimedOut(health.startup) : .silent(silence)
        return kill(life, towards: .applyPolicy, because: reason)
    }
}
