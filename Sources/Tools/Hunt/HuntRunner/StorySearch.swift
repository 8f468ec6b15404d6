import Basics
import CommandKit
import HuntModel
import Posix

/// Looks for the shortest story that breaks a promise again and again.
///
/// The first life to break a promise has often done so by luck, and nothing shorter repeats any better. Then stories
/// like it, and new ones, get their chance: another story usually hits the same bug more reliably.
final class StorySearch: Laboratory {
    /// What the user may want to see or to keep before the search has ended.
    enum Progress {
        /// A shorter story breaks the promise, judged with shortened waits.
        case shorter(Story, Evidence)
        /// Nothing shorter was found.
        case shortest(Story, Evidence)
        /// The shortest one has broken it with the whole time to settle, and goes on to be counted.
        case confirmed(Story, Evidence)
    }

    static let trialLives = 10

    private let hunter: Hunter
    private let original: Breach
    /// Whether the original life has shown that nodes can still catch up after the shortened waits have ended.
    private let areWaitsTooShort: Bool
    private let budget: Duration
    private let tell: (Progress) throws(Failure) -> Void
    private var deadline = Instant.origin
    /// For the stories that ``firstBreaking(of:)`` has returned since the latest progress.
    private var evidence: [Story: Evidence] = [:]
    private var shorter: (story: Story, evidence: Evidence)?

    init(_ hunter: Hunter, from first: Evidence, tell: @escaping (Progress) throws(Failure) -> Void) {
        (self.hunter, original, self.tell) = (hunter, first.breach, tell)
        areWaitsTooShort = first.longestLull > hunter.shortWaits.quiet
        budget = .seconds(45) + .milliseconds(hunter.generator.tempo * 30)
    }

    /// - Parameter first: the life that has broken the promise, as a trial of one life.
    func shortest(from first: Trial) throws(Failure) -> Trial {
        var best: Trial?
        var shrinker = Shrinker(self, isStrict: true)
        var rounds = hunter.generator.openingRounds(for: first.story, original)[...]
        let end = MonotonicClock.now() + budget
        while MonotonicClock.now() < end, best?.isGood != true, !hunter.isSuspectCleared {
            (deadline, evidence) = (end, [:])
            let stories = rounds.popFirst() ?? hunter.generator.newRound()
            guard let steady = try shrinker.firstSteady(of: stories, steadier: hunter.generator.steadier) else {
                continue
            }
            if best == nil, steady.story.stepCount < first.story.stepCount { try noteShorter(steady.story) }
            let trial = try shrink(steady, with: &shrinker, isFirst: best == nil)
            if trial.breaches > 0, best.map({ trial.rank > $0.rank }) != false { best = trial }
            rounds.insert(hunter.generator.steadier(trial.story), at: rounds.startIndex)
        }
        if let best { return best }
        shrinker = Shrinker(self, isStrict: false)
        var last = try shrink((first.story, original), with: &shrinker, isFirst: true)
        if last.breaches > 0 { return last }
        if last.story != first.story { last = try hunter.trial(of: first.story, lives: Self.trialLives) }
        return Trial(story: first.story, lives: last.lives + 1, breaches: last.breaches + 1, evidence: first.evidence)
    }

    private func noteShorter(_ story: Story) throws(Failure) {
        guard let own = exchange(&evidence, with: [:])[story] else { return }
        shorter = (story, own)
        try tell(.shorter(story, own))
    }

    /// - Parameter isFirst: whether no story is confirmed yet. Later ones are only told if they turn out better.
    private func shrink(
        _ finding: Shrinker<StorySearch>.Finding,
        with shrinker: inout Shrinker<StorySearch>,
        isFirst: Bool
    )
        throws(Failure) -> Trial
    {
        deadline = MonotonicClock.now() + budget
        let story = try shrinker.shrink(finding) { story throws(Failure) in if isFirst { try noteShorter(story) } }
        if isFirst, let shorter, shorter.story == story { try tell(.shortest(story, shorter.evidence)) }
        return try hunter.trial(of: story, lives: Self.trialLives) { trial, life throws(Failure) in
            if isFirst, trial.breaches == 1, life.breach != nil, let evidence = trial.evidence {
                try tell(.confirmed(story, evidence))
            }
            return true
        }
    }

    // MARK: Laboratory

    var hasTime: Bool { MonotonicClock.now() < deadline && !hunter.isSuspectCleared }

    /// Returns whether a breach counts. If the waits are too short, one about another value may only be a slow node.
    private func isLikeOriginal(_ breach: Breach) -> Bool {
        breach.promise == original.promise
            && (!areWaitsTooShort || breach.property == .safety || breach.values.first == original.values.first)
    }

    func firstBreaking(of stories: inout [Story]) throws(Failure) -> (story: Story, breach: Breach)? {
        var found: (story: Story, breach: Breach)?
        var (waiting, running) = (stories[...], Set<Story>())
        let next = AnyIterator<Story> {
            guard found == nil, let story = waiting.popFirst() else { return nil }
            running.insert(story)
            return story
        }
        try hunter.run(next, waiting: hunter.shortWaits) { life, breach throws(Failure) in
            stories.removeAll { $0 == life.story }
            running.remove(life.story)
            if let breach, isLikeOriginal(breach), life.story.stepCount < found?.story.stepCount ?? .max {
                (found, evidence[life.story]) = ((life.story, breach), try Evidence(of: breach, in: life, hunter.setup))
            }
            // A shorter story that is still running may save a whole round.
            return hasTime && (found.map { best in running.contains { $0.stepCount < best.story.stepCount } } ?? true)
        }
        return found
    }

    func breaks(_ story: Story, atLeast needed: Int, of lives: Int) throws(Failure) -> Bool {
        var (broken, kept) = (0, 0)
        try hunter.run(repeatElement(story, count: lives), waiting: hunter.shortWaits) { _, breach in
            if breach.map(isLikeOriginal) == true { broken += 1 } else { kept += 1 }
            return broken < needed && kept <= lives - needed
        }
        return broken >= needed
    }
}

extension Trial {
    /// Whether a person can follow the story, and rely on it as a test.
    fileprivate var isGood: Bool { breaches >= lives - 1 && story.faults.count <= 2 && story.writeCount <= 10 }

    fileprivate var rank: (Int, Int, Int) { (min(breaches, lives - 1), -story.faults.count, -story.requests.count) }
}
