import Basics

/// The delays before consecutive restarts: immediate at first, then exponentially longer, with jitter.
///
/// The sequence starts over when the node has been ready for ``resetAfter`` without a break. Values out of range are
/// clamped.
package struct Backoff: Hashable, Sendable {
    /// The delay before the first restart, without jitter.
    package let first: Duration
    /// The delay before the second restart, before jitter.
    package let initial: Duration
    /// The factor between one delay and the next, 1 to 1,000.
    package let factor: Double
    /// The longest delay, including jitter.
    package let max: Duration
    /// The largest random change of a delay as a fraction of it, 0 to 1.
    package let jitter: Double
    /// How long a node must be ready to reset the backoff.
    package let resetAfter: Duration

    package init(
        first: Duration = .zero,
        initial: Duration = .milliseconds(100),
        factor: Double = 2,
        max: Duration = .seconds(30),
        jitter: Double = 0.2,
        resetAfter: Duration = .seconds(10)
    ) {
        self.max = max.bounded
        self.first = Swift.min(first.bounded, self.max)
        self.initial = Swift.min(initial.bounded, self.max)
        self.factor = factor.isNaN ? 1 : Swift.min(Swift.max(factor, 1), Limits.maxBackoffFactor)
        self.jitter = jitter.isNaN ? 0 : Swift.min(Swift.max(jitter, 0), 1)
        self.resetAfter = resetAfter.bounded
    }

    /// Returns a random delay around `base`, within ``jitter`` and ``max``.
    ///
    /// The range is clamped before drawing from it. Otherwise half of all long delays would be exactly ``max``, and
    /// nodes that crashed together would restart together.
    func varied(_ base: Duration, using random: inout some RandomNumberGenerator) -> Duration {
        let centre = Double(base.nanoseconds)
        let highest = Swift.min(centre * (1 + jitter), Double(max.nanoseconds))
        let lowest = Swift.min(centre * (1 - jitter), highest)
        return .nanoseconds(Int64(Double.random(in: lowest...highest, using: &random)))
    }
}

extension Backoff {
    /// A node's position in the sequence of delays.
    package struct Delays: Sendable {
        private let backoff: Backoff
        private var next: Step = .first

        private enum Step {
            case first
            case later(Duration)
        }

        package init(_ backoff: Backoff) {
            self.backoff = backoff
        }

        /// The delay before the next restart.
        package mutating func advance(using random: inout some RandomNumberGenerator) -> Duration {
            switch next {
            case .first:
                next = .later(backoff.initial)
                return backoff.first
            case .later(let base):
                let longer = Double(base.nanoseconds) * backoff.factor
                next = .later(.nanoseconds(Int64(min(longer, Double(backoff.max.nanoseconds)))))
                return backoff.varied(base, using: &random)
            }
        }

        /// Skips the immediate first restart, for failures that would only repeat.
        package mutating func skipFirst() {
            if case .first = next { next = .later(backoff.initial) }
        }

        package mutating func reset() {
            next = .first
        }
    }
}
