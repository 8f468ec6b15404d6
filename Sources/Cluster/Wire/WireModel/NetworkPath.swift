import Basics
import Supervision

/// Decides how long the network takes from one node to another: their lines, the distance, and jitter.
///
/// This time is added to whatever ``LinkConditions`` decide. The two stay apart, so that the end of a fault cannot hasten
/// what is under way, and the network never counts as a fault's effect.
package struct NetworkPath {
    /// Half of the round trip.
    package let distance: Duration
    package let uplink: Uplink?
    package let downlink: Downlink?
    private let maxJitter: Duration
    private let seed: UInt64
    private var lastArrival = Instant.origin

    /// Returns nil if the network takes no time.
    package init?(
        from sender: NetworkPlace,
        to receiver: NetworkPlace,
        uplink: Uplink?,
        downlink: Downlink?,
        seed: UInt64
    ) {
        distance = sender.roundTrip(to: receiver) / 2
        self.uplink = uplink
        self.downlink = downlink
        maxJitter = sender.jitter
        self.seed = seed
        if distance == .zero, uplink == nil, downlink == nil, maxJitter == .zero { return nil }
    }

    /// Sends bytes, which must have their turn on the uplink. They never overtake earlier ones.
    package mutating func transit(ofBytes count: Int, now: Instant) -> Transit {
        let departure = count == 0 ? now : uplink?.transmit(count) ?? now
        let passed = max(departure, downlink?.transmit(count, now: now) ?? now)
        lastArrival = max(lastArrival, passed + distance + jitter(at: passed))
        return Transit(latency: lastArrival - now, lag: max(.zero, now - departure))
    }

    /// Returns the extra time at an instant, which drifts from one random value to the next as a router's queue does.
    ///
    /// With a draw for each message, frequent messages would all wait behind the slowest, at a steady delay. The drift is
    /// never faster than time itself, so it keeps their order.
    private func jitter(at time: Instant) -> Duration {
        if maxJitter == .zero { return .zero }
        func share(at step: Int64) -> Double {
            var chance = SeededGenerator(seed: seed ^ UInt64(step) &* 0xD134_2543_DE82_EF95)
            return Double.random(in: 0...1, using: &chance)
        }
        let (step, rest) = time.nanoseconds.quotientAndRemainder(dividingBy: maxJitter.nanoseconds)
        return maxJitter * share(at: step) + .nanoseconds(rest) * (share(at: step + 1) - share(at: step))
    }
}

/// The way of one message through the network.
package struct Transit: Equatable, Sendable {
    /// How long the message is meant to take, without faults.
    package let latency: Duration
    /// How late the message has set out, because this machine was busy.
    package var lag: Duration
}
