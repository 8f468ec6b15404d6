import Basics
import CLinux
import Glibc
import Posix

// Each long-lived process runs one EventLoop on one thread. The loop calls sources and timers.
//
//     EventSource       owns a descriptor, and is called when that is ready; its subclasses follow
//     SignalSource      receives signals
//     ChildExitSource   reports the exit of a process
//     PacketChannel     exchanges messages and descriptors with another process
//     NodeCommand       runs a command with a timeout, and collects its output
//     DeadlineTimer     a timer whose deadline can move; the loop keeps all timers in a TimerQueue

/// A single-threaded event loop over epoll(7): descriptors, timers, and a hook at the end of each turn.
///
/// A turn waits for the first event or deadline, passes at most ``eventsPerTurn`` events to their sources, runs the
/// timers that are due, and calls ``endOfTurn``. Everything runs on the thread that calls ``run()``.
package final class EventLoop {
    /// The default limit of events in one turn. It keeps a flood of events from delaying the timers.
    package static let eventsPerTurn = 256
    private static let quickTurnsBeforePolling = 2

    /// The time at which the current turn began to handle events. The clock is read once a turn.
    package private(set) var now: Instant

    /// The time between two turns from which the loop allows for a suspension of the process.
    private static let longGap: Duration = .seconds(1)

    /// How long the current turn has taken so far. It reads the clock, unless the time is simulated.
    package var timeInTurn: Duration { isSimulated ? .zero : MonotonicClock.now() - now }

    /// Called at the end of each turn, after events and timers: the place to write queued output.
    package var endOfTurn: (() -> Void)?

    /// How long the loop polls for the next event before it sleeps. Polling takes processor time, but a process that is
    /// awake answers sooner. The loop yields to other processes that want to run, and polls only while events follow
    /// each other closely.
    package var busyPollTime: Duration = .zero

    /// The precision of deadlines. The loop never wakes before one.
    package enum Precision: Sendable {
        /// With epoll_pwait2(2).
        case nanoseconds
        /// With epoll_wait(2), up to a millisecond late: the fallback before Linux 5.11 and under valgrind.
        case milliseconds
    }

    private var precision: Precision
    private let epoll: FileDescriptor
    /// The memory in which epoll returns up to `capacity` events. A buffer pointer would not compile with glibc 2.39,
    /// because its address is optional and that version declares that epoll_wait(2) does not accept a null pointer.
    private let events: UnsafeMutablePointer<epoll_event>
    private let capacity: Int32
    private var sources = EventSourceTable()
    private var timers = TimerQueue<() -> Void>()
    private var isStopped = false
    private var isSimulated = false
    /// How many turns in a row have followed the previous one within twice the ``busyPollTime``. The factor allows for
    /// the time that a sleeping loop needs to wake up.
    private var quickTurns = 0

    /// - Parameters:
    ///   - precision: the precision to try first. The loop falls back to milliseconds by itself.
    ///   - eventsPerTurn: the most events in one turn. Further events wait until the due timers have run.
    /// - Throws: EMFILE if no descriptors are left.
    package init(precision: Precision = .nanoseconds, eventsPerTurn: Int = eventsPerTurn) throws(SystemCallError) {
        self.precision = precision
        epoll = FileDescriptor(owning: try checked("epoll_create1", "event loop", epoll_create1(O_CLOEXEC)))
        events = .allocate(capacity: eventsPerTurn)
        capacity = Int32(eventsPerTurn)
        now = MonotonicClock.now()
    }

    deinit {
        events.deallocate()
    }

    /// The number of registered sources.
    package var sourceCount: Int { sources.count }

    /// Handles events and timers until ``stop()`` is called.
    ///
    /// - Throws: only if epoll itself fails.
    package func run() throws(SystemCallError) {
        isStopped = false
        while !isStopped { try turn() }
    }

    /// Ends ``run()`` after the current turn.
    package func stop() {
        isStopped = true
    }

    /// Waits for the first event or timer, at most until `deadline`, and handles what is ready.
    package func turn(until deadline: Instant = .distantFuture) throws(SystemCallError) {
        let limit = min(deadline, timers.nextDeadline ?? .distantFuture)
        let count = try wait(until: limit)
        let last = exchange(&now, with: MonotonicClock.now())
        quickTurns = busyPollTime > .zero && now < last + busyPollTime + busyPollTime ? quickTurns + 1 : 0
        for index in 0..<count {
            let event = events[index]
            sources.source(for: Registration(token: event.data.u64))?.ready(Readiness(rawValue: event.events))
        }
        // The process may have been suspended between the poll and the reading of the clock. After a long gap, a timer
        // therefore fires only if it was due before the poll returned. Later ones wait for the next poll, so that no
        // timeout overtakes the event that it was waiting for.
        let polled = count == 0 ? max(last, min(now, limit)) : last
        finishTurn(firingTimersDueAt: now < last + Self.longGap ? now : polled)
    }

    /// Makes a turn at a simulated time, without looking at descriptors: at the first timer, or else at `limit`.
    package func simulateTurn(until limit: Instant) {
        isSimulated = true
        now = max(now, min(limit, timers.nextDeadline ?? limit))
        finishTurn(firingTimersDueAt: now)
    }

    /// Ends a simulated process, so that the next one can use this loop.
    package func cancelAllTimers() { timers = TimerQueue() }

    private func finishTurn(firingTimersDueAt time: Instant) {
        // Timers scheduled by these timers wait for the next turn, so that they cannot starve the events.
        let mark = timers.mark
        while let action = timers.takeDue(at: time, before: mark) { action() }
        endOfTurn?()
    }

    /// Waits for events and returns how many there are.
    private func wait(until deadline: Instant) throws(SystemCallError) -> Int {
        if quickTurns >= Self.quickTurnsBeforePolling, let count = busyPoll(until: min(deadline, now + busyPollTime)) {
            return count
        }
        var count = precision == .nanoseconds ? waitExactly(until: deadline) : waitRoughly(until: deadline)
        // A sandbox may answer an unknown system call with EPERM.
        if count < 0, errno == ENOSYS || errno == EPERM, precision == .nanoseconds {
            precision = .milliseconds
            count = waitRoughly(until: deadline)
        }
        // SIGCONT interrupts the wait. The events of the pause have to come before the timeouts that waited for them.
        if count < 0, errno == EINTR { count = waitRoughly(until: .origin) }
        return Int(try checked("epoll_wait", "event loop", count))
    }

    /// Polls without sleeping. Returns the number of events as soon as there are any; nil if there are none until the
    /// deadline.
    private func busyPoll(until deadline: Instant) -> Int? {
        repeat {
            let count = epoll_wait(epoll.rawValue, events, capacity, 0)
            if count > 0 { return Int(count) }
            sched_yield()
        } while MonotonicClock.now() < deadline
        return nil
    }

    private func waitExactly(until deadline: Instant) -> Int32 {
        if deadline == .distantFuture {
            return linux_epoll_wait_exactly(epoll.rawValue, events, capacity, nil)
        }
        let left = max(0, (deadline - MonotonicClock.now()).nanoseconds)
        var timeout = timespec(tv_sec: Int(left / 1_000_000_000), tv_nsec: Int(left % 1_000_000_000))
        return linux_epoll_wait_exactly(epoll.rawValue, events, capacity, &timeout)
    }

    /// Rounds up, because waking before the deadline would cost an extra turn.
    private func waitRoughly(until deadline: Instant) -> Int32 {
        if deadline == .distantFuture { return epoll_wait(epoll.rawValue, events, capacity, -1) }
        let left = max(0, (deadline - MonotonicClock.now()).nanoseconds)
        return epoll_wait(epoll.rawValue, events, capacity, Int32(clamping: (left + 999_999) / 1_000_000))
    }
}

