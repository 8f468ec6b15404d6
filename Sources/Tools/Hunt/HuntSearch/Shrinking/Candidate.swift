import HuntModel
import HuntStories

/// A story that may become the short story of a finding, and what its lives have shown.
package struct Candidate: Sendable {
    /// A person takes in a story of so many steps at a glance.
    private static let maxShortSteps = 4

    package let story: Story
    package let strategies: Set<Strategy>
    /// Orders stories by how hard they are to follow. A fault counts as two steps, a mix of versions as one, random
    /// transactions as a long story, and details break ties.
    let size: (steps: Int, details: Int)
    /// A story is widened only once, or its variants would take all the time.
    private let isWidened: Bool
    var probes = Trial()
    package internal(set) var repetitions = Trial()
    /// The first breach, and how long its life took.
    var first: (breach: Breach, time: Duration)?
    /// Whether the story has broken the promise with the whole time to settle.
    package internal(set) var isConfirmed = false

    init(_ story: Story, by strategies: Set<Strategy>, isWidened: Bool = false) {
        self.isWidened = isWidened
        self.story = story
        self.strategies = strategies
        let accesses = story.requests.compactMap(\.transactions).flatMap(\.accesses).count
        size = (
            story.stepCount + story.faults.count + (story.mixesVersions ? 1 : 0)
                + (story.hasRandomTransactions ? 2 * Self.maxShortSteps : 0),
            story.faults.flatMap { $0.simpler() }.count + story.requests.reduce(0) { $0 + $1.count - 1 } * story.rounds
                + accesses
        )
    }

    /// Whether the story has broken the promise in each probe, and in all repetitions but one.
    var isReliable: Bool { first != nil && probes.misses == 0 && repetitions.misses <= 1 }

    var isShort: Bool {
        story.faults.count <= 1 && story.stepCount <= Self.maxShortSteps && !story.hasRandomTransactions
    }
    var isLong: Bool { story.stepCount > 2 * Self.maxShortSteps || story.hasRandomTransactions }
    var allLives: Trial {
        Trial(lives: probes.lives + repetitions.lives, breaches: probes.breaches + repetitions.breaches)
    }

    /// The count that the user sees: the repetitions, and the probes too while no repetition has broken the promise.
    package var trial: Trial { repetitions.breaches > 0 ? repetitions : allLives }

    /// How often reruns of the story have reproduced the bug. The first failure does not count: we selected the story
    /// because of it, so it would make a rare bug look common.
    package var rate: StoryMemory.Rate {
        repetitions.rate ?? StoryMemory.Rate(breaches: allLives.breaches - 1, of: allLives.lives - 1)
    }

    /// Weighs how often the story breaks the promise against its length. A miss counts twice, because users
    /// rely on the story as a test. One imagined miss discounts a lucky first life.
    var merit: Double {
        // Only the shortened waits may have made such a story seem to break the promise.
        if first == nil || !isConfirmed && repetitions.misses > 1 { return -.infinity }
        return Double(allLives.breaches) / Double(allLives.lives + allLives.misses + 2) - Double(size.steps) / 200
    }

    // MARK: Further candidates

    /// Returns guesses at the short story, the likeliest first.
    func guesses(_ profile: Profile) -> [Candidate] {
        guard let breach = first?.breach else { return [] }
        var witnesses = derive(story.lastingGuesses(from: breach) + story.guesses(from: breach), by: .witnesses)
        if breach.property == .safety, !profile.hasLeader {
            witnesses =
                witnesses.flatMap { $0.derive([$0.story.inTurn(tempo: profile.tempo)], by: .inTurn) } + witnesses
        }
        let short = witnesses.filter { $0.story.stepCount <= Self.maxShortSteps }
        let ordered = derive(story.orderedGuesses(from: breach, profile), by: .ordered)
        // A fault that has begun at a message is likely to need the order.
        let needsOrder = witnesses.first?.story.faults.first?.trigger != nil
        let isStaleRead =
            breach.property == .safety && breach.witnesses.last?.isRead == true && breach.anomaly?.needsOverlap != true
        let widest = witnesses.max { $0.story.faults.count < $1.story.faults.count }
        let mayBeStaleLog = breach.property == .convergence && story.faults.contains(where: \.kind.isOutage)
        let untilBreach = breach.lastStep.map(story.until) ?? story
        let recovery = derive(story.recoveryGuesses(from: breach), by: .witnesses)
        let boldest = recovery.filter {
            $0.story.volume > 0 && !$0.story.faults.isEmpty && $0.story.allowsRounds && !$0.story.crashesUnderLoad
        }
        .prefix(1)
        let groups: [[Candidate]] = [
            derive(story.faults.isEmpty ? [] : [story.changed { $0.faults = [] }], by: .fewerFaults),
            derive(story.transactionGuesses(from: breach, hasLeader: profile.hasLeader), by: .witnesses),
            derive(story.withFewerRounds, by: .rounds),
            recovery,
            boldest.flatMap { $0.derive([$0.story.inRounds], by: .rounds) },
            derive(isStaleRead ? Story.staleReads(profile) : [], by: .staleRead),
            needsOrder ? ordered + short : short + ordered,
            derive(story.withSingleFaults(for: breach), by: .fewerFaults),
            // Where messages show the breach, an election is the likeliest cause, whatever has started it.
            derive(breach.messages.isEmpty ? [] : StoryDraw(profile, seed: "").elections, by: .usualRaces),
            derive(story.isSeries ? untilBreach.restartGuesses(profile) : [], by: .restarts),
            witnesses,
            derive(mayBeStaleLog ? StoryDraw(profile, seed: "").deposedLeaders : [], by: .backlog),
            // The mix is to blame only if neither version breaks the promise alone.
            (story.mixesVersions ? [.new, .old] : []).map { Candidate(story.alone($0, profile), by: strategies) },
            witnesses.first?.widenings(profile) ?? [],
            widest?.widenings(profile) ?? [],
            StoryDraw(profile, seed: "").guessesAtPoints(for: story).map {
                Candidate($0, by: strategies.union([.points]))
            },
        ]
        return groups.flatMap(\.self)
    }

    /// Returns stories that widen the moment which this one hits only by luck.
    func widenings(_ profile: Profile) -> [Candidate] {
        if isWidened || story.isSeries || story.rounds > 1 { return [] }
        // The order of a race does not depend on its times.
        if story.stepCount == 1, story.faults.first?.race != nil { return derive([story.inRounds], by: .rounds) }
        let slowed = derive(StoryDraw(profile, seed: "").slowed(story), by: .slowDisk)
        if story.crashesUnderLoad, !slowed.isEmpty { return slowed }
        let groups: [[Candidate]] = [
            slowed,
            // No step decides the moment at which a node recovers from a burst, so another try helps most.
            derive(story.volume > 0 && story.allowsRounds ? [story.inRounds] : [], by: .rounds),
            derive([story.inTurn(tempo: profile.tempo)], by: .inTurn),
            derive([story.retimed { 2 * $0 }], by: .slower),
            derive([story.pausingAfterFirstFault(for: 3 * profile.tempo)], by: .patient),
        ]
        return groups.flatMap(\.self).map { Candidate($0.story, by: $0.strategies, isWidened: true) }
    }

    /// Returns the stories that are a little smaller than this one.
    func reductions(_ profile: Profile) -> [Candidate] {
        derive(story.withFewer(\.faults), by: .fewerFaults)
            + derive(story.withFewer(\.requests) + story.withShorterTransactions, by: .fewerRequests)
            + derive(story.withSmallerBursts, by: .smallerBursts)
            + derive(story.withSimplerFaults(profile), by: .simplerFaults)
    }

    func derive(_ stories: [Story], by strategy: Strategy) -> [Candidate] {
        // Without its slow disk or link, a crash under load still hits now and then, and such luck wastes many lives.
        stories.filter { $0.isWorthTrying && !($0.crashesUnderLoad && $0.lacksSlowness(of: story)) }.map {
            $0.changed { $0.oldCommand = story.oldCommand }
        }.map {
            Candidate($0, by: strategies.union([strategy]), isWidened: isWidened)
        }
    }
}
