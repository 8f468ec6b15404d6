/// Tries stories on a program.
package protocol Laboratory {
    associatedtype Problem: Error

    /// Whether there is time for more lives.
    var hasTime: Bool { get }
    /// Runs stories from the front of the list until one breaks the promise, and returns the shortest that broke it.
    /// Stories that did not finish stay in the list.
    func firstBreaking(of stories: inout [Story]) throws(Problem) -> (story: Story, breach: Breach)?
    /// Returns whether a story breaks the promise in so many of so many lives.
    func breaks(_ story: Story, atLeast needed: Int, of lives: Int) throws(Problem) -> Bool
}

/// Leaves out of a story what the broken promise does not need.
///
/// Real processes never do quite the same twice. If one breach were enough to accept a shorter story, shrinking would
/// drift to stories that hardly ever repeat. So the result has to break the promise several times.
package struct Shrinker<Lab: Laboratory> {
    package typealias Finding = (story: Story, breach: Breach)

    private static var proofs: Int { 4 }

    private let lab: Lab
    private let needed: Int
    private var tried: Set<Story> = []

    /// - Parameter isStrict: whether a story has to break the promise every time, or only every other time.
    package init(_ lab: Lab, isStrict: Bool) {
        self.lab = lab
        needed = isStrict ? Self.proofs : Self.proofs / 2
    }

    /// Returns the first story that breaks the promise steadily.
    ///
    /// - Parameter steadier: returns variants of a story that has broken it only by luck. They are tried too.
    package mutating func firstSteady(of stories: [Story], steadier: (Story) -> [Story] = { _ in [] })
        throws(Lab.Problem) -> Finding?
    {
        var untried = stories.filter { tried.insert($0).inserted }
        defer { tried.subtract(untried) }
        while lab.hasTime, let found = try lab.firstBreaking(of: &untried) {
            if try lab.breaks(found.story, atLeast: needed, of: Self.proofs) { return found }
            // Variants of variants would grow without end.
            guard stories.contains(found.story) else { continue }
            untried += steadier(found.story).filter { tried.insert($0).inserted }
        }
        return nil
    }

    /// Returns the shortest steady story that the finding leads to.
    ///
    /// Repeating every candidate takes long, and most candidates are reliable. So the first pass accepts a candidate
    /// after one breach, and repeats only the shortest. If that story is unreliable, the shrinker goes back to a longer
    /// one that is reliable, and repeats every candidate from there on.
    ///
    /// - Parameter progress: called with each shorter story.
    package mutating func shrink(_ finding: Finding, progress: (Story) throws(Lab.Problem) -> Void) throws(Lab.Problem)
        -> Story
    {
        var (best, unproven): (Finding, [Finding]) = (finding, [])
        while lab.hasTime {
            var untried = variants(of: unproven.last ?? best).filter { tried.insert($0).inserted }
            let shorter = try lab.firstBreaking(of: &untried)
            tried.subtract(untried)
            guard let shorter else { break }
            unproven.append(shorter)
        }
        // Each failure discards half of the candidates, which limits the number of repetitions.
        while let last = unproven.last {
            if try lab.breaks(last.story, atLeast: needed, of: Self.proofs) {
                best = last
                try progress(best.story)
                break
            }
            tried.subtract(unproven.dropLast().map(\.story))
            unproven.removeLast((unproven.count + 1) / 2)
        }
        while let shorter = try firstSteady(of: variants(of: best)) {
            best = shorter
            try progress(best.story)
        }
        return best.story
    }

    /// Returns the stories to try in place of one, the boldest first.
    private func variants(of finding: Finding) -> [Story] {
        let (story, breach) = finding
        let bold = story.guesses(from: breach) + story.cautiousGuesses(from: breach) + story.periods
        return
            (bold.filter { $0.stepCount < story.stepCount } + story.withFewerFaults + story.withFewerRequests
            + story.withSimplerFaults).filter { $0 != story && $0.isWorthTrying }
    }
}
