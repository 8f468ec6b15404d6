import Basics

/// A queue of events in order of time. Simultaneous events keep the order in which they were added.
///
/// The heap holds only 16-byte keys. The events themselves stay in slots and do not move.
struct EventQueue<Event: Sendable>: Sendable {
    private static var slotBits: UInt64 { 28 }

    private var heap = Heap<EventKey>()
    private var slots: [Event?] = []
    private var freeSlots: [Int] = []
    private var nextSequence: UInt64 = 0

    var nextInstant: Instant? { heap.first.map { Instant(nanoseconds: $0.instant) } }

    mutating func add(_ event: Event, at instant: Instant) {
        let order = nextSequence << Self.slotBits | UInt64(occupySlot(event))
        nextSequence += 1
        heap.insert(EventKey(instant: instant.nanoseconds, order: order))
    }

    mutating func popFirst() -> (instant: Instant, event: Event)? {
        guard let first = heap.popFirst() else { return nil }
        let slot = Int(first.order & (1 << Self.slotBits - 1))
        guard let event = slots[slot] else { preconditionFailure("a key has an event") }
        slots[slot] = nil
        freeSlots.append(slot)
        return (Instant(nanoseconds: first.instant), event)
    }

    private mutating func occupySlot(_ event: Event) -> Int {
        if let slot = freeSlots.popLast() {
            slots[slot] = event
            return slot
        }
        precondition(slots.count < 1 << Self.slotBits, "at most 268 million events wait at a time")
        slots.append(event)
        return slots.count - 1
    }
}

private struct EventKey: Comparable, Sendable {
    let instant: Int64
    /// The order of addition in the upper 36 bits, the slot in the lower 28.
    let order: UInt64

    static func < (left: EventKey, right: EventKey) -> Bool {
        left.instant < right.instant || (left.instant == right.instant && left.order < right.order)
    }
}
