import Basics
import HuntModel
import HuntStories

/// Looks for the shortest story that breaks a promise reliably, and counts how often it does.
///
/// The *favourite* is the smallest candidate that is reliable so far. Real processes never do quite the same twice, so the
/// favourite runs again while smaller candidates are tried. If it then keeps the promise, its breach was luck, and the next
/// smallest takes its place. Whenever a cluster is free, it gets the first attempt of the agenda that is not running yet.
///
/// Candidates are named by their places in ``candidates``, and times count from the first breach.
package struct Shrinker: Sendable {
    package static let repetitions = 10
    /// How often a story has to break the promise before its repetitions begin, and before it is reduced step by step.
    private static let probes = (all: 5, early: 4)
    /// Users are promised the short story within 45 s and the end within 90 s. Stopping the clusters takes a few seconds.
    private static let timeToTell: Duration = .seconds(40)
    private static let timeToEnd: Duration = .seconds(83)
    /// The repetitions begin no later, however quick the lives are.
    private static let maxTimeToChoose: Duration = .seconds(60)
    /// A longer `settle` postpones the end.
    private static let usualSettle: Duration = .seconds(10)
    /// If `settle` is this short, the hunt delays printing until a life has waited for all of it. The story then quotes
    /// `settle` instead of a probe's shorter wait.
    private static let shortSettle: Duration = .seconds(5)
    /// Lives with a burst are slow. Shrinking gets the time of so many more, up to the limit.
    private static let extraForBursts = (lives: 8, limit: Duration.seconds(300))
    /// A life with a burst counts as expensive above this time, because only a few dozen then fit into the shrinking.
    private static let dearLife: Duration = .seconds(10)
    /// So many new stories are drawn at a time, and so many reductions of an unreliable story are tried.
    private static let batch = 16
    private static let maxContenders = 6
    /// A finding that repeats every time is final within twice the time that it took to find, or within this time.
    private static let minTimeToFinal: Duration = .seconds(15)
    /// The part of that time that is set aside for stopping the clusters.
    private static let timeToStop: Duration = .seconds(1)

    /// All stories that were proposed. The first is the original.
    package private(set) var candidates: [Candidate]
    private var places: [Story: Int]
    private let profile: Profile
    private let original: Breach
    /// Whether the original life has shown that nodes can still catch up after the shortened waits have ended.
    private let areProbesTooShort: Bool
    private let extraTime: Duration
    private let areLivesDear: Bool
    /// The time at which a finding that repeats every time is final.
    package let timeToFinal: Duration
    /// The story in rounds that gets all remaining lives; see ``steadyStory()``.
    private var steady: Int?
    private var proposals: [Int: (guesses: [Int], reductions: [Int])] = [:]
    /// The guesses from the original and from other long stories. They stay worth a life if their story was lucky.
    private var openGuesses: [Int] = []
    /// The widenings of all lucky stories, the smallest first.
    private var widenings: [Int] = []
    private var fresh: [Int] = []
    /// The attempts that are wanted now, the most promising first, and how many lives each still needs.
    private var agenda: [(place: Int, purpose: Attempt.Purpose, lives: Int)] = []
    private var time = Duration.zero
    /// The story to save now: the one that is being repeated, or else the one with the highest merit.
    package private(set) var best = 0
    /// Whether the best story stays, because only the time for its repetitions is left.
    private var hasChosen = false
    private var wasCutShort = false

    /// - Parameters:
    ///   - took: the time of the life that has broken the promise.
    ///   - lull: the longest time in that life after which the nodes' answers still changed.
    ///   - foundAfter: the time that the search took to find the violation. It limits the time for shrinking a story
    ///     that fails in every run. Pass nil for `hunt again --shrink`, which has no such limit.
    package init(
        _ story: Story,
        _ breach: Breach,
        took: Duration,
        lull: Duration,
        _ profile: Profile,
        foundAfter: Duration? = nil
    ) {
        self.profile = profile
        timeToFinal = foundAfter.map { max(Self.minTimeToFinal, $0 * 2) - Self.timeToStop } ?? .seconds(Int32.max)
        original = breach
        // The short story of an anomaly does without the burst.
        let needsBurst = story.volume > 0 && breach.anomaly == nil
        extraTime = needsBurst ? min(took * Self.extraForBursts.lives, Self.extraForBursts.limit) : .zero
        areLivesDear = needsBurst && took > Self.dearLife
        areProbesTooShort = lull > profile.shortWaits.quiet
        places = [story: 0]
        candidates = [Candidate(story, by: [])]
        candidates[0].first = (breach, took)
        candidates[0].probes = Trial(lives: 1, breaches: 1)
        candidates[0].isConfirmed = true
        plan()
    }

    /// Returns the attempt for a free cluster; nil if the running ones have to end first.
    package func next(beside running: [Attempt]) -> Attempt? {
        agenda.first { entry in running.count { $0.purpose == entry.purpose } < entry.lives }
            .map { Attempt(candidates[$0.place].story, for: $0.purpose) }
    }

    /// Returns whether the result of a running attempt still matters.
    package func wants(_ attempt: Attempt) -> Bool {
        if agenda.contains(where: { $0.purpose == attempt.purpose }) { return true }
        // A rival may have to replace the best story, and a slow program has no time to run it again.
        guard profile.isSlow, !hasChosen, !agenda.isEmpty, let place = places[attempt.story] else { return false }
        return attempt.isProbe ? size(place) <= size(best) : candidates[place].isReliable && candidates[place].isShort
    }

    /// Whether the user should see the best story before the shrinker has finished.
    package var isTimeToTell: Bool {
        if agenda.isEmpty { return false }
        if best != 0, time >= Self.timeToTell || profile.isSlow && candidates[best].isShort { return true }
        return isRepeating && (candidates[best].isConfirmed || profile.settle > Self.shortSettle)
    }

    /// The words for the line that shows the progress.
    package var progress: String {
        if isRepeating {
            return "repeating it: \(candidates[steady ?? best].repetitions.lives) of \(Self.repetitions) runs"
        }
        let tried = candidates.dropFirst().count { $0.probes.lives > 0 }
        return "shrinking: \(ReadableText.count(candidates[best].story.stepCount, "step")) left, \(tried) tried"
    }

    /// Whether the best story is a false positive: it failed only with shortened timeouts, and passed at least twice
    /// with the full `settle` time.
    package var isBestRefuted: Bool { !candidates[best].isConfirmed && candidates[best].repetitions.misses > 1 }

    /// The story of the finding. If the repetitions show that shrinking has spoilt the best story, that is an earlier one.
    package var result: Int {
        if isBestRefuted { return 0 }
        guard candidates[best].repetitions.misses > Self.repetitions / 2 else { return best }
        let repeated = candidates.indices.filter { candidates[$0].isConfirmed && candidates[$0].allLives.breaches > 1 }
        return ([best] + repeated).max { candidates[$0].merit < candidates[$1].merit } ?? best
    }

    /// The candidates that are likeliest to become the ``result``.
    package var contenders: [Int] {
        let broken = candidates.indices.filter { candidates[$0].first != nil }
        let smallest = broken.filter { candidates[$0].isReliable }.sorted(on: size, by: <)
        let steadiest = broken.sorted(on: { -candidates[$0].merit })
        return [0, best] + Array(smallest.prefix(Self.maxContenders)) + Array(steadiest.prefix(Self.maxContenders))
    }

    /// Whether the best story is easy to follow, and has broken the promise in each of several lives.
    package var repeatsEveryTime: Bool {
        let candidate = candidates[best]
        return candidate.allLives.misses == 0 && candidate.allLives.lives >= (profile.isSlow ? 2 : Self.probes.early)
            && candidate.story.faults.count <= 1 && !candidate.isLong
    }

    /// Whether any life has broken the promise since the first.
    package var hasRecurred: Bool { candidates.reduce(0) { $0 + $1.allLives.breaches } > 1 }

    /// The longest time until the shrinker has finished.
    package var timeLeft: Duration { max(.zero, end - time) }

    /// Whether a story with fewer steps than the best one has not been tried, for lack of time.
    package var isUnfinished: Bool {
        wasCutShort || agenda.contains { isUntried($0.place) && size($0.place).steps < size(best).steps }
    }

    package mutating func advance(to time: Duration) {
        self.time = time
        if time >= end {
            wasCutShort = isUnfinished
            return agenda.removeAll()
        }
        if !hasChosen, repeatsEveryTime, time >= timeToFinal - timeOfRepetition * 1.5 { choose() }
        if hasChosen, repeatsEveryTime, time >= timeToFinal, candidates[best].repetitions.lives >= Self.probes.early {
            return agenda.removeAll()
        }
        // A series is too long to be of use, however well it repeats. So its shrinking gets all the time.
        if !hasChosen, time >= timeToChoose, !candidates[best].story.isSeries { choose() }
    }

    /// Counts a life. Returns its candidate if the life is now the best evidence for that story.
    package mutating func count(_ attempt: Attempt, _ breach: Breach?, took: Duration) -> Int? {
        guard let place = places[attempt.story] else { preconditionFailure("the story is no candidate") }
        let before = candidates[place]
        var breach = attempt.isProbe && breach.map(isLikeOriginal) == false ? nil : breach
        // A candidate whose text does not parse must never be saved, so its breach counts as a miss. Only candidates that
        // break the promise are parsed, because parsing all of them would delay the clusters that are running.
        if breach != nil, before.first == nil, !attempt.story.isLoadable(profile.cast) { breach = nil }
        var candidate = before
        if attempt.isProbe {
            candidate.probes.count(isBroken: breach != nil)
        } else {
            candidate.repetitions.count(isBroken: breach != nil)
        }
        if let breach {
            candidate.first = before.first ?? (breach, took)
            let isShortened = attempt.isProbe && breach.property == .convergence && profile.shortWaits != profile.waits
            if !isShortened { candidate.isConfirmed = true }
        }
        candidates[place] = candidate
        if before.isReliable, !candidate.isReliable {
            let new = enter(candidate.widenings(profile))
            widenings = (widenings + new).sorted(on: { size($0).steps })
        }
        plan()
        return breach != nil && (before.first == nil || before.isConfirmed != candidate.isConfirmed) ? place : nil
    }

    /// Returns whether a probe's breach counts. If its waits are too short, another value may only be slow to arrive.
    private func isLikeOriginal(_ breach: Breach) -> Bool {
        breach.promise == original.promise && breach.anomaly?.keptLevel == original.anomaly?.keptLevel
            && (!areProbesTooShort || breach.property == .safety || breach.values.first == original.values.first)
    }

    // MARK: The agenda

    private var isRepeating: Bool { agenda.allSatisfy { $0.purpose == .repetition(candidate: steady ?? best) } }
    private var end: Duration { Self.timeToEnd + max(.zero, profile.settle - Self.usualSettle) * 3 + extraTime }

    /// The time at which shrinking has to give way to the repetitions, which take about three lives in a row.
    private var timeToChoose: Duration {
        if candidates[best].isLong { return Self.maxTimeToChoose + extraTime }
        return max(Self.timeToTell, min(end - timeOfRepetition * 3, Self.maxTimeToChoose + extraTime))
    }

    private var timeOfRepetition: Duration {
        (candidates[best].first?.time ?? .zero) + (original.property == .safety ? .zero : profile.settle)
    }

    private mutating func choose() {
        wasCutShort = isUnfinished
        hasChosen = true
        // Lives that keep the promise end first, so a count that was cut short is too low.
        if !candidates[best].isReliable, candidates[best].repetitions.lives < Self.repetitions {
            candidates[best].probes = candidates[best].allLives
            candidates[best].repetitions = Trial()
        }
        plan()
    }

    private mutating func plan() {
        agenda = []
        steady = steady ?? steadyStory()
        if let steady {
            if candidates[steady].first != nil { best = steady }
            return planRepetitions(of: steady)
        }
        if hasChosen { return planRepetitions(of: best) }
        best = candidates.indices.max { candidates[$0].merit < candidates[$1].merit } ?? 0
        let reliable = candidates.indices.filter { candidates[$0].isReliable }
        if let favourite = reliable.min(by: { size($0) < size($1) }) {
            plan(around: favourite)
        } else {
            planWithoutFavourite()
        }
    }

    /// Returns the best short story in rounds, if lives are expensive and no short story repeats reliably.
    ///
    /// We skip the probe for it, because its first round is a story that has already broken the promise.
    private mutating func steadyStory() -> Int? {
        guard areLivesDear, !candidates[best].story.crashesUnderLoad, time >= Self.maxTimeToChoose,
            !candidates.contains(where: { $0.isReliable && ($0.story.volume == 0 || $0.story.allowsRounds) })
        else { return nil }
        let lucky = candidates.filter {
            $0.first != nil && $0.story.volume > 0 && ($0.story.allowsRounds || $0.story.rounds > 1)
        }
        return lucky.max { $0.merit < $1.merit }.flatMap { enter($0.derive([$0.story.inRounds], by: .rounds)).first }
    }

    private mutating func plan(around favourite: Int) {
        let (guesses, reductions) = propose(from: favourite)
        // A short favourite runs again first, because variants of a lucky story waste lives. A long one will be replaced anyway.
        if !candidates[favourite].isLong { planProbes(repeating: favourite, upTo: Self.probes.early) }
        planProbes(of: guesses + openGuesses, smallerThan: favourite)
        planProbes(repeating: favourite, upTo: Self.probes.early)
        if !candidates[favourite].isShort { planProbes(of: widenings, smallerThan: favourite) }
        // A series takes long to reduce step by step.
        if candidates[favourite].story.isSeries {
            if fresh.isEmpty { drawFreshStories() }
            planProbes(of: fresh, smallerThan: favourite)
        }
        // Expensive lives go to the guesses first, because a guess can remove many steps at once.
        if !areLivesDear || candidates[favourite].isShort || agenda.isEmpty {
            planProbes(of: reductions, smallerThan: favourite)
        }
        planProbes(repeating: favourite, upTo: Self.probes.all)
        // A slow program has no time to wait for the probes, so its repetitions run beside them.
        if agenda.isEmpty || profile.isSlow && size(favourite) <= size(best) { best = favourite }
        if agenda.isEmpty || profile.isSlow { planRepetitions(of: favourite) }
    }

    /// Looks for any reliable story. In case there is none, the best of the others gets shorter meanwhile.
    private mutating func planWithoutFavourite() {
        let (guesses, reductions) = propose(from: best)
        if !fresh.contains(where: isUntried) { drawFreshStories() }
        planProbes(of: openGuesses, smallerThan: nil)
        // Each lucky story brings further widenings, so new stories would never get a turn if they came last.
        if fresh.count(where: { !isUntried($0) }) + Self.batch / 2 < widenings.count(where: { !isUntried($0) }),
            candidates[best].isShort
        {
            planProbes(of: fresh, smallerThan: nil)
        }
        planProbes(of: widenings + guesses, smallerThan: nil)
        if !candidates[best].isShort { planProbes(of: reductions.prefix(Self.batch), smallerThan: nil) }
        planProbes(of: fresh, smallerThan: nil)
        // The shrinker reruns a candidate with a slow disk even if its first run did not reproduce the bug. A slow disk
        // only widens the race window, so a good candidate can still miss the race in a single run.
        for place in widenings where candidates[place].strategies.contains(.slowDisk) && !isUntried(place) {
            planProbes(repeating: place, upTo: candidates[place].first == nil ? 2 : Self.probes.all)
        }
        if agenda.isEmpty { choose() }
    }

    /// Returns the key by which candidates are sorted, smallest first. The number of faults matters most: none, one, or
    /// several. For a slow program, the key ignores details and the last few requests, because each run is expensive.
    private func size(_ place: Int) -> (faults: Int, steps: Int, details: Int) {
        let candidate = candidates[place]
        let faults = min(candidate.story.faults.count, 2)
        return profile.isSlow
            ? (
                faults,
                candidate.size.steps + max(0, 3 - candidate.story.requests.count),
                candidate.story.volume * candidate.story.rounds
            )
            : (faults, candidate.size.steps, candidate.size.details)
    }

    private func isUntried(_ place: Int) -> Bool { candidates[place].probes.lives == 0 }

    private mutating func planProbes(of places: some Sequence<Int>, smallerThan favourite: Int?) {
        for place in places
        where isUntried(place) && favourite.map({ size(place) < size($0) }) != false {
            agenda.append((place, .probe(candidate: place), 1))
        }
    }

    private mutating func planProbes(repeating place: Int, upTo count: Int) {
        let missing = count - candidates[place].probes.lives
        if missing > 0, !profile.isSlow { agenda.append((place, .probe(candidate: place), missing)) }
    }

    private mutating func planRepetitions(of place: Int) {
        let missing = Self.repetitions - candidates[place].repetitions.lives
        if missing > 0 { agenda.append((place, .repetition(candidate: place), missing)) }
    }

    private mutating func propose(from place: Int) -> (guesses: [Int], reductions: [Int]) {
        if let known = proposals[place] { return known }
        let candidate = candidates[place]
        // Guesses that only vary the details of a guess would keep the repetitions waiting.
        let guesses = candidate.guesses(profile).filter { place == 0 || $0.size.steps < candidate.size.steps }
        let new = (guesses: enter(guesses), reductions: enter(candidate.reductions(profile)))
        proposals[place] = new
        if place == 0 || candidate.isLong { openGuesses += new.guesses.filter { place == 0 || !candidates[$0].isLong } }
        return new
    }

    private mutating func drawFreshStories() {
        // A random story would not hit the call again, and might break the promise for another reason.
        if candidates[0].story.faults.contains(where: { $0.fileCall != nil }), !candidates[0].story.isSeries { return }
        var draw = StoryDraw(profile, seed: "fresh \(candidates.count)")
        let isMixed = candidates[0].story.mixesVersions
        let stories = (0..<Self.batch).map { _ in isMixed ? draw.rollout(maxFaults: 1) : draw.episode(maxFaults: 2) }
        fresh += enter(candidates[0].derive(stories, by: .fresh))
    }

    /// Returns the places of candidates, and adds those that are new. Leaves out what needs a strategy that is off.
    private mutating func enter(_ proposed: [Candidate]) -> [Int] {
        proposed.filter { $0.strategies.isSubset(of: profile.strategies) }.map { candidate in
            if let place = places[candidate.story] { return place }
            places[candidate.story] = candidates.count
            candidates.append(candidate)
            return candidates.count - 1
        }
    }
}
