import HuntModel
import HuntStories

/// A request to run a story once, with the reason for running it.
package struct Attempt: Sendable {
    package enum Purpose: Equatable, Sendable {
        case search
        /// The life chooses among stories, and so may wait less than it would to accuse the program.
        case probe(candidate: Int)
        /// The life counts towards "breaks it 9 of 10 times".
        case repetition(candidate: Int)
    }

    /// What the life adds to the ledger of points.
    package enum Errand: Equatable, Sendable {
        /// Records what the nodes do from a time of the story on.
        case watch(RareOperation, from: Milliseconds)
        case trial(PointTrial)
    }

    package let story: Story
    package let purpose: Purpose
    /// The strategies that have led to the story.
    package let strategies: Set<Strategy>
    package var errand: Errand?
    /// Whether the life finds out who writes the files, and how, as power cuts need to know.
    package var surveysFiles = false

    package init(_ story: Story, for purpose: Purpose, by strategies: Set<Strategy> = [], errand: Errand? = nil) {
        self.errand = errand
        self.story = story
        self.purpose = purpose
        self.strategies = strategies
    }

    package var watch: (operation: RareOperation, start: Milliseconds)? {
        if case .watch(let operation, let start) = errand { (operation, start) } else { nil }
    }

    package var isProbe: Bool { if case .probe = purpose { true } else { false } }
}
