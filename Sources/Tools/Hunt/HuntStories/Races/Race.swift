// A race forces messages to arrive in a chosen order. Timing alone rarely produces such an order, and cannot repeat it.
//
//     Race           the order, as a story names it
//     RaceDirector   decides which traps to set and to release, so that the order happens
//     RaceRecord     what has happened in one life
//
// In this race two candidates ask for votes in one term, and a voter restarts between their requests:
//
//     race without leader for 2s on 1 VOTE
//         then first to other-1 other-2 then restart other-2 then second to leader other-2

/// The order in which the held messages of one type are let through.
package struct Race: Hashable, Sendable {
    /// Identifies a node by what it does in the race. A node's number would not work, because a different node sends
    /// first in each life.
    package enum Party: Hashable, Sendable {
        /// The first two nodes without another part that send the type.
        case first, second
        /// The leader when the race begins.
        case leader
        /// A node that has no other part, counted from 1. Nodes that have not sent the type are preferred.
        case other(Int)
    }

    package enum Move: Hashable, Sendable {
        /// Lets through what waits on a link. Later messages on that link wait again.
        case pass(from: Party, to: Party)
        case restart(Party)

        package var isRestart: Bool { if case .restart = self { true } else { false } }

        var parties: [Party] {
            switch self {
            case .pass(let from, let to): [from, to]
            case .restart(let party): [party]
            }
        }
    }

    /// A race sets several traps on each link, and a daemon allows 256.
    package static let nodeCounts = 2...7
    static let reservedTraps = 150
    static let maxMoves = 16
    static let counts = 1...10

    /// Nil for all messages.
    package var type: String?
    /// The number of messages that a move waits for on its link. A count of 2 delivers a request together with its
    /// retry.
    package var count = 1
    package var moves: [Move] = []

    package var restarts: Bool { moves.contains(where: \.isRestart) }
}
