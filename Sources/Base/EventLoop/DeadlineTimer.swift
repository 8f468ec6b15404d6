import Basics

/// A timer whose deadline can be changed at any time. It does not fire once its owner has released it.
package final class DeadlineTimer {
    private let loop: EventLoop
    private let action: () -> Void
    private var armed: (id: TimerID, deadline: Instant)?

    /// - Parameter action: runs at each deadline, and may set the timer again.
    package init(_ loop: EventLoop, _ action: @escaping () -> Void) {
        self.loop = loop
        self.action = action
    }

    /// The deadline; `distantFuture` if none is set.
    package var deadline: Instant { armed?.deadline ?? .distantFuture }

    package var isSet: Bool { armed != nil }

    /// Changes the deadline; `distantFuture` cancels the timer.
    package func set(to deadline: Instant) {
        guard deadline != self.deadline else { return }
        cancel()
        guard deadline != .distantFuture else { return }
        let id = loop.schedule(at: deadline) { [weak self] in
            guard let self else { return }
            armed = nil
            action()
        }
        armed = (id, deadline)
    }

    package func set(after delay: Duration) { set(to: loop.now + delay) }

    package func cancel() {
        if let armed { loop.cancel(armed.id) }
        armed = nil
    }
}
