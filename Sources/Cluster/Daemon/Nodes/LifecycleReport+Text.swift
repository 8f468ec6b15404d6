import Basics
import ControlAPI
import Supervision

/// The codes and messages of node events, as `supervisor events` shows them.
extension LifecycleReport {
    var eventCode: ClusterEvent.Code? {
        if case .gaveUp = self { .gaveUp } else { nil }
    }

    /// - Parameter missedDeadline: the deadline for which the latest process was killed, if it was.
    func message(about node: NodeName, at now: Instant, after missedDeadline: String? = nil, refusal: Sentence? = nil)
        -> Sentence
    {
        switch self {
        case .started: "\(node: node): started"
        case .adopted: "\(node: node): found running and adopted"
        case .ready(_, let time): "\(node: node): ready after \(time.brief)"
        case .unready: "\(node: node): no longer ready"
        case .paused: "\(node: node): paused"
        case .resumed: "\(node: node): resumed"
        case .stopping: "\(node: node): stopping"
        case .killing(_, let reason): "\(node: node): \(reason.text)"
        case .exited(let status, let next): "\(node: node): \(status); \(Self.restart(next, at: now))"
        case .spawnFailed(let failure, let next):
            "\(node: node): cannot start: \(refusal ?? Sentence(failure.message)); \(Self.restart(next, at: now))"
        case .groupLingers(_, let time): "\(node: node): processes still exiting \(time.brief) after SIGKILL"
        case .stopped(nil): "\(node: node): stopped"
        case .stopped(let status?): "\(node: node): stopped (\(status))"
        case .gaveUp(let reason): "\(node: node): failed: \(reason.text(after: missedDeadline, refusal: refusal))"
        }
    }

    private static func restart(_ next: Instant?, at now: Instant) -> String {
        guard let next else { return "not restarting" }
        return next <= now ? "restarting now" : "restarting in \((next - now).brief)"
    }
}

extension KillReason {
    var text: String {
        switch self {
        case .requested: "killed by request"
        case .stopTimedOut(let time): "killed: did not exit within \(time.brief)"
        case .startupTimedOut, .silent: "killed" + (missedDeadline.map { ": \($0)" } ?? "")
        }
    }

    /// The deadline that a hanging node has missed, with its setting; nil if the node was to exit anyway.
    var missedDeadline: String? {
        switch self {
        case .requested, .stopTimedOut: nil
        case .startupTimedOut(let time): "not ready within \(time.brief) (the limit set by health.startup)"
        case .silent(let time): "no sign of life for \(time.brief), which is longer than health.timeout"
        }
    }
}

extension FailureReason {
    /// Returns the reason as `status` shows it.
    ///
    /// - Parameter missedDeadline: the deadline for which the latest process was killed, if it was.
    func text(after missedDeadline: String?, refusal: Sentence? = nil) -> Sentence {
        switch self {
        case .cannotStart(let message): "cannot start: \(refusal ?? Sentence(message))"
        case .crashLoop(let restarts, let within):
            "gave up after \(ReadableText.count(restarts, "restart")) in \(within.brief)"
                + Sentence(missedDeadline.map { ": \($0)" } ?? "")
        case .exited(let status): "\(missedDeadline ?? "\(status)"). It was not restarted, because of restart.policy"
        }
    }
}
