/// What a thread is doing, and what it has had of the processors.
package struct ThreadUse: Sendable {
    package enum State: Sendable {
        /// It computes, or waits for a processor.
        case runnable
        /// A signal has stopped it.
        case stopped
        /// It waits for a device, a debugger, a frozen cgroup, or the answer to an intercepted call.
        case held
        /// It waits for a socket, or for events.
        case awaitsNetwork
        case awaitsChild
        /// It waits for another thread, without a timeout.
        case awaitsLock
        /// It waits for a time, or for anything else.
        case asleep
    }

    package var state: State
    /// How long it has computed; nil if the kernel keeps no count.
    package var runTime: Duration?
    /// How long it has waited for a processor.
    package var queueTime: Duration

    package init(_ state: State, runTime: Duration? = .zero, queueTime: Duration = .zero) {
        self.state = state
        self.runTime = runTime
        self.queueTime = queueTime
    }
}
