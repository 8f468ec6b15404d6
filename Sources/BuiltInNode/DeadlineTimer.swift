import EventLoop
import Time

/// A timer whose deadline can be changed at any time.
final class DeadlineTimer {
    private let loop: EventLoop
    private let action: () -> Void
    private var armed: (id: TimerID, deadline: Instant)?

    /// - Parameter action: runs at each deadline, and may set the timer again.
    init(_ loop: EventLoop, _ action: @escaping () -> Void) {
        self.loop = loop
        self.action = action
    }

    /// The deadline; `distantFuture` if none is set.
    var deadline: Instant { armed?.deadline ?? .distantFuture }

    /// Changes the deadline; `distantFuture` cancels the timer.
    func set(to deadline: Instant) {
        guard deadline != self.deadline else { return }
        if let armed { loop.cancel(armed.id) }
        armed = nil
        guard deadline != .distantFuture else { return }
        let id = loop.schedule(at: deadline) { [unowned self] in
            armed = nil
            action()
        }
        armed = (id, deadline)
    }
}
