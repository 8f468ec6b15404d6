import CLinux

/// The owner of a descriptor that an ``EventLoop`` watches. Subclasses override ``ready(_:)``, so an event costs one
/// virtual call and no closure.
///
/// The class is `open`, unlike the rest of the package, because a `package` class cannot be subclassed in another
/// module.
///
/// The loop retains a source from ``EventLoop/register(_:source:interest:)`` until
/// ``EventLoop/deregister(_:)``. A source has to deregister before it closes its descriptor.
open class EventSource {
    /// The source's place in the loop; nil while not registered.
    final var registration: Registration?

    /// Creates a source that is not registered yet.
    public init() {}

    package final var isRegistered: Bool { registration != nil }

    /// Called in every turn in which the descriptor is ready, until the event is handled (level-triggered).
    ///
    /// ``Readiness/hangUp`` and ``Readiness/error`` are reported whatever the interest is. A source has to deregister
    /// then, or the loop would spin.
    open func ready(_ readiness: Readiness) {
        preconditionFailure("\(type(of: self)) has to override ready(_:)")
    }
}

/// A slot of the loop's table, and the generation of its occupant.
struct Registration: Equatable {
    let slot: UInt32
    let generation: UInt32

    /// The value that epoll stores with the descriptor and returns with each event.
    var token: UInt64 { UInt64(generation) << 32 | UInt64(slot) }

    init(slot: UInt32, generation: UInt32) {
        self.slot = slot
        self.generation = generation
    }

    init(token: UInt64) {
        slot = UInt32(truncatingIfNeeded: token)
        generation = UInt32(truncatingIfNeeded: token >> 32)
    }
}

/// The events that a descriptor has, or that a source waits for.
public struct Readiness: OptionSet, Hashable, Sendable {
    /// The bits of epoll(7).
    public let rawValue: UInt32

    /// - Parameter rawValue: bits of epoll(7).
    public init(rawValue: UInt32) {
        self.rawValue = rawValue
    }

    /// Data, a connection to accept, or the end of the stream.
    package static let readable = Readiness(rawValue: EPOLLIN.rawValue)

    /// Room to write, or the result of connecting.
    package static let writable = Readiness(rawValue: EPOLLOUT.rawValue)

    /// Both directions are closed. Always reported.
    package static let hangUp = Readiness(rawValue: EPOLLHUP.rawValue)

    /// An error is pending. Always reported.
    package static let error = Readiness(rawValue: EPOLLERR.rawValue)
}

/// The registered sources by slot. A reused slot gets a new generation, which tells apart an event that was fetched for
/// the previous occupant, even if the descriptor's number is the same.
struct EventSourceTable {
    private struct Slot {
        var generation: UInt32 = 0
        var descriptor: Int32 = -1
        var source: EventSource?
    }

    private var slots: [Slot] = []
    private var free: [UInt32] = []

    var count: Int { slots.count - free.count }

    mutating func insert(_ source: EventSource, descriptor: Int32) -> Registration {
        let index = free.popLast() ?? appendSlot()
        slots[Int(index)].descriptor = descriptor
        slots[Int(index)].source = source
        return Registration(slot: index, generation: slots[Int(index)].generation)
    }

    /// Frees the slot and advances its generation, which repeats after 2³² uses: no event waits that long.
    mutating func remove(_ registration: Registration) {
        let index = Int(registration.slot)
        slots[index] = Slot(generation: slots[index].generation &+ 1)
        free.append(registration.slot)
    }

    /// Returns the source of an event; nil if it is no longer registered.
    func source(for registration: Registration) -> EventSource? {
        let slot = slots[Int(registration.slot)]
        return slot.generation == registration.generation ? slot.source : nil
    }

    func descriptor(of registration: Registration) -> Int32 {
        slots[Int(registration.slot)].descriptor
    }

    private mutating func appendSlot() -> UInt32 {
        slots.append(Slot())
        return UInt32(slots.count - 1)
    }
}
