import Basics
import Supervision

/// Decides how long the network takes from one node to another: the sender's uplink, the distance, and jitter.
///
/// This time is added to whatever ``LinkConditions`` decide. The two stay apart, so that the end of a fault cannot hasten
/// what is under way, and the network never counts as a fault's effect.
package struct NetworkPath {
    /// Half of the round trip.
    package let distance: Duration
    package let uplink: Uplink?
    private let jitter: Duration
    private var chance: SeededGenerator
    private var lastArrival = Instant.origin

    /// Returns nil if the network takes no time.
    package init?(from sender: NetworkPlace, to receiver: NetworkPlace, uplink: Uplink?, seed: UInt64) {
        distance = (sender.region.flatMap { receiver.region?.roundTrip(to: $0) } ?? .zero) / 2
        self.uplink = uplink
        jitter = sender.jitter
        chance = SeededGenerator(seed: seed)
        if distance == .zero, uplink == nil, jitter == .zero { return nil }
    }

    /// Returns how long a side of a new connection has to wait before it can send: the dialler for SYN and SYN-ACK, the
    /// accepter also for the ACK (RFC 9293, section 3.5).
    package func handshake(of side: MessageStream.Side) -> Duration { distance * (side == .dialler ? 2 : 3) }

    /// Sends bytes, which must have their turn on the uplink. They never overtake earlier ones.
    ///
    /// - Parameter opening: the end of their connection's handshake.
    package mutating func transit(ofBytes count: Int, notBefore opening: Instant = .origin, now: Instant) -> Transit {
        let departure = count == 0 ? now : uplink?.transmit(count) ?? now
        let extra = Duration.nanoseconds(Int64.random(in: 0...jitter.nanoseconds, using: &chance))
        lastArrival = max(lastArrival, max(departure, now) + distance + extra)
        return Transit(latency: max(lastArrival, opening + distance) - now, lag: max(.zero, now - departure))
    }
}

/// The way of one message through the network.
package struct Transit: Equatable, Sendable {
    /// How long the message is meant to take, without faults.
    package let latency: Duration
    /// How late the message has set out, because this machine was busy.
    package var lag: Duration
}
