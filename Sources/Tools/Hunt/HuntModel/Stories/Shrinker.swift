/// Tries stories on a program.
package protocol Laboratory {
    associatedtype Problem: Error

    /// Whether there is time for more lives.
    var hasTime: Bool { get }
    /// Takes stories from the front until one of them breaks the promise. Those without a result stay.
    func firstBreaking(of stories: inout [Story]) throws(Problem) -> (story: Story, breach: Breach)?
    /// Returns whether a story breaks the promise in so many of so many lives.
    func breaks(_ story: Story, atLeast needed: Int, of lives: Int) throws(Problem) -> Bool
}

/// Leaves out of a story what the broken promise does not need.
///
/// Real processes never do quite the same twice. If one breach were enough to accept a shorter story, shrinking would
/// drift to stories that hardly ever repeat. So each has to prove itself several times.
package struct Shrinker<Lab: Laboratory> {
    package typealias Finding = (story: Story, breach: Breach)

    private static var proofs: Int { 4 }
    private static var maxShortSteps: Int { 4 }

    private let lab: Lab
    private let needed: Int
    private var tried: Set<Story> = []

    /// - Parameter isStrict: whether a story has to break the promise every time, or only every other time.
    package init(_ lab: Lab, isStrict: Bool) {
        self.lab = lab
        needed = isStrict ? Self.proofs : Self.proofs / 2
    }

    /// Returns the first story that breaks the promise steadily.
    package mutating func firstSteady(of stories: [Story]) throws(Lab.Problem) -> Finding? {
        var untried = stories.filter { tried.insert($0).inserted }
        defer { tried.subtract(untried) }
        while lab.hasTime, let found = try lab.firstBreaking(of: &untried) {
            if try lab.breaks(found.story, atLeast: needed, of: Self.proofs) { return found }
        }
        return nil
    }

    /// - Parameter progress: called with each shorter story.
    package mutating func shrink(_ finding: Finding, progress: (Story) throws(Lab.Problem) -> Void) throws(Lab.Problem)
        -> Story
    {
        var best = finding
        let passes: [(Finding) -> [Story]] = [
            { $0.story.guesses(from: $0.breach) + $0.story.periods + $0.story.withFewerFaults },
            { $0.story.withFewerRequests },
            { $0.story.withFewerFaults + $0.story.withSimplerFaults },
        ]
        for pass in passes {
            while true {
                // A short story has so few variants that all can run side by side.
                let isShort = best.story.stepCount <= Self.maxShortSteps
                let variants = (isShort ? passes : [pass]).flatMap { $0(best) }.filter { $0 != best.story }
                guard let shorter = try firstSteady(of: variants) else { break }
                best = shorter
                try progress(best.story)
            }
        }
        return best.story
    }
}
