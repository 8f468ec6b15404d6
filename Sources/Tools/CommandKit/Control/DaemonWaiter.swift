import Basics
import ClusterFiles
import ControlAPI
import Posix

/// Waits for the daemon until the command's deadline, and tells the user about long waits.
///
/// `--timeout` sets one deadline for the whole command. Without it, the command waits as long as the daemon runs. When the
/// daemon exits, its connections close, which ends every wait.
package final class DaemonWaiter {
    /// When to tell the user that the command is waiting.
    private static let silence: Duration = .seconds(2)
    /// The least duration of a wait, even after the deadline, so that a last look can find out what is missing.
    private static let grace: Duration = .milliseconds(250)
    /// The time between two checks of a silent daemon.
    static let pause: Duration = .milliseconds(200)

    private let layout: Layout
    private let console: Console
    private let deadline: Instant
    private let interruption: SignalReceiver?
    private var lastNote: String?

    /// - Parameters:
    ///   - deadline: nil for none.
    ///   - interruption: signals that end every wait with ``ExitCode/interrupted``; nil for the default action of signals.
    package init(_ layout: Layout, _ console: Console, until deadline: Instant?, _ interruption: SignalReceiver? = nil)
    {
        self.layout = layout
        self.console = console
        self.deadline = deadline ?? .distantFuture
        self.interruption = interruption
    }

    /// Returns the same with an earlier deadline.
    package func until(_ deadline: Instant) -> DaemonWaiter {
        DaemonWaiter(layout, console, until: min(deadline, self.deadline), interruption)
    }

    /// Returns the readable descriptors; none after the deadline.
    func which(of descriptors: [Int32], until deadline: Instant) throws(Failure) -> [Int32] {
        let signals = interruption.map { [$0.rawValue] } ?? []
        let readable = try reporting(Readable.which(of: descriptors + signals, until: deadline))
        if readable.contains(where: signals.contains) { throw .interrupted }
        return readable
    }

    /// Waits until the daemon makes one of the descriptors readable.
    ///
    /// - Parameters:
    ///   - daemon: its process id.
    ///   - lack: what is missing while the daemon works on the request, such as `node-3 has not exited`; nil if it should
    ///     respond at once.
    /// - Throws: ``ExitCode/timedOut``.
    package func wait(for descriptors: [Int32], of daemon: Int32?, lacking lack: Sentence? = nil) throws(Failure) {
        let start = MonotonicClock.now()
        while try which(of: descriptors, until: nextLook(since: start)).isEmpty {
            try checkDeadline(waitingFor: daemon, since: start, lacking: lack)
        }
    }

    /// Returns if the wait that began at `start` may go on, and tells the user once it has become long.
    ///
    /// - Throws: ``ExitCode/timedOut`` after the deadline.
    func checkDeadline(waitingFor daemon: Int32?, since start: Instant, lacking lack: Sentence? = nil) throws(Failure) {
        // The caller may have waited without watching the signals.
        _ = try which(of: [], until: .origin)
        let now = MonotonicClock.now()
        guard now >= min(end(ofWaitSince: start), start + Self.silence) else { return }
        let isStopped = try isStopped(daemon)
        if now >= end(ofWaitSince: start) {
            if let lack, !isStopped { throw .unfinished(lack) }
            throw .daemonSilent(layout, daemon, isStopped: isStopped)
        }
        guard isStopped || lack == nil else { return }
        let process = daemon.map { "\($0)" } ?? "unknown"
        let state = isStopped ? "is suspended; resume it with: kill -CONT \(process)" : "has not answered yet"
        let note = "waiting for the daemon (process \(process)), which \(state)"
        if note != lastNote { console.note(note) }
        lastNote = note
    }

    /// Whether a signal has suspended the process.
    private func isStopped(_ pid: Int32?) throws(Failure) -> Bool {
        guard let pid else { return false }
        return try reporting(ProcessStat.read(pid: pid))?.state == "T"
    }

    private func end(ofWaitSince start: Instant) -> Instant {
        deadline == .distantFuture ? deadline : max(deadline, start + Self.grace)
    }

    private func nextLook(since start: Instant) -> Instant {
        min(end(ofWaitSince: start), MonotonicClock.now() + Self.pause)
    }
}

extension DaemonWaiter {
    /// Uses the deadline of the command line.
    package convenience init(_ invocation: Invocation, _ layout: Layout, _ interruption: SignalReceiver? = nil) {
        self.init(layout, invocation.console, until: invocation.deadline, interruption)
    }
}
