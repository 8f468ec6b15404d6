import Basics
import CommandKit
import HuntModel
import Posix

/// Looks for the shortest story that breaks a promise again and again.
///
/// The first life to break a promise has often done so by luck, and nothing shorter repeats any better. Then stories
/// like it, and new ones, get their chance: another story usually hits the same bug more reliably.
final class StorySearch: Laboratory {
    static let trialLives = 10
    private static let newStories = 16

    private let hunter: Hunter
    private let promise: String
    private let budget: Duration
    private var deadline = Instant.origin

    init(_ hunter: Hunter, for promise: String) {
        self.hunter = hunter
        self.promise = promise
        budget = .seconds(45) + .milliseconds(hunter.generator.tempo * 60)
    }

    /// - Parameter first: the life that has broken the promise, as a trial of one life.
    func shortest(from first: Trial, _ breach: Breach, progress: (Story) -> Void) throws(Failure) -> Trial {
        var best: Trial?
        var shrinker = Shrinker(self, isStrict: true)
        var stories = [first.story] + first.story.steadier(using: hunter.generator.kinds)
        let end = MonotonicClock.now() + budget
        while MonotonicClock.now() < end, best?.isGood != true, !hunter.isSuspectCleared {
            deadline = end
            let steady = try shrinker.firstSteady(of: stories)
            stories = (0..<Self.newStories).map { _ in hunter.generator.next() }
            guard let steady else { continue }
            let trial = try shrink(steady, with: &shrinker, progress)
            if trial.breaches > 0, best.map({ trial.rank > $0.rank }) != false { best = trial }
        }
        if let best { return best }
        shrinker = Shrinker(self, isStrict: false)
        var last = try shrink((first.story, breach), with: &shrinker, progress)
        if last.breaches > 0 { return last }
        if last.story != first.story { last = try hunter.trial(of: first.story, lives: Self.trialLives) }
        return Trial(story: first.story, lives: last.lives + 1, breaches: last.breaches + 1, evidence: first.evidence)
    }

    private func shrink(
        _ finding: Shrinker<StorySearch>.Finding,
        with shrinker: inout Shrinker<StorySearch>,
        _ progress: (Story) -> Void
    ) throws(Failure) -> Trial {
        deadline = MonotonicClock.now() + budget
        return try hunter.trial(of: try shrinker.shrink(finding, progress: progress), lives: Self.trialLives)
    }

    // MARK: Laboratory

    var hasTime: Bool { MonotonicClock.now() < deadline && !hunter.isSuspectCleared }

    func firstBreaking(of stories: inout [Story]) throws(Failure) -> (story: Story, breach: Breach)? {
        var found: (Story, Breach)?
        try hunter.run(stories, waiting: hunter.shortWaits) { life, breach in
            stories.removeAll { $0 == life.story }
            if let breach, breach.promise == promise { found = (life.story, breach) }
            return found == nil && hasTime
        }
        return found
    }

    func breaks(_ story: Story, atLeast needed: Int, of lives: Int) throws(Failure) -> Bool {
        var (broken, kept) = (0, 0)
        try hunter.run(repeatElement(story, count: lives), waiting: hunter.shortWaits) { _, breach in
            if breach?.promise == promise { broken += 1 } else { kept += 1 }
            return broken < needed && kept <= lives - needed
        }
        return broken >= needed
    }
}

extension Trial {
    /// Whether a person can follow the story, and rely on it as a test.
    fileprivate var isGood: Bool { breaches == lives && story.faults.count <= 2 && story.writeCount <= 10 }

    fileprivate var rank: (Int, Int, Int) { (min(breaches, lives - 1), -story.faults.count, -story.requests.count) }
}
