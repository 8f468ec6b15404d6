import Basics
import EventLoop

/// Repeats the command `health.ready` until it succeeds. From then on, the node is healthy as long as its process runs.
final class ReadinessCheck: Probe {
    private static let firstPause: Duration = .milliseconds(50)

    private let loop: EventLoop
    private let interval: Duration
    private let attempt: (_ done: @escaping (NodeCommand.Result) -> Void) -> () -> Void
    private let report: (_ isServing: Bool) -> Void
    private var pause = ReadinessCheck.firstPause
    private var cancelCommand: (() -> Void)?
    private var hasSucceeded = false
    private lazy var timer = DeadlineTimer(loop) { [unowned self] in hasSucceeded ? reportHealthy() : runCommand() }
    private(set) var complaint: String?

    /// - Parameters:
    ///   - interval: the longest pause between two attempts, and that between two reports of health.
    ///   - attempt: starts the command, and returns a function that kills it.
    ///   - report: called with true when the command has succeeded, and in each interval after that.
    init(
        interval: Duration,
        loop: EventLoop,
        attempt: @escaping (_ done: @escaping (NodeCommand.Result) -> Void) -> () -> Void,
        report: @escaping (_ isServing: Bool) -> Void
    ) {
        self.loop = loop
        self.interval = interval
        self.attempt = attempt
        self.report = report
        timer.set(after: Self.firstPause)
    }

    func retrySoon() {
        // Only a failed command needs a retry. Otherwise its first run is due soon, or it has succeeded.
        guard cancelCommand == nil, complaint != nil else { return }
        pause = Self.firstPause
        timer.set(after: .zero)
    }

    func cancel() {
        cancelCommand.take()?()
        timer.cancel()
    }

    private func runCommand() {
        cancelCommand = attempt { [weak self] result in
            guard let self else { return }
            cancelCommand = nil
            if let problem = result.complaint {
                complaint = "its check in health.ready failed (\(problem))"
                timer.set(after: pause)
                pause = min(pause * 3 / 2, interval)
            } else {
                (complaint, hasSucceeded) = (nil, true)
                reportHealthy()
            }
        }
    }

    private func reportHealthy() {
        report(true)
        timer.set(after: interval)
    }
}
