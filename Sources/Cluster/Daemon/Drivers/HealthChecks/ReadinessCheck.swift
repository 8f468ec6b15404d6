import Basics
import EventLoop

/// Runs the command `health.ready`: often while it fails, and seldom while it succeeds.
///
/// A success holds until the next run has ended, and is reported in each interval like a heartbeat.
final class ReadinessCheck: Probe {
    typealias Attempt = (_ lastSuccess: Duration, _ done: @escaping (NodeCommand.Result) -> Void) -> () -> Void

    private static let firstPause: Duration = .milliseconds(50)
    /// The shortest pause after a success. Each run costs a process, and a cluster may have a thousand nodes.
    private static let minRest: Duration = .seconds(5)

    private let loop: EventLoop
    private let interval: Duration
    private let attempt: Attempt
    private let isWatching: () -> Bool
    private let report: (_ isServing: Bool) -> Void
    private var pause = ReadinessCheck.firstPause
    private var cancelCommand: (() -> Void)?
    /// How long the latest successful run took.
    private var lastSuccess = Duration.zero
    private lazy var nextRun = DeadlineTimer(loop) { [unowned self] in runCommand() }
    private lazy var nextHeartbeat = DeadlineTimer(loop) { [unowned self] in reportHealthy() }
    private var isHealthy = false
    private(set) var complaint: String?

    /// - Parameters:
    ///   - interval: the longest pause between two failing runs, and that between two reports of health.
    ///   - attempt: starts the command, and returns a function that kills it. It is told how long the last success took.
    ///   - isWatching: whether a node that has passed the check should be checked again now.
    ///   - report: called with true while the node is healthy, and once with false when that ends.
    init(
        interval: Duration,
        loop: EventLoop,
        attempt: @escaping Attempt,
        isWatching: @escaping () -> Bool,
        report: @escaping (_ isServing: Bool) -> Void
    ) {
        self.loop = loop
        self.interval = interval
        self.attempt = attempt
        self.isWatching = isWatching
        self.report = report
        nextRun.set(after: Self.firstPause)
    }

    func retrySoon() {
        // Only a failed command needs a retry. Otherwise its first run is due soon, or it has succeeded.
        guard cancelCommand == nil, complaint != nil else { return }
        pause = Self.firstPause
        nextRun.set(after: .zero)
    }

    func cancel() {
        cancelCommand.take()?()
        nextRun.cancel()
        nextHeartbeat.cancel()
    }

    private func runCommand() {
        if isHealthy, !isWatching() { return rest() }
        let start = loop.now
        cancelCommand = attempt(lastSuccess) { [weak self] result in
            guard let self else { return }
            cancelCommand = nil
            if let problem = result.complaint { failed(problem) } else { succeeded(after: loop.now - start) }
        }
    }

    private func succeeded(after time: Duration) {
        lastSuccess = time
        pause = Self.firstPause
        complaint = nil
        isHealthy = true
        rest()
        reportHealthy()
    }

    private func failed(_ problem: String) {
        // The node was paused or asked to stop while the command ran.
        if isHealthy, !isWatching() { return rest() }
        complaint = "its check in health.ready failed (\(problem))"
        nextRun.set(after: pause)
        pause = min(pause * 3 / 2, interval)
        nextHeartbeat.cancel()
        if exchange(&isHealthy, with: false) { report(false) }
    }

    private func rest() { nextRun.set(after: max(interval, Self.minRest)) }

    private func reportHealthy() {
        nextHeartbeat.set(after: interval)
        report(true)
    }
}
