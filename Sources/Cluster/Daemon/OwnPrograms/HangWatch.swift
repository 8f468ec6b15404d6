import Basics
import Posix
import Supervision

/// Examines a user's program while it is silent, and reports it if the ``HangDetector`` finds no reason to kill it.
///
/// A program that answers its health check is never examined.
final class HangWatch {
    private struct Examination {
        /// The beginning of the silence, which tells it from the next one.
        let since: Instant
        var detector = HangDetector()
        var nextSample: Instant
        var isReported = false
    }

    private static let doubt = "cannot tell whether it hangs, so it keeps running"

    private unowned let node: Node
    private var latest: Examination?
    private var current: Examination? { latest?.since == node.lifecycle.silence?.since ? latest : nil }

    init(_ node: Node) {
        self.node = node
    }

    var hungTime: Duration { current?.detector.hungTime ?? .zero }

    /// When to call ``sampleIfDue()``; nil while no deadline of `health` applies.
    var nextSample: Instant? { current?.nextSample ?? node.lifecycle.silence?.suspectFrom }

    func sampleIfDue() {
        latest = current
        guard let due = nextSample, due <= node.loop.now, let silence = node.lifecycle.silence,
            let pid = node.process?.pid
        else { return }
        var examination = latest ?? Examination(since: silence.since, nextSample: due)
        DaemonLog.noting { try node.cluster.census.update(for: node.cluster.nodes) }
        let processes = Array(node.cluster.census.processes(of: node.name, pid))
        examination.detector.sampled(
            isStuck: ProcessTree.isStuck(processes),
            processorTime: node.cluster.census.processorTime(of: node.name, pid) ?? .zero,
            // The loop's time stands still during a turn, in which the daemon may have lost the processor.
            at: MonotonicClock.now()
        )
        // A late sample means that the daemon was suspended, and the answer to the check may be waiting.
        let isOverdue = node.loop.now >= silence.overdueFrom && node.loop.now - due < HangDetector.interval
        if isOverdue, !silence.isStrict, examination.detector.hungTime == .zero, !examination.isReported {
            examination.isReported = true
            report(silence, of: pid)
        }
        examination.nextSample = node.loop.now + HangDetector.interval
        latest = examination
    }

    /// Adds to the driver's remark why a program that has missed its deadline still runs.
    func remark(after reason: String?) -> String? {
        guard let current, let silence = node.lifecycle.silence, node.loop.now >= silence.overdueFrom else {
            return reason
        }
        return "\(reason ?? lack); \(current.detector.hungTime > .zero ? "it seems to hang" : Self.doubt)"
    }

    private var lack: String { node.lifecycle.state == .starting ? "not ready yet" : "fails the health check" }

    private func report(_ silence: NodeLifecycle.Silence, of pid: Int32) {
        let key = node.lifecycle.state == .starting ? "health.startup" : "health.timeout"
        let facts = [
            "\(lack) after \((silence.overdueFrom - silence.since).brief)",
            node.driver.complaint ?? ProcessTree.activity(under: pid), Self.doubt,
        ]
        node.warn(
            facts.compactMap(\.self).joined(separator: "; "),
            advice:
                "If it hangs, type: supervisor restart \(node.name). To have such a node killed, set \(key) in cluster.yaml"
        )
    }
}
