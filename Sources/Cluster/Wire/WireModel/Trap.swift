import ControlAPI
import Supervision

/// Describes a message that the wire is to hold, so that a fault can begin at that very moment.
package struct Trap: Codable, Equatable, Sendable {
    /// The daemon's number for the trap. Names would not do, because a client may reuse one while a report is on its way.
    package private(set) var id: Int
    /// The message's type, sender and receiver; nil for any.
    package var type: String?
    package var from: NodeName?
    package var to: NodeName?
    /// Which of the matching messages is held, from 1.
    package var nth: Int
    package var deliversHalf: Bool
    /// Whether the trap stays armed after it has sprung, and holds every later message that matches.
    package var holdsAll: Bool

    package init(
        id: Int,
        type: String? = nil,
        from: NodeName? = nil,
        to: NodeName? = nil,
        nth: Int = 1,
        deliversHalf: Bool = false,
        holdsAll: Bool = false
    ) {
        self.id = id
        self.type = type
        self.from = from
        self.to = to
        self.nth = nth
        self.deliversHalf = deliversHalf
        self.holdsAll = holdsAll
    }

    fileprivate func matches(_ other: UnsafeRawBufferPointer, on link: LinkDirection) -> Bool {
        (from ?? link.from) == link.from && (to ?? link.to) == link.to && type.map(other.isType) ?? true
    }
}

/// A message that has sprung one or more traps. It waits until all of them are released.
package struct TrappedMessage: Equatable {
    package let traps: [Trap]
    package let type: String
    /// Stands for the message in a sentence if it has no type: `message of 4 bytes (00 ff 01 fe)`. Control characters
    /// are not escaped.
    package let summary: String
}

/// The traps that still wait for their message. All connections share them.
package final class ArmedTraps {
    /// Each counts its ``Trap/nth`` down.
    private var traps: [Trap] = []

    package init() {}

    package var isEmpty: Bool { traps.isEmpty }

    package func arm(_ trap: Trap) { traps.append(trap) }

    package func disarm(where isMeant: (_ id: Int) -> Bool) { traps.removeAll { isMeant($0.id) } }

    /// Counts a message, and returns the traps that it springs. They are disarmed, unless they hold all matches.
    func spring(type: UnsafeRawBufferPointer, summary: () -> String, on link: LinkDirection) -> TrappedMessage? {
        for index in traps.indices where traps[index].matches(type, on: link) { traps[index].nth -= 1 }
        let sprung = traps.filter { $0.nth == 0 }
        if sprung.isEmpty { return nil }
        traps.removeAll { $0.nth == 0 && !$0.holdsAll }
        for index in traps.indices where traps[index].nth == 0 { traps[index].nth = 1 }
        return TrappedMessage(
            traps: sprung,
            type: String(decoding: type.prefix(MessageBatch.maxNameLength), as: UTF8.self),
            summary: summary()
        )
    }
}
