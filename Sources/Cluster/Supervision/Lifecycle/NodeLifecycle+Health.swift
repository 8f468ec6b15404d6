import Basics

/// Handles reports of a process about itself, and the results of the shell's probes.
extension NodeLifecycle {
    /// The process is ready. For a program without readiness checks the shell calls this right after the start.
    package mutating func becameReady(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard var incarnation = liveIncarnation(id) else { return [] }
        let before = incarnation.condition
        incarnation.lastHeartbeat = now
        incarnation.condition = .ready
        guard case .running = phase, before != .ready else { return update(incarnation) }
        incarnation.readySince = now
        let armed = before == .starting ? enterRunning(incarnation, from: now) : update(incarnation)
        return armed + [.report(.ready(id, after: max(now - incarnation.startedAt, .zero)))]
    }

    /// The process is no longer ready, or has lost its link.
    package mutating func becameUnready(_ id: SpawnID, at now: Instant) -> [LifecycleAction] {
        guard var incarnation = liveIncarnation(id), incarnation.condition == .ready else { return [] }
        incarnation.condition = .unready
        endReadyPeriod(of: &incarnation, at: now)
        guard case .running = phase else { return update(incarnation) }
        return update(incarnation) + [.report(.unready(id))]
    }

    /// The process has sent a heartbeat, or answered a probe.
    ///
    /// Does not move the deadline, which is adjusted when it is reached, so that a heartbeat costs almost nothing.
    package mutating func heartbeat(_ id: SpawnID, at now: Instant) {
        guard case .running(var incarnation) = phase, incarnation.id == id, incarnation.condition != .starting else {
            return
        }
        incarnation.lastHeartbeat = now
        phase = .running(incarnation)
    }

    /// Enters `running` with the deadline for the process's condition.
    mutating func enterRunning(_ incarnation: Incarnation, from now: Instant) -> [LifecycleAction] {
        guard let health = policy.health else { return enter(.running(incarnation)) }
        let deadline =
            incarnation.condition == .starting
            ? Deadline(.startup, at: now + health.startup)
            : Deadline(.health, at: incarnation.lastHeartbeat + health.timeout)
        return enter(.running(incarnation), until: deadline)
    }

    /// Returns the process with this id if it is running or paused.
    private func liveIncarnation(_ id: SpawnID) -> Incarnation? {
        switch phase {
        case .running(let incarnation), .paused(let incarnation): incarnation.id == id ? incarnation : nil
        case .created, .spawning, .stopping, .cleanup, .backoff, .stopped, .failed, .removed: nil
        }
    }

    /// Stores the updated process without changing the phase or the deadline.
    private mutating func update(_ incarnation: Incarnation) -> [LifecycleAction] {
        if case .paused = phase { phase = .paused(incarnation) } else { phase = .running(incarnation) }
        return []
    }
}

/// Handles timeouts.
extension NodeLifecycle {
    /// The time since a running process has last passed its health check, or since its start.
    package struct Silence: Equatable, Sendable {
        package let since: Instant
        /// When the shell should begin to look for evidence of a hang, so that it has enough soon after ``overdueFrom``.
        package let suspectFrom: Instant
        package let overdueFrom: Instant
        /// Whether the user has changed the deadline, so that it kills without evidence.
        package let isStrict: Bool
    }

    /// Nil unless a process runs, and its health is checked.
    package var silence: Silence? {
        guard case .running(let incarnation) = phase, let health = policy.health else { return nil }
        let isStarting = incarnation.condition == .starting
        let since = incarnation.lastHeartbeat
        let allowed = isStarting ? health.startup : health.timeout
        let calm = max(allowed - health.timeout, health.interval + HangDetector.interval / 2)
        return Silence(
            since: since,
            suspectFrom: since + calm,
            overdueFrom: since + allowed,
            isStrict: isStarting ? health.isStartupStrict : health.isTimeoutStrict
        )
    }

    /// Handles the armed deadline. If called too early, arms it again.
    ///
    /// - Parameter hungTime: how long the process has been stuck, according to a ``HangDetector``. Pass nil to kill
    ///   the process at its health timeout without further evidence. The daemon does that for a built-in node, once
    ///   that node has finished starting.
    package mutating func deadlineReached(at now: Instant, hungTime: Duration? = nil) -> [LifecycleAction] {
        guard let reached = deadline else { return [] }
        guard now >= reached.at else { return [.arm(reached)] }
        deadline = nil
        switch phase {
        case .running(let incarnation):
            return checkHealth(of: incarnation, by: reached, hungTime: hungTime, at: now)
        case .stopping(let incarnation, let goal, _):
            return kill(incarnation, then: goal, because: .stopTimedOut(policy.stop.timeout))
        case .cleanup(let cleanup):
            return [.killGroup(cleanup.id), .verifyGroupEmpty(cleanup.id)]
        case .backoff:
            return respawn(at: now)
        case .created, .spawning, .paused, .stopped, .failed, .removed:
            return []
        }
    }

    /// Kills a process that has missed its startup or heartbeat deadline, unless evidence of a hang is needed and lacking.
    private mutating func checkHealth(
        of incarnation: Incarnation,
        by reached: Deadline,
        hungTime: Duration?,
        at now: Instant
    )
        -> [LifecycleAction]
    {
        guard let health = policy.health else { return [] }
        let silence = now - incarnation.lastHeartbeat
        if incarnation.condition != .starting, silence < health.timeout {
            return enterRunning(incarnation, from: now)
        }
        // If the deadline is noticed late, the supervisor itself was suspended, and heartbeats may be waiting to be
        // read. Give all nodes another chance instead of killing them.
        if now - reached.at > Limits.maxTimerLateness {
            let again = now + max(health.interval, Limits.maxTimerLateness)
            return enter(.running(incarnation), until: Deadline(reached.purpose, at: again))
        }
        let isStarting = incarnation.condition == .starting
        let evidence = (isStarting ? health.isStartupStrict : health.isTimeoutStrict) ? nil : hungTime
        if let evidence, evidence < health.timeout {
            return enter(.running(incarnation), until: Deadline(reached.purpose, at: now + HangDetector.interval))
        }
        let isLateStart = isStarting && (evidence == nil || !incarnation.isAdopted)
        let reason: KillReason = isLateStart ? .startupTimedOut(health.startup) : .silent(evidence ?? silence)
        return kill(incarnation, then: .applyPolicy, because: reason)
    }
}
