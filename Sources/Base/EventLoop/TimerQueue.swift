import Basics

/// Identifies a scheduled timer. Ids are not reused, so cancelling a timer that has run has no effect.
package struct TimerID: Hashable, Sendable {
    let slot: UInt32
    let generation: UInt32
}

/// Timers ordered by deadline, and by the time of scheduling where deadlines are equal.
///
/// A binary heap that knows the position of each timer, so that cancelling one removes it at once. Scheduling,
/// cancelling and taking are O(log n), the next deadline O(1).
package struct TimerQueue<Payload> {
    private struct Entry {
        var deadline: Instant
        var sequence: UInt64
        var slot: UInt32

        func precedes(_ other: Entry) -> Bool {
            deadline == other.deadline ? sequence < other.sequence : deadline < other.deadline
        }
    }

    private struct Slot {
        var generation: UInt32 = 0
        var position = 0
        var payload: Payload?
    }

    private var heap: [Entry] = []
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
        heap.append(Entry(deadline: deadline, sequence: mark, slot: slot))
        mark += 1
        slots[Int(slot)].position = heap.count - 1
        siftUp(heap.count - 1)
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
        let slot = heap[position].slot
        let last = heap.removeLast()
        if position < heap.count {
            place(last, at: position)
            siftDown(position)
            siftUp(position)
        }
        let payload = slots[Int(slot)].payload
        slots[Int(slot)] = Slot(generation: slots[Int(slot)].generation &+ 1)
        free.append(slot)
        return payload
    }

    private mutating func appendSlot() -> UInt32 {
        slots.append(Slot())
        return UInt32(slots.count - 1)
    }

    private mutating func place(_ entry: Entry, at position: Int) {
        heap[position] = entry
        slots[Int(entry.slot)].position = position
    }

    private mutating func siftUp(_ start: Int) {
        let entry = heap[start]
        var position = start
        while position > 0 {
            let parent = (position - 1) / 2
            guard entry.precedes(heap[parent]) else { break }
            place(heap[parent], at: position)
            position = parent
        }
        place(entry, at: position)
    }

    private mutating func siftDown(_ start: Int) {
        let entry = heap[start]
        var position = start
        while let child = earlierChild(of: position), heap[child].precedes(entry) {
            place(heap[child], at: position)
            position = child
        }
        place(entry, at: position)
    }

    private func earlierChild(of position: Int) -> Int? {
        let left = 2 * position + 1
        guard left < heap.count else { return nil }
        let right = left + 1
        return right < heap.count && heap[right].precedes(heap[left]) ? right : left
    }
}
