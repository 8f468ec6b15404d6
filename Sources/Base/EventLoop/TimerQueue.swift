import Basics

/// Identifies a scheduled timer. Ids are not reused, so cancelling a timer that has run has no effect.
package struct TimerID: Hashable, Sendable {
    let slot: UInt32
    let generation: UInt32
}

private struct TimerKey: Comparable {
    let deadline: Instant
    let sequence: UInt64
    let slot: UInt32

    static func < (left: TimerKey, right: TimerKey) -> Bool {
        left.deadline == right.deadline ? left.sequence < right.sequence : left.deadline < right.deadline
    }
}

/// Timers ordered by deadline, and by the time of scheduling where deadlines are equal.
///
/// The queue records each timer's position in the heap, so it can remove a cancelled timer at once. Scheduling,
/// cancelling and taking are O(log n), the next deadline O(1).
package struct TimerQueue<Payload> {
    private struct Slot {
        var generation: UInt32 = 0
        var position = 0
        var payload: Payload?
    }

    private var heap = Heap<TimerKey>()
    private var slots: [Slot] = []
    private var free: [UInt32] = []
    /// The number of timers scheduled so far. It separates them from those to come; see ``takeDue(at:before:)``.
    package private(set) var mark: UInt64 = 0

    package init() {}

    package var count: Int { heap.count }

    /// The earliest deadline.
    package var nextDeadline: Instant? { heap.first?.deadline }

    package mutating func schedule(at deadline: Instant, _ payload: Payload) -> TimerID {
        let slot = free.popLast() ?? appendSlot()
        slots[Int(slot)].payload = payload
        heap.insert(TimerKey(deadline: deadline, sequence: mark, slot: slot)) { slots[Int($0.slot)].position = $1 }
        mark += 1
        return TimerID(slot: slot, generation: slots[Int(slot)].generation)
    }

    /// Removes a timer and returns its payload; nil if it was taken or cancelled before.
    @discardableResult
    package mutating func cancel(_ timer: TimerID) -> Payload? {
        guard Int(timer.slot) < slots.count, slots[Int(timer.slot)].generation == timer.generation else { return nil }
        return remove(at: slots[Int(timer.slot)].position)
    }

    /// Removes the first timer that is due and was scheduled before the mark, and returns its payload.
    package mutating func takeDue(at now: Instant, before mark: UInt64) -> Payload? {
        guard let first = heap.first, first.deadline <= now, first.sequence < mark else { return nil }
        return remove(at: 0)
    }

    private mutating func remove(at position: Int) -> Payload? {
        let slot = heap.remove(at: position) { slots[Int($0.slot)].position = $1 }.slot
        let payload = slots[Int(slot)].payload
        slots[Int(slot)] = Slot(generation: slots[Int(slot)].generation &+ 1)
        free.append(slot)
        return payload
    }

    private mutating func appendSlot() -> UInt32 {
        slots.append(Slot())
        return UInt32(slots.count - 1)
    }
}
