import Basics

/// A node's state as users see it.
package enum NodeState: String, CaseIterable, Sendable {
    /// Never started.
    case created
    /// The process has not been ready yet.
    case starting
    case ready
    /// The process was ready, but is no longer, or has lost its link.
    case unready
    /// Suspended with SIGSTOP.
    case paused
    /// The processes were asked to exit, or are being killed.
    case stopping
    case stopped
    /// The process exited and will be restarted.
    case backoff
    /// The supervisor has given up; only a request starts the node again.
    case failed
}

extension NodeState {
    /// The words that follow a node's name in a sentence about this state, such as `has failed`.
    package var predicate: String {
        switch self {
        case .created: "has not started yet"
        case .backoff: "is waiting to restart"
        case .failed: "has failed"
        case .starting, .ready, .unready, .paused, .stopping, .stopped: "is \(rawValue)"
        }
    }

    /// Whether the node should be running. False if a user has stopped or paused it.
    package var isMeantToRun: Bool {
        switch self {
        case .starting, .ready, .unready, .stopping, .backoff, .failed: true
        case .created, .paused, .stopped: false
        }
    }
}

/// Numbers the processes of a node, beginning with 1.
///
/// Events carry this id, so that late events of an earlier process can be ignored. Process ids would not do: the kernel
/// reuses them.
package struct SpawnID: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let rawValue: UInt64

    package init(_ rawValue: UInt64) {
        self.rawValue = rawValue
    }

    /// The id of the next process.
    var successor: SpawnID {
        SpawnID(rawValue &+ 1)
    }

    package static func < (left: SpawnID, right: SpawnID) -> Bool {
        left.rawValue < right.rawValue
    }

    package var description: String {
        "#\(rawValue)"
    }
}

/// How and when a process exited.
package struct Exit: Hashable, Sendable {
    package let status: ExitStatus
    package let at: Instant

    package init(status: ExitStatus, at: Instant) {
        self.status = status
        self.at = at
    }
}

/// The part of a lifecycle that the state file records for the next daemon.
package struct LifecycleRecord: Hashable, Sendable {
    /// The state that the node should have.
    package enum Intent: Hashable, Sendable {
        case created
        case running
        case paused
        case stopped
        case failed(FailureReason)
        case removed
    }

    package var intent: Intent
    package var lastSpawn: SpawnID
    package var restarts: Int
    package var lastExit: Exit?

    package init(intent: Intent = .created, lastSpawn: SpawnID = SpawnID(0), restarts: Int = 0, lastExit: Exit? = nil) {
        self.intent = intent
        self.lastSpawn = lastSpawn
        self.restarts = restarts
        self.lastExit = lastExit
    }
}

/// How far a node has joined the cluster, according to the hooks of cluster.yaml.
package enum Membership: String, Sendable {
    case new
    /// The hook `adding` has run, so the node may start.
    case prepared
    /// The hook `ready` of its role has run, but the cluster's first nodes are not all ready yet.
    case founder
    case member
}
