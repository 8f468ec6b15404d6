import Basics
import ControlAPI
import Posix
import Supervision

/// Records the stops and kills of a node's latest process, to tell a crash from a requested exit.
struct ExitHistory {
    enum StopMishap {
        case killed, crashed
    }

    /// When the latest process exited.
    var exitedAt: Timestamp?
    /// The position in the log at which the run began that has last ended, or has failed to start.
    var logStart: Int64 = 0
    /// Why the latest process has ended, if its driver has found out.
    var explanation: LastExit.Explanation?
    /// What the driver has found out about the latest exit; nil if the exit status says all.
    var blame: ExitBlame?
    /// Why the gate has refused the latest start. The lifecycle knows only the plain text.
    var refusal: Sentence?
    /// Whether the latest process has been sent the stop signal.
    var wasAskedToStop = false
    /// Whether the user has asked the latest process to exit with `kill --signal`. A reload, such as HUP, does not count.
    var wasSignalledToExit = false
    /// What the process was doing when it was killed for being silent, and the same for the one that has last exited.
    private(set) var hung: String?
    private(set) var lastHung: String?
    /// The deadline that the latest process missed, for which the supervisor has killed it.
    private(set) var missedDeadline: String?
    /// Whether the process that has last exited was killed for missing `health.startup`.
    private(set) var lastMissedStartup = false
    /// What has gone wrong with the stop of the latest process.
    var stopMishaps: Set<StopMishap> = []
    /// Whether the latest process has exited unasked, and nobody has stopped the node since.
    var hasEndedByItself = false
    private var isKilledByRequest = false
    private var hasMissedStartup = false

    mutating func note(_ report: LifecycleReport) {
        switch report {
        case .killing(_, .requested): isKilledByRequest = true
        case .killing(_, .stopTimedOut): stopMishaps.insert(.killed)
        case .exited: hasEndedByItself = true
        case .stopping: wasAskedToStop = true
        case .started, .adopted: self = ExitHistory(after: self)
        default: break
        }
    }

    mutating func hung(_ reason: KillReason, complaint: String?, activity: @autoclosure () -> String?) {
        hung = complaint ?? activity()
        missedDeadline = [reason.missedDeadline, complaint].compactMap(\.self).joined(separator: "; ")
        if case .startupTimedOut = reason { hasMissedStartup = true }
    }

    mutating func exited(at time: Timestamp, logStart: Int64) {
        exitedAt = time
        self.logStart = logStart
        lastHung = hung
        lastMissedStartup = hasMissedStartup
    }

    /// Notes an exit, and returns the reason if the program has crashed instead of stopping.
    mutating func crashWhileStopping(_ status: ExitStatus) -> String? {
        guard let reason = reasonIfStopping(status) else { return nil }
        stopMishaps.insert(.crashed)
        return reason
    }

    /// Returns the reason for a crash; nil if the report is about anything else, or a client requested the exit.
    func crash(in report: LifecycleReport, countingStops: Bool) -> Sentence? {
        if case .stopped(let status?) = report, countingStops { return reasonIfStopping(status).map { Sentence($0) } }
        guard case .exited(let status, _) = report else { return nil }
        // With another status, the process had already exited by itself when the kill came.
        if isKilledByRequest, [.signal(.kill), .unknown].contains(status) { return nil }
        return explanation?.summary ?? "\(status)"
    }

    /// Returns how the process has exited; nil if the report is about anything else, such as a requested stop.
    func exit(in report: LifecycleReport) -> ClusterEvent.Exit? {
        guard case .exited(let status, _) = report else { return nil }
        let code: Int? = if case .code(let code) = status { Int(code) } else { nil }
        let found = missedDeadline == nil ? blame : .error
        return ClusterEvent.Exit(code: code, isExplained: explanation != nil, blame: found ?? ExitBlame(status))
    }

    private func reasonIfStopping(_ status: ExitStatus) -> String? {
        guard wasAskedToStop, case .signal(let signal) = status, signal.indicatesBug else { return nil }
        return "\(signal) while stopping"
    }
}

extension ExitHistory {
    /// Begins the history of a new process, which keeps only the last exit.
    private init(after earlier: ExitHistory) {
        exitedAt = earlier.exitedAt
        logStart = earlier.logStart
        explanation = earlier.explanation
        lastHung = earlier.lastHung
        lastMissedStartup = earlier.lastMissedStartup
    }
}