extension EventLoop {
    /// Starts to watch a descriptor, level-triggered. The source still owns the descriptor.
    ///
    /// Level triggering lets a source leave input for the next turn, and edge triggering is not measurably faster.
    ///
    /// - Throws: ENOSPC beyond the system's limit of watches, EPERM for regular files.
    package func register(
        _ descriptor: Int32,
        source: EventSource,
        interest: Readiness
    ) throws(SystemCallError) {
        precondition(!source.isRegistered, "a source watches one descriptor")
        let registration = sources.insert(source, descriptor: descriptor)
        do {
            try control(EPOLL_CTL_ADD, registration, interest)
        } catch {
            sources.remove(registration)
            throw error
        }
        source.registration = registration
    }

    /// Changes the events that a registered source receives.
    package func modify(_ source: EventSource, interest: Readiness) throws(SystemCallError) {
        guard let registration = source.registration else { preconditionFailure("the source is not registered") }
        try control(EPOLL_CTL_MOD, registration, interest)
    }

    /// Stops watching, and drops events of this turn that were already fetched. Call this before closing the
    /// descriptor. Does nothing if the source is not registered.
    package func deregister(_ source: EventSource) {
        guard let registration = source.registration else { return }
        source.registration = nil
        // Fails only if the descriptor is already closed, and then epoll has removed it.
        _ = epoll_ctl(epoll.rawValue, EPOLL_CTL_DEL, sources.descriptor(of: registration), nil)
        sources.remove(registration)
    }

    private func control(
        _ operation: Int32,
        _ registration: Registration,
        _ interest: Readiness
    ) throws(SystemCallError) {
        let descriptor = sources.descriptor(of: registration)
        var event = epoll_event(events: interest.rawValue, data: epoll_data_t(u64: registration.token))
        _ = try checked(
            "epoll_ctl",
            "descriptor \(descriptor)",
            epoll_ctl(epoll.rawValue, operation, descriptor, &event)
        )
    }
}

extension EventLoop {
    /// Runs an action once, in the first turn at or after the deadline. One in the past runs in the next turn.
    @discardableResult
    package func schedule(at deadline: Instant, _ action: @escaping () -> Void) -> TimerID {
        timers.schedule(at: max(deadline, now), action)
    }

    /// Runs an action once, when the duration has passed since ``now``.
    @discardableResult
    package func schedule(after delay: Duration, _ action: @escaping () -> Void) -> TimerID {
        schedule(at: now + delay, action)
    }

    /// Runs an action once, when the timeout has passed since this call. It reads the clock, because ``now`` stands
    /// still while the caller blocks, which would use up the timeout.
    package func schedule(timeout: Duration, _ action: @escaping () -> Void) -> TimerID {
        schedule(at: MonotonicClock.now() + timeout, action)
    }

    /// Cancels a timer. Does nothing if it has run or was cancelled.
    package func cancel(_ timer: TimerID) {
        timers.cancel(timer)
    }
}

/// Returns the result of a system call, or throws if it is negative. For calls that a signal cannot interrupt.
private func checked(
    _ call: String,
    _ subject: @autoclosure () -> String,
    _ result: Int32
) throws(SystemCallError) -> Int32 {
    if result < 0 { throw SystemCallError(call, subject()) }
    return result
}
