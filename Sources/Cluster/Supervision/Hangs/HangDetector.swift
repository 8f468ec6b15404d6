import Basics

// A program that fails its health check may hang. It may also load, lack a processor, or serve where the check does not
// look. So the daemon examines a silent program before the lifecycle may kill it.
//
//     HangWatch (in the daemon)   takes the program's Vitals once a second while it is silent
//     HangDetector                compares them, and adds up the time for which they show a hang
//     NodeLifecycle               kills the program once that time reaches `health.timeout`

/// Decides for how long a silent program has been hanging.
///
/// A program hangs if it shows no sign of life, and either leaves the health check waiting or has no thread that could go on.
package struct HangDetector: Sendable {
    /// What the latest two samples show.
    package enum Finding: Equatable, Sendable {
        case exchangesMessages
        case logs
        case writes
        case waitsForNetwork
        case waitsForProcessor
        /// A disk, a debugger or the supervisor holds a thread.
        case isHeld
        case unknown
        case hangs
    }

    /// The time between two samples.
    package static let interval: Duration = .seconds(1)

    package private(set) var finding = Finding.unknown
    /// The time since the last sign of life in which the program could have answered.
    package private(set) var hungTime = Duration.zero
    private var previous: (vitals: Vitals, at: Instant)?

    package init() {}

    package mutating func sampled(_ vitals: Vitals, at now: Instant) {
        guard let (before, then) = exchange(&previous, with: (vitals, now)) else { return }
        if let excuse = vitals.excuse(since: before) {
            finding = excuse
            hungTime = .zero
            return
        }
        let elapsed = now - then
        // Whatever has delayed the supervisor may have delayed the program, which also waits for intercepted calls.
        let isLate = elapsed > Self.interval + Limits.maxTimerLateness
        let usable = isLate ? .zero : vitals.usableTime(of: elapsed, since: before)
        hungTime += usable
        finding = isLate ? .unknown : usable < elapsed / 2 ? .waitsForProcessor : .hangs
    }
}

extension Vitals {
    /// Returns why the time since an earlier sample is no evidence of a hang; nil if it is.
    fileprivate func excuse(since before: Vitals) -> HangDetector.Finding? {
        if hasExchangedMessages(since: before) { return .exchangesMessages }
        if logEnd != before.logEnd { return .logs }
        if writtenBytes > before.writtenBytes { return .writes }
        let states = threads.values.map(\.state)
        if states.contains(.held) { return .isHeld }
        if isStuck, processorTime == before.processorTime { return nil }
        guard isAwaited, before.isAwaited, !states.isEmpty, sockets != nil else { return .unknown }
        // A server that takes one client at a time accepts nobody while that client is quiet, or a fault delays it.
        let main = threads.filter { $0.value.state != .awaitsChild }.min { $0.key < $1.key }?.value
        if main?.state == .awaitsNetwork, Set(states).isSubset(of: [.awaitsNetwork, .awaitsChild, .asleep]),
            !awaitsItself
        {
            return .waitsForNetwork
        }
        return mayHaveServedUnseen(since: before) ? .unknown : nil
    }

    /// A message counts as received once the program has read it: the kernel also takes messages for a program that hangs.
    private func hasExchangedMessages(since before: Vitals) -> Bool {
        if traffic?.sentMessages != before.traffic?.sentMessages { return true }
        guard let sockets, let earlier = before.sockets else { return false }
        if traffic?.deliveredDatagrams != before.traffic?.deliveredDatagrams, !hasUnreadDatagrams { return true }
        return sockets.contains { inode, socket in
            guard let old = earlier[inode] else { return socket.movedBytes > 0 }
            return socket.movedBytes > old.movedBytes || socket.waiting < old.waiting
        }
    }

    /// Returns whether the program may have handled traffic that we cannot count. The kernel has no per-process counters
    /// for datagrams, closed connections or Unix sockets.
    private func mayHaveServedUnseen(since before: Vitals) -> Bool {
        let woken = threads.filter { $1.runTime == nil || $1.runTime != before.threads[$0]?.runTime }.map(\.value.state)
        guard !woken.isEmpty else { return false }
        let isBusyLoop = woken.allSatisfy { $0 == .runnable }
        let closed = before.closedConnections.flatMap { closedConnections?.subtracting($0) }
        // Only the wire knows who has dialled.
        if traffic == nil, !isBusyLoop, closed?.isEmpty != true { return true }
        let served = Dictionary(grouping: (sockets ?? [:]).values, by: \.kind).filter {
            $1.allSatisfy { $0.waiting == 0 }
        }
        return served.keys.contains { kind in
            switch kind {
            case .connection: false
            case .unix: true
            // A datagram may have gone to a program that is no node.
            case .datagrams: traffic == nil || !isBusyLoop
            case .listener(let port): !isBusyLoop && closed?.contains { $0.x == port || $0.y == port } != false
            }
        }
    }

    /// Returns the part of a period in which the program had a processor, or wanted none.
    fileprivate func usableTime(of elapsed: Duration, since before: Vitals) -> Duration {
        let used = max(processorTime - before.processorTime, .zero)
        let states = threads.values.map(\.state) + before.threads.values.map(\.state)
        // The kernel books a wait for a processor only at its end, and not at all if a cgroup's quota or a signal causes it.
        if states.contains(.runnable) || states.allSatisfy({ $0 == .stopped }) && used > .zero {
            return min(used, elapsed)
        }
        let queued = threads.map { id, thread in thread.queueTime - (before.threads[id]?.queueTime ?? .zero) }
        return min(max(used, elapsed - (queued.max() ?? .zero)), elapsed)
    }
}

extension HangDetector.Finding {
    /// What `status` says of a program that is overdue, and not killed.
    package var remark: String {
        switch self {
        case .exchangesMessages: "it exchanges messages, so it keeps running"
        case .logs: "it writes to its log, so it keeps running"
        case .writes: "it writes data, so it keeps running"
        case .waitsForNetwork: "it waits for the network, so it keeps running"
        case .waitsForProcessor: "it waits for a processor, so it gets more time"
        case .isHeld: "it waits for a disk, a debugger or the supervisor, so it gets more time"
        case .unknown: "cannot tell whether it hangs, so it keeps running"
        case .hangs: "it seems to hang"
        }
    }

    /// What a program was doing when a strict deadline killed it, if that was no hang.
    package var lastActivity: String? {
        switch self {
        case .exchangesMessages: "it failed only the health check, and still exchanged messages"
        case .logs: "it failed only the health check, and still wrote to its log"
        case .writes: "it failed only the health check, and still wrote data"
        case .waitsForNetwork, .waitsForProcessor, .isHeld, .unknown, .hangs: nil
        }
    }
}
