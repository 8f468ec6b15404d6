import Basics

/// Decides when Linux would give up a connection whose link has gone dead.
///
/// The program's kernel cannot decide that, because the wire's socket goes on acknowledging data and probes.
package struct Outage {
    /// How long Linux retransmits without TCP_USER_TIMEOUT, at the default of tcp_retries2.
    private static let defaultTimeout = Duration.milliseconds(924_600)

    private let began: Instant
    private var unacknowledgedSince: Instant?
    private var lastHeard: Instant?
    private var timeouts: SocketTimeouts?
    private var keepAliveChangedAt = Instant.origin

    package init(began: Instant) {
        self.began = began
    }

    /// Notes that the program has sent data or a FIN.
    package mutating func sent(now: Instant) { unacknowledgedSince = unacknowledgedSince ?? now }

    /// Notes the state of the program's socket.
    ///
    /// - Parameters:
    ///   - lastData: when it last received data, which may still arrive if only the other direction is dead.
    ///   - lastAcknowledgement: when it last received an acknowledgement. Those during the outage do not count.
    package mutating func inspected(
        _ timeouts: SocketTimeouts,
        lastData: Instant,
        lastAcknowledgement: Instant,
        now: Instant
    ) {
        lastHeard = max(lastData, lastHeard ?? min(began, lastAcknowledgement))
        if let before = self.timeouts, before.keepAlive != timeouts.keepAlive { keepAliveChangedAt = now }
        self.timeouts = timeouts
    }

    package var isRetransmitting: Bool { unacknowledgedSince != nil }

    /// When the connection times out, unless the link heals first.
    package var deadline: Instant {
        guard let timeouts, let lastHeard else { return .distantFuture }
        // Linux sends no keep-alive probes while it retransmits.
        if let unacknowledgedSince { return unacknowledgedSince + (timeouts.user ?? Self.defaultTimeout) }
        guard let keepAlive = timeouts.keepAlive else { return .distantFuture }
        let firstProbe = max(lastHeard + keepAlive.idle, keepAliveChangedAt)
        // TCP_USER_TIMEOUT replaces the number of probes, and is checked whenever a further probe is due.
        let probes = timeouts.user.map { Int(((lastHeard + $0 - firstProbe) / keepAlive.interval).rounded(.up)) }
        return firstProbe + keepAlive.interval * max(1, probes ?? keepAlive.probes)
    }
}
