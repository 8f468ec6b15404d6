import Basics

// NodeLifecycle decides when a node's process is started, stopped or killed. The daemon is its shell.
//
//     +Requests, +Process, +Health   take the events: what users ask for, starts and exits, readiness and timeouts
//     LifecycleAction                what the shell has to do in return
//     +Queries                       derives the NodeState that users see, and the LifecycleRecord for the next daemon
//     ../Hangs                       finds the evidence without which a user's program is not killed
//     ../Policy                      the settings: when to restart, with which Backoff, and how to stop

/// The lifecycle of one node as a state machine: its process, its deadline and what comes next.
///
/// Every event is a method that returns the actions for the shell, in order. Events about an earlier process,
/// recognised by its ``SpawnID``, are ignored. At most one deadline is armed.
///
/// There is at most one live process group: a process is started only after its predecessor's group was killed and
/// found empty. An immediate restart needs no timer and no turn of the loop: `exited` returns `.killGroup,
/// .verifyGroupEmpty`, and `groupEmptied` returns `.spawn`.
///
/// Requests (rows: the phase; `→`: the next phase; `·`: nothing to do; `✗`: refused):
///
/// | | start | stop | restart | kill | pause | resume | remove |
/// |---|---|---|---|---|---|---|---|
/// | created, stopped, failed | → spawning | · | → spawning | ✗ | ✗ | ✗ | → removed |
/// | spawning | · | then stop | · | ✗ | ✗ | ✗ | then remove |
/// | running (starting, ready, unready) | · | → stopping | → stopping | → stopping | → paused | ✗ | → stopping |
/// | paused | ✗ | → stopping | → stopping | → stopping | · | → running | → stopping |
/// | stopping | then start | then stop | then start | KILL now | ✗ | ✗ | then remove |
/// | cleanup | then start | then stop | then start | ✗ | ✗ | ✗ | then remove |
/// | backoff | → spawning | → stopped | → spawning | ✗ | ✗ | ✗ | → removed |
/// | removed | ✗ | ✗ | ✗ | ✗ | ✗ | ✗ | · |
///
/// A kill for a while, ``killRequested(at:restUntil:)``, also postpones a restart that is due in cleanup or backoff.
///
/// Events of the current process; all others are ignored:
///
/// | | event | goes |
/// |---|---|---|
/// | created, stopped, failed | adopted | → running or paused |
/// | spawning | spawned | → running; → stopping if that was asked for meanwhile |
/// | spawning | spawn failed | → failed if for good or not to be restarted, else → backoff |
/// | running | ready, unready, heartbeat | stays, with its condition and deadline brought up to date |
/// | running, paused | exited | → cleanup, then as the restart policy says |
/// | running | deadline: not ready, or silent | stays without evidence of a hang; else → stopping (killed), then as the restart policy says |
/// | stopping | exited | → cleanup, then as was asked |
/// | stopping | deadline: did not end | stays, killed |
/// | cleanup | group not empty | stays, with a deadline |
/// | cleanup | deadline: check again | stays, kills and checks |
/// | cleanup | group emptied | → spawning, backoff, stopped, failed or removed |
/// | backoff | deadline: restart due | → spawning |
///
/// Users see spawning as `starting`, and cleanup as `backoff` if a restart follows, otherwise as `stopping`.
package struct NodeLifecycle: Sendable {
    package internal(set) var policy: LifecyclePolicy
    /// The number of restarts by policy; requests do not count.
    package internal(set) var restarts: Int
    /// How the latest process exited, nil if none has.
    package internal(set) var lastExit: Exit?
    package internal(set) var deadline: Deadline?

    var phase: Phase
    var lastSpawn: SpawnID
    var delays: Backoff.Delays
    var window: RestartWindow

    /// Creates the lifecycle of a new node.
    package init(policy: LifecyclePolicy) {
        self.init(policy: policy, record: LifecycleRecord())
    }

    /// Restores a node of an earlier daemon.
    ///
    /// The node begins without a process. The shell reports an existing one with ``adopted(_:startedAt:paused:at:)``,
    /// or calls ``startRequested(at:)`` if one should run.
    package init(policy: LifecyclePolicy, record: LifecycleRecord) {
        self.policy = policy
        self.restarts = record.restarts
        self.lastExit = record.lastExit
        self.lastSpawn = record.lastSpawn
        self.delays = Backoff.Delays(policy.backoff)
        self.window = RestartWindow(policy.limit)
        self.phase =
            switch record.intent {
            case .created, .running, .paused: .created
            case .stopped, .removed: .stopped
            case .failed(let reason): .failed(reason)
            }
    }

    /// Takes another policy. A running process gets the whole time of a new `health`, counted from now.
    package mutating func policyChanged(to new: LifecyclePolicy, at now: Instant) -> [LifecycleAction] {
        let old = exchange(&policy, with: new)
        if new.backoff != old.backoff { delays = Backoff.Delays(new.backoff) }
        if new.limit != old.limit { window = RestartWindow(new.limit) }
        guard new.health != old.health, case .running(var incarnation) = phase else { return [] }
        incarnation.lastHeartbeat = now
        return enterRunning(incarnation, from: now)
    }

    /// Enters a phase and updates the deadline.
    mutating func enter(_ next: Phase, until deadline: Deadline? = nil) -> [LifecycleAction] {
        phase = next
        guard deadline != self.deadline else { return [] }
        self.deadline = deadline
        guard let deadline else { return [.disarm] }
        return [.arm(deadline)]
    }
}

extension NodeLifecycle {
    /// The phase of a node's lifecycle, with the data that exists only in that phase.
    enum Phase: Sendable {
        case created
        /// `.spawn` was returned and not answered yet. The goal is set by requests made in the meantime.
        case spawning(SpawnID, Goal?)
        case running(Incarnation)
        case paused(Incarnation)
        /// The processes were asked to exit, or killed.
        case stopping(Incarnation, Goal, Stage)
        /// The leader has exited, but members of its group may remain.
        case cleanup(GroupCleanup)
        case backoff(until: Instant)
        case stopped
        case failed(FailureReason)
        case removed
    }

    struct Incarnation: Sendable {
        let id: SpawnID
        let startedAt: Instant
        var condition = Condition.starting
        var isAdopted = false
        /// The beginning of the current period of readiness.
        var readySince: Instant?
        /// The time of the last heartbeat.
        var lastHeartbeat: Instant

        init(_ id: SpawnID, startedAt: Instant, at now: Instant) {
            self.id = id
            self.startedAt = startedAt
            self.lastHeartbeat = now
        }
    }

    enum Condition: Sendable {
        case starting
        case ready
        case unready
    }

    /// What follows once a process that is being stopped or started is gone.
    enum Goal: Equatable, Sendable {
        case stop
        case restart
        case remove
        /// A restart at this instant, whatever the restart policy says.
        case rest(until: Instant)
        /// The restart policy decides.
        case applyPolicy
    }

    enum Stage: Sendable {
        case asked
        case killed
    }

    /// A group that is killed and checked until it is empty.
    struct GroupCleanup: Sendable {
        let id: SpawnID
        var nextStep: NextStep
        let since: Instant
        /// The pause before the next check.
        var pause = Limits.firstGroupCheckInterval
        /// Whether the delay has been reported.
        var isReported = false
    }

    /// What follows once the group is empty.
    enum NextStep: Sendable {
        /// A start by request.
        case start
        /// A restart by policy, due at this instant or overdue.
        case restart(at: Instant)
        case stop
        case fail(FailureReason)
        case remove
    }
}
