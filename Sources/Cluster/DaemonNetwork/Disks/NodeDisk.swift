import Basics
import EventLoop
import Posix

/// The faults of a node's disk. A slow disk delays calls such as `fsync`. A failing disk returns errors for syncs and writes.
package final class NodeDisk {
    private let loop: EventLoop
    /// The oldest first. Each call suspends its thread, so a thread adds only one.
    private var waiting: [(thread: Int32, since: Instant, proceed: () -> Void)] = []
    private lazy var timer = DeadlineTimer(loop) { [weak self] in self?.releaseDue() }
    package private(set) var delay = Duration.zero
    /// How many calls have begun to wait since the delay was last set.
    private var delayedCount = 0
    package private(set) var isFailing = false
    /// How many calls have failed since ``setFailing(_:)``.
    var failedCount = 0
    /// Whether the disk is failing, and a call of the program has met that.
    package var hasFailedCalls: Bool { failedCount > 0 }

    init(_ loop: EventLoop) {
        self.loop = loop
    }

    var isSlow: Bool { delay > .zero }

    package var waitingThreads: [Int32] { waiting.map(\.thread) }

    /// Changes the delay, also for the calls that are waiting. Returns how many calls were delayed since the last change.
    package func setDelay(_ delay: Duration) -> Int {
        self.delay = delay
        releaseDue()
        return exchange(&delayedCount, with: 0)
    }

    /// Returns how many calls have failed since the last change.
    package func setFailing(_ fails: Bool) -> Int {
        isFailing = fails
        return exchange(&failedCount, with: 0)
    }

    /// Ends both faults, and forgets the calls that they have affected.
    package func reset() {
        _ = setDelay(.zero)
        _ = setFailing(false)
    }

    /// Lets a thread's call proceed after the delay.
    func hold(_ thread: Int32, _ proceed: @escaping () -> Void) {
        delayedCount += 1
        waiting.append((thread, loop.now, proceed))
        releaseDue()
    }

    /// Completes a SIGSTOP that was just sent to these processes.
    ///
    /// The kernel leaves the signal to a process's main thread. While that waits here, the others would run on.
    package func completeStop(where isMeant: (_ pid: Int32) -> Bool) {
        for pid in waitingThreads where isMeant(pid) {
            // If the waiting thread is not a main thread, the kernel finds no process with its id.
            for thread in (try? ProcessThread.all(of: pid)) ?? [] { thread.stopProcess() }
        }
    }

    private func releaseDue() {
        while let first = waiting.first {
            guard first.since + delay <= loop.now else { return timer.set(to: first.since + delay) }
            waiting.removeFirst().proceed()
        }
    }
}
