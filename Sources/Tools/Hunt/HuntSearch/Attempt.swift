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

    package let story: Story
    package let purpose: Purpose
    /// The strategies that have led to the story.
    package let strategies: Set<Strategy>
    /// Whether the life counts the nodes' calls on files, even if its story waits for none.
    package var countsFileCalls = false

    package init(_ story: Story, for purpose: Purpose, by strategies: Set<Strategy> = []) {
        self.story = story
        self.purpose = purpose
        self.strategies = strategies
    }

    package var isProbe: Bool { if case .probe = purpose { true } else { false } }
}
