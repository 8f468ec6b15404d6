import Basics

// A program that fails its health check may hang. It may also load, compute, save its data or stand at a breakpoint, and
// from outside these look alike. So it is reported, and killed only if none of its threads can go on, or at a deadline
// that the user has set.
//
//     HangInspector (in the daemon)   looks at a silent program once a second, and reports it
//     HangDetector                adds up the time for which it was stuck
//     NodeLifecycle               kills the program once that time reaches `health.timeout`

/// Decides for how long a silent program has been hanging beyond doubt.
package struct HangDetector: Sendable {
    /// The time between two samples.
    package static let interval: Duration = .seconds(1)

    /// For how long the program has been stuck without a break.
    package private(set) var hungTime = Duration.zero
    /// The previous sample; nil unless the program was stuck.
    private var previous: (processorTime: Duration, at: Instant)?

    package init() {}

    /// - Parameter processorTime: shows whether the program has run between two samples, as in a signal's handler.
    package mutating func sampled(isStuck: Bool, processorTime: Duration, at now: Instant) {
        guard let (before, then) = exchange(&previous, with: isStuck ? (processorTime, now) : nil), isStuck,
            before == processorTime
        else { return hungTime = .zero }
        // Whatever has suspended the supervisor may have stopped the program, too.
        if now - then <= Self.interval + Limits.maxTimerLateness { hungTime += now - then }
    }
}
