import Basics
import Posix
import Supervision

/// Examines a user's program while it is silent, and has a ``HangDetector`` weigh what it finds.
///
/// A program that answers its health check is never examined.
final class HangWatch {
    private struct Examination {
        /// The beginning of the silence, which tells it from the next one.
        let since: Instant
        var detector = HangDetector()
        var nextSample: Instant
    }

    private unowned let node: Node
    private var latest: Examination?
    private var current: Examination? { latest?.since == node.lifecycle.silence?.since ? latest : nil }
    /// The ``MeshObserver`` and ``NodeCalls`` count here while the watch ``isExamining``.
    var traffic = Vitals.Traffic()

    init(_ node: Node) {
        self.node = node
    }

    var isExamining: Bool { current != nil }
    var hungTime: Duration { current?.detector.hungTime ?? .zero }
    /// What the program was doing at the deadline that has just been reached, if it showed a sign of life.
    var lastActivity: String? { latest?.detector.finding.lastActivity }

    /// When to call ``sampleIfDue()``; nil while no deadline of `health` applies.
    var nextSample: Instant? { current?.nextSample ?? node.lifecycle.silence?.suspectFrom }

    func sampleIfDue() {
        latest = current
        guard let due = nextSample, due <= node.loop.now, let silence = node.lifecycle.silence,
            let pid = node.process?.pid
        else { return }
        var examination = latest ?? Examination(since: silence.since, nextSample: due)
        // The loop's time stands still during a turn, in which the daemon may have lost the processor.
        examination.detector.sampled(vitals(under: pid), at: MonotonicClock.now())
        examination.nextSample = node.loop.now + HangDetector.interval
        latest = examination
    }

    /// Adds to the driver's remark why a program that has missed its deadline still runs.
    func remark(after reason: String?) -> String? {
        guard let current, let silence = node.lifecycle.silence, node.loop.now >= silence.overdueFrom else {
            return reason
        }
        let lack = node.lifecycle.state == .starting ? "not ready yet" : "fails the health check"
        return "\(reason ?? lack); \(current.detector.finding.remark)"
    }

    private func vitals(under pid: Int32) -> Vitals {
        DaemonLog.noting { try node.cluster.census.update(for: node.cluster.nodes) }
        let processes = Array(node.cluster.census.processes(of: node.name, pid))
        var vitals = Vitals()
        vitals.threads = ProcessTree.threadUse(of: processes)
        vitals.processorTime = processes.compactMap(ProcessorTime.usedWithReapedChildren).reduce(.zero, +)
        vitals.logEnd = OwnProgram(node).logEnd
        vitals.writtenBytes = ProcessTree.writtenBytes(of: processes)
        // A program may listen long before it has loaded.
        vitals.isAwaited = node.lifecycle.silence?.isLoading == false && node.driver.owesAnswer
        // The sockets are costly to read, and matter only then. If they are unknown, the detector spares the program.
        if vitals.isAwaited {
            vitals.sockets = try? ProcessTree.socketUse(of: processes)
            vitals.closedConnections = ProcessTree.closedConnections()
        }
        if node.cluster.observer != nil, node.cluster.wire.isActive { vitals.traffic = traffic }
        return vitals
    }
}
