import EventLoop

/// The actions that wait for a change of the cluster.
package final class Waiters {
    let loop: EventLoop
    /// Whether the conditions have to be checked at the end of this turn.
    package var hasChanged = false
    private var waiters: [(isDue: () -> Bool, action: () -> Void)] = []

    init(_ loop: EventLoop) {
        self.loop = loop
    }

    /// Wakes the event loop for another check. Call this after a change that may come later than this turn's check.
    func checkInNextTurn() {
        loop.schedule(at: loop.now) { [self] in hasChanged = true }
    }

    /// Runs an action once a condition holds, which is checked at the end of each turn with changes.
    package func once(_ isDue: @escaping () -> Bool, then action: @escaping () -> Void) {
        waiters.append((isDue, action))
        hasChanged = true
    }

    /// Runs an action once a condition holds or the time is up.
    package func once(_ isDue: @escaping () -> Bool, orAfter timeout: Duration?, then action: @escaping () -> Void) {
        guard let timeout else { return once(isDue, then: action) }
        let timer = DeadlineTimer(loop) { [unowned self] in hasChanged = true }
        timer.set(after: timeout)
        once({ isDue() || !timer.isSet }) {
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

/// A state machine for a request that takes several turns. Each step waits for a condition.
package protocol Operation {
    associatedtype Step

    func isOver(_ step: Step) -> Bool
    /// How long the step may take; nil for no limit.
    func timeout(of step: Step) -> Duration?
    /// Acts when a step is over or has timed out. Returns the next one; nil at the end.
    func step(after step: Step, hasTimedOut: Bool) -> Step?
}

extension Operation {
    func run(from step: Step?, _ waiters: Waiters) {
        guard let step else { return }
        var hasEnded = isOver(step)
        let proceed = { run(from: self.step(after: step, hasTimedOut: !hasEnded), waiters) }
        let limit = timeout(of: step)
        if hasEnded || limit == .zero { return proceed() }
        let isDue = {
            hasEnded = isOver(step)
            return hasEnded
        }
        waiters.once(isDue, orAfter: limit, then: proceed)
        waiters.checkInNextTurn()
    }
}
