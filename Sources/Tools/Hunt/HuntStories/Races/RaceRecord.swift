import Supervision

/// What a race has done in one life. Times count from the beginning of the story.
package struct RaceRecord: Equatable, Sendable {
    /// A time during which a trap has held the messages of one link.
    struct Hold: Equatable, Sendable {
        let from: NodeName
        let to: NodeName
        /// Nil for all messages.
        let type: String?
        let time: ClosedRange<Duration>
    }

    /// A move that has let messages through.
    struct Pass: Equatable, Sendable {
        let at: Duration
        /// The first of the messages.
        let message: HeldMessage
        let areSeveral: Bool
    }

    var holds: [Hold] = []
    var passes: [Pass] = []
    /// Whether the race made all its moves. False if a move waited for a message that the program never sent.
    package internal(set) var isComplete = false

    package var hasHeld: Bool { !holds.isEmpty }
}
