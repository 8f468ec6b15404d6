import ControlAPI
import Supervision

/// A join or a leave in progress. Its hooks may fail while other faults last, so they run until they succeed, or until
/// the cluster has had its time to recover.
package struct MemberChange: Sendable {
    enum Direction: String { case join, leave }

    enum Outcome: Equatable {
        case complete
        /// No hook fails, but a node does not get ready. The checkers will name that node.
        case stuck
        /// Nobody knows whether the program counts the node as a member.
        case failed(Sentence)
    }

    /// A hook must fail twice after healing, because its first attempt may have started during a fault.
    private static let minFailures = 2

    /// The number of its fault.
    package let number: Int
    package let began: Duration
    let node: NodeName
    let direction: Direction
    /// The last time at which another fault was active.
    private var disturbed: Duration
    private var wasDisturbed = false
    private var failures = 0
    /// The last time at which a hook was running. A newcomer's time to get ready counts from then.
    private var lastHook = Duration.zero

    init(_ direction: Direction, of node: NodeName, numbered number: Int, at now: Duration) {
        self.number = number
        self.node = node
        self.direction = direction
        began = now
        disturbed = now
    }

    /// The call that asks for the progress, and runs failed hooks again.
    package var call: APICall { APICall(direction == .join ? .join : .leave, on: node) }

    /// Whether no other fault was active since the latest attempt of the hooks began. Each failure begins an attempt.
    var isAttemptUndisturbed: Bool { !wasDisturbed || failures > 0 }

    mutating func disturb(at now: Duration) {
        disturbed = now
        wasDisturbed = true
        failures = 0
    }

    /// Returns nil while the change goes on.
    mutating func saw(_ progress: HookProgress, at now: Duration, recovery: Duration) -> Outcome? {
        if progress.isComplete { return .complete }
        if progress.failure != nil { failures += 1 }
        if progress.isHookRunning { lastHook = now }
        guard now - disturbed > recovery else { return nil }
        guard let failure = progress.failure else { return now - lastHook > recovery ? .stuck : nil }
        return failures < Self.minFailures ? nil : .failed(failure)
    }
}
