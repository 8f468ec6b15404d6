/// A point in time on a monotonic clock, in nanoseconds since the clock's origin.
///
/// State machines take instants as parameters. The processes read them from `MonotonicClock`; tests and the simulation
/// make them up. Instants of different clocks must not be compared.
package struct Instant: Hashable, Comparable, Sendable {
    /// Nanoseconds since the origin. Never negative; 292 years fit.
    package var nanoseconds: Int64

    package init(nanoseconds: Int64) {
        self.nanoseconds = nanoseconds
    }

    /// The origin, where tests and simulations begin.
    package static let origin = Instant(nanoseconds: 0)

    /// Stands for "no deadline".
    package static let distantFuture = Instant(nanoseconds: .max)

    package static func < (left: Instant, right: Instant) -> Bool {
        left.nanoseconds < right.nanoseconds
    }

    /// Saturates at ``distantFuture``, so that "no deadline" stays that.
    package static func + (instant: Instant, duration: Duration) -> Instant {
        let (sum, overflow) = instant.nanoseconds.addingReportingOverflow(duration.nanoseconds)
        return overflow ? (duration.nanoseconds > 0 ? .distantFuture : .origin) : Instant(nanoseconds: sum)
    }

    /// Rounds up to a multiple of `grain` since the origin; returns the instant itself if `grain` is not positive.
    ///
    /// Work that is not urgent is rounded, so that it happens at the same time in all processes and wakes the machine
    /// once.
    package func roundedUp(to grain: Duration) -> Instant {
        let down = roundedDown(to: grain)
        return down == self ? self : down + grain
    }

    /// Rounds down to a multiple of `grain` since the origin; returns the instant itself if `grain` is not positive.
    package func roundedDown(to grain: Duration) -> Instant {
        let grain = grain.nanoseconds
        return grain > 0 ? Instant(nanoseconds: nanoseconds - nanoseconds % grain) : self
    }

    package static func - (later: Instant, earlier: Instant) -> Duration {
        .nanoseconds(later.nanoseconds - earlier.nanoseconds)
    }
}

extension Duration {
    /// The duration in whole nanoseconds, rounded towards zero and clamped to what 64 bits hold (292 years).
    package var nanoseconds: Int64 {
        let (seconds, attoseconds) = components
        let (whole, overflow) = seconds.multipliedReportingOverflow(by: 1_000_000_000)
        if overflow { return seconds > 0 ? .max : .min }
        let (sum, spilled) = whole.addingReportingOverflow(attoseconds / 1_000_000_000)
        return spilled ? (seconds > 0 ? .max : .min) : sum
    }

    /// The duration in seconds, for output.
    package var seconds: Double {
        Double(nanoseconds) / 1e9
    }
}
