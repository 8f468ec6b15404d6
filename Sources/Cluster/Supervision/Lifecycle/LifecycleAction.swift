import Basics

/// An action for the shell, to be carried out in order. "Group" is the process group led by the node's process.
///
/// `.spawn` and `.verifyGroupEmpty` are always last in a list, because the shell may call the lifecycle again while
/// carrying them out.
package enum LifecycleAction: Hashable, Sendable {
    /// Start a process with its own group, then call `spawned` or `spawnFailed` with this id.
    case spawn(SpawnID)
    case signal(Signal, SpawnID)
    /// Send KILL to the whole group, which may already be empty.
    ///
    /// After the leader's exit, do this before reaping the leader: until then its process id, which is also the
    /// group's, cannot be reused.
    case killGroup(SpawnID)
    /// Check whether the group has members left besides the reaped leader, then call `groupEmptied` or `groupNotEmpty`.
    /// A restart is fastest if that happens at once.
    case verifyGroupEmpty(SpawnID)
    /// Call `deadlineReached` at this instant. Replaces the previous deadline.
    case arm(Deadline)
    /// Cancel the deadline.
    case disarm
    /// Record an event.
    case report(LifecycleReport)
    /// Reject the request. Always the only action.
    case refuse(Refusal)
    /// The node is removed and has no process: delete its folder. Always the last action of a node.
    case removed
}

/// When and why the shell has to call the lifecycle.
package struct Deadline: Hashable, Sendable {
    package enum Purpose: String, CaseIterable, Sendable {
        /// A restart is due.
        case restart
        /// The processes did not exit in time after being asked to.
        case stop
        /// A killed group has to be checked again.
        case groupCheck
        /// The startup timeout.
        case startup
        /// The heartbeat timeout.
        case health
    }

    package let purpose: Purpose
    package let at: Instant

    package init(_ purpose: Purpose, at: Instant) {
        self.purpose = purpose
        self.at = at
    }
}

/// Why a request was rejected.
package enum Refusal: Hashable, Sendable {
    case notRunning
    /// The process is being stopped and cannot be paused.
    case stopping
    /// A paused node has to be resumed, not started.
    case paused
    /// Only a paused node can be resumed.
    case notPaused
    /// The node is being removed, or is gone.
    case removed
}

/// An event of a node, for `supervisor events`.
package enum LifecycleReport: Hashable, Sendable {
    /// A process was started.
    case started(SpawnID)
    /// A running process of an earlier daemon was adopted.
    case adopted(SpawnID)
    /// The node became ready, this long after its process was started or resumed.
    case ready(SpawnID, after: Duration)
    case unready(SpawnID)
    case paused(SpawnID)
    case resumed(SpawnID)
    /// The processes were asked to exit.
    case stopping(SpawnID)
    /// The processes are being killed.
    case killing(SpawnID, KillReason)
    /// The process exited without being asked to. `nextTry` is when it will be restarted, nil if it will not.
    case exited(ExitStatus, nextTry: Instant?)
    /// No process could be started. `nextTry` is as for `exited`.
    case spawnFailed(SpawnFailure, nextTry: Instant?)
    /// Processes of the group have not exited this long after KILL, which delays the next step.
    case groupLingers(SpawnID, for: Duration)
    /// The node is stopped. Nil if it had no process.
    case stopped(ExitStatus?)
    /// The supervisor has given up; the node is `failed`.
    case gaveUp(FailureReason)
}

/// Why the supervisor killed a node's processes.
package enum KillReason: Hashable, Sendable {
    case requested
    /// The processes did not exit within this time after being asked to.
    case stopTimedOut(Duration)
    case startupTimedOut(Duration)
    case silent(Duration)
}

/// Why a process could not be started.
package enum SpawnFailure: Error, Hashable, Sendable {
    /// Retrying cannot help, for example because the command does not exist. With the system's message.
    case permanent(String)
    /// The system lacks a resource, perhaps only for now. With the system's message.
    case transient(String)

    /// The system's message.
    package var message: String {
        switch self {
        case .permanent(let message), .transient(let message): message
        }
    }
}

/// Why a node is `failed`: the problem to solve before starting it again.
package enum FailureReason: Hashable, Sendable {
    /// No process could be started, and retrying cannot help or is not allowed.
    case cannotStart(String)
    /// The node would have exceeded its limit of restarts.
    case crashLoop(restarts: Int, within: Duration)
    /// The process failed, and the restart policy forbids a restart.
    case exited(ExitStatus)
}
