import Basics
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// Examines a program while it is silent, and reports it if the ``HangDetector`` finds no reason to kill it.
///
/// A program that answers its health check is never examined. The built-in node is examined only while it starts.
final class HangInspector: SilenceInspector {
    private struct Examination {
        /// The beginning of the silence, which tells it from the next one.
        let since: Instant
        var detector = HangDetector()
        var nextSample: Instant
        var isReported = false
    }

    private static let doubt = "it may only be slow, so the supervisor has not killed it"

    private static let maxQuoteLength = 200

    private unowned let node: Node
    private let census: ProcessCensus
    private let log: ProgramLog
    /// What a process was doing when it last missed a deadline, and whether a signal had stopped it.
    private var overdue: (pid: Int32, activity: String?, isStopped: Bool)?
    private var latest: Examination?
    private var current: Examination? { latest?.since == node.lifecycle.silence?.since ? latest : nil }

    init(_ node: Node, _ census: ProcessCensus, _ log: ProgramLog) {
        self.node = node
        self.census = census
        self.log = log
    }

    /// A built-in node sends no heartbeats until it has read its pool, and a large pool can take minutes.
    private var silenceProvesHang: Bool { node.settings.traits.isSilentOnlyIfHung && node.state != .starting }

    /// When to call ``sampleIfDue()``; nil while no deadline of `health` applies.
    var nextSample: Instant? {
        silenceProvesHang ? nil : current?.nextSample ?? node.lifecycle.silence?.suspectFrom
    }

    var activity: String? { overdue?.pid == node.process?.pid ? overdue?.activity : nil }
    var wasStopped: Bool { overdue?.isStopped == true }

    var activityAndLastLine: String? {
        guard let activity else { return nil }
        log.output.flush()
        let lines = node.latestOutput(lines: ErrorLine.searchedLines)
        guard let said = ErrorLine.telling(in: lines) else { return activity }
        return "\(activity); its last \(said == lines.last ? "log line" : "error"): \(said.prefix(Self.maxQuoteLength))"
    }

    /// Returns how long the samples have shown the program to hang; nil if missing the deadline is enough for a kill.
    func hungTimeAtDeadline() -> Duration? {
        if let silence = node.lifecycle.silence, node.loop.now >= silence.overdueFrom, let pid = node.process?.pid {
            overdue = (
                pid, ProcessTree.activity(under: pid), ThreadState(of: ProcessTree.mainProcess(under: pid)) == .stopped
            )
            // A debugger holds the process.
            if ProcessActivity.of(pid: pid)?.state == "t" { return .zero }
        }
        return silenceProvesHang ? nil : current?.detector.hungTime ?? .zero
    }

    func sampleIfDue() {
        latest = current
        guard let due = nextSample, due <= node.loop.now, let silence = node.lifecycle.silence,
            let pid = node.process?.pid
        else { return }
        var examination = latest ?? Examination(since: silence.since, nextSample: due)
        DaemonLog.noting(census.update)
        examination.detector.sampled(
            isStuck: ProcessTree.isStuck(Array(census.processes(of: node))),
            processorTime: census.processorTime(of: node) ?? .zero,
            // Read the clock: the loop's time is that of the turn's start, and the daemon may have been descheduled since.
            at: MonotonicClock.now()
        )
        // A late sample means that the daemon was suspended, and the answer to the check may be waiting.
        let isOverdue = node.loop.now >= silence.overdueFrom && node.loop.now - due < HangDetector.interval
        if isOverdue, !silence.isStrict, examination.detector.hungTime == .zero, !examination.isReported,
            !node.driver.seemsToNeedNoPort
        {
            examination.isReported = true
            report(silence, of: pid)
        }
        examination.nextSample = node.loop.now + HangDetector.interval
        latest = examination
    }

    /// Adds to the driver's remark why a program that has missed its deadline still runs.
    func remark(after reason: Sentence?) -> Sentence? {
        guard let current, let silence = node.lifecycle.silence, node.loop.now >= silence.overdueFrom,
            !node.driver.seemsToNeedNoPort
        else {
            return reason
        }
        return "\(reason ?? Sentence(lack)); \(current.detector.hungTime > .zero ? "it seems to hang" : Self.doubt)"
    }

    private var lack: String { node.state == .starting ? "not ready yet" : "fails the health check" }

    private func report(_ silence: NodeLifecycle.Silence, of pid: Int32) {
        let key = node.state == .starting ? "health.startup" : "health.timeout"
        let limit = (silence.overdueFrom - silence.since).brief
        let facts = [
            "\(lack) after \(limit)",
            node.driver.complaint ?? ProcessTree.activity(under: pid), Self.doubt,
        ]
        node.warn(
            Sentence(facts.compactMap(\.self).joined(separator: "; ")),
            advice:
                Advice.restart([node]).instruction("If it hangs, restart it")
                + ". To kill such a node automatically, set \(key) in cluster.yaml to a time other than \(limit)"
        )
    }
}
