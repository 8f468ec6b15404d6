import EventLoop

/// The actions that wait for a change of the cluster.
final class Waiters {
    let loop: EventLoop
    /// Whether the conditions have to be checked at the end of this turn.
    var hasChanged = false
    private var waiters: [(isDue: () -> Bool, action: () -> Void)] = []

    init(_ loop: EventLoop) {
        self.loop = loop
    }

    /// Runs an action once a condition holds, which is checked at the end of each turn with changes.
    func once(_ isDue: @escaping () -> Bool, then action: @escaping () -> Void) {
        waiters.append((isDue, action))
        hasChanged = true
    }

    /// Runs an action once a condition holds or the time is up.
    func once(_ isDue: @escaping () -> Bool, orAfter timeout: Duration, then action: @escaping () -> Void) {
        let timer = DeadlineTimer(loop) { [unowned self] in hasChanged = true }
        timer.set(after: timeout)
        once({ !timer.isSet || isDue() }) {
            timer.cancel()
            action()
        }
    }

    func runDue() {
        // Answering a request can lead to another one that waits.
        for waiter in exchange(&waiters, with: []) {
            if waiter.isDue() { waiter.action() } else { waiters.append(waiter) }
        }
    }
}
