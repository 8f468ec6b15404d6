import Basics

/// The latest counts of bytes from a process that reports them only on request: the wire process, or a built-in node.
package struct TrafficPoll<Counts> {
    /// How long a status waits for the counts. A process that takes longer is shown with its previous ones.
    package static var timeout: Duration { .milliseconds(250) }

    /// Nil before the first answer.
    package private(set) var counts: Counts?
    private var deadline: Instant?

    package init() {}

    /// Calls `send`, unless a request is still unanswered. So a process that hangs delays only one status.
    package mutating func request(now: Instant, _ send: () -> Void) {
        guard deadline == nil else { return }
        deadline = now + Self.timeout
        send()
    }

    package mutating func answered(_ counts: Counts) {
        self.counts = counts
        deadline = nil
    }

    package func isAwaited(now: Instant) -> Bool { deadline.map { now < $0 } ?? false }
}
