import HuntModel
import HuntStories

/// Chooses the ``Strategy`` for each story of a search: single faults first, because most bugs need no more.
///
/// The stories are a pure function of the seed and of the profiles that the generator is given.
package struct StoryGenerator: Sendable {
    static let singleFaultLives = 16
    /// How long the leader stays away at most, in one story after the other.
    private static let absences: [Milliseconds] = [2_000, 6_000, 20_000, 45_000]
    /// A program that starts slowly gets a series in every life except one in so many.
    private static let seriesCycle = 4
    /// With the tempo just below that, series begin after so many lives: a server whose first election happened to be
    /// quick is still expensive to start.
    private static let livesBeforeSeries = 32
    /// Where a program elects its leader, one life in so many is a series of elections.
    private static let electionCycle = 5
    /// Many isolation anomalies occur without any fault. So a search with transactions injects no fault in its `first`
    /// stories, and then in one story of each `cycle`. Such a story sends transactions for up to about `time`.
    private static let faultless = (first: 3, cycle: 10, time: Duration.seconds(3))

    /// Reads collide with writes after the `first` usual stories, and then once in each `interval`, if the search has
    /// `minTime` left.
    private static let collisions = (first: 4, interval: Duration.seconds(20), minTime: Duration.seconds(3))

    private let seed: UInt64
    /// The time that the search had left when reads last collided with writes.
    private var collidedAt: Duration?
    /// The number of usual stories so far, and of those of recovery or of the plan.
    private var drawn = 0
    private var drawnForRecovery = 0
    private var drawnWithTransactions = 0
    /// The lengths of all stories so far.
    private var played: Milliseconds = 0
    /// The absences that are still to be tried.
    private var absences = Self.absences[...]
    private var hasDrawnAbsence = false
    private var rollouts: [ProgramVersion?: Int] = [:]
    private var recovery: RecoverySchedule
    private var plan = PointPlan()

    package init(seed: UInt64) {
        self.seed = seed
        recovery = RecoverySchedule(seed: seed)
    }

    /// Returns the next story of a hunt with two versions. A version alone gets the usual stories, and also rollouts
    /// that merely restart the nodes.
    ///
    /// - Parameter version: the one to try alone; nil to mix them.
    package mutating func next(
        for profile: Profile,
        alone version: ProgramVersion?,
        within time: Duration,
        beside running: [Attempt] = []
    ) -> Attempt {
        if version == nil, let attempt = nextOfPlan(for: profile, within: time, beside: running) { return attempt }
        rollouts[version, default: 0] += 1
        let count = rollouts[version, default: 0]
        var draw = StoryDraw(profile, seed: "\(seed) rollout \(count)")
        let rollout = draw.rollout(maxFaults: count <= Self.singleFaultLives ? 1 : 2)
        guard let version else {
            if count > Self.singleFaultLives,
                let attempt = recovery.next(for: profile, within: time, beside: running, in: rollout)
            {
                plan.earn(profile.duration(of: attempt.story))
                return attempt
            }
            return usualAttempt(at: rollout, by: [], profile, within: time)
        }
        let isUsual = count.isMultiple(of: 2) && !draw.profile.kinds.isEmpty
        // Skip crash points while one version is tested alone. They run in the upgrade phase, which is the longest.
        var unplanned = profile
        unplanned.strategies.remove(.points)
        let attempt = isUsual ? next(for: unplanned, within: time, beside: running) : Attempt(rollout, for: .search)
        return Attempt(
            attempt.story.alone(version, profile),
            for: .search,
            by: attempt.strategies,
            errand: attempt.errand
        )
    }

    /// - Parameter time: how long the search goes on.
    package mutating func next(for profile: Profile, within time: Duration, beside running: [Attempt] = []) -> Attempt {
        if let story = nextWithoutFaults(for: profile) { return Attempt(story, for: .search) }
        if let story = nextCollisions(for: profile, within: time) {
            return Attempt(story, for: .search, by: [.collisions])
        }
        if let story = nextAbsence(for: profile, within: time) {
            hasDrawnAbsence = true
            return Attempt(story, for: .search, by: [.absences])
        }
        var draw = StoryDraw(profile, seed: "\(seed) \(drawn + 1)")
        let mayBeLong = time >= StoryDraw.maxSeriesTime
        // Elections keep their share of all lives, because a race often needs several series to succeed.
        let isTurnOfElections = (drawn + drawnForRecovery + 1).isMultiple(of: Self.electionCycle)
        let hasElections = isTurnOfElections && mayBeLong && draw.canRaceElections && draw.use(.elections)
        if !hasElections,
            let attempt = nextOfPlan(for: profile, within: time, beside: running)
                ?? recovery.next(for: profile, within: time, beside: running)
        {
            drawnForRecovery += 1
            if attempt.errand == nil { plan.earn(profile.duration(of: attempt.story)) }
            return attempt
        }
        drawn += 1
        let story = hasElections ? draw.seriesOfElections() : story(from: &draw, mayBeLong: mayBeLong)
        played += story.end
        // What an absence has added to the profile shapes all later stories.
        let strategies = draw.used.union(hasDrawnAbsence && profile.hasLeaderChanged ? [.absences] : [])
        return usualAttempt(at: story, by: strategies, profile, within: time)
    }

    private mutating func nextWithoutFaults(for profile: Profile) -> Story? {
        guard profile.sendsTransactions else { return nil }
        drawnWithTransactions += 1
        let (first, cycle, time) = Self.faultless
        guard profile.isFaultless || drawnWithTransactions <= first || drawnWithTransactions.isMultiple(of: cycle)
        else { return nil }
        let draw = StoryDraw(profile, seed: "\(seed) transactions \(drawnWithTransactions)")
        return draw.burst(of: profile.volume.transactions(in: time))
    }

    /// Transactions need no such story, because they read and write at the same time anyway.
    private mutating func nextCollisions(for profile: Profile, within time: Duration) -> Story? {
        let (first, interval, minTime) = Self.collisions
        let isDue = collidedAt.map { $0 - time >= interval } ?? (drawn >= first)
        guard isDue, time >= minTime, profile.asksForReads, !profile.sendsTransactions,
            profile.strategies.contains(.collisions)
        else { return nil }
        collidedAt = time
        var draw = StoryDraw(profile, seed: "\(seed) collisions \(drawn)")
        return draw.collisions()
    }

    private mutating func usualAttempt(
        at story: Story,
        by strategies: Set<Strategy>,
        _ profile: Profile,
        within time: Duration
    ) -> Attempt {
        recovery.count(story, profile, within: time)
        plan.earn(profile.duration(of: story))
        return Attempt(story, for: .search, by: strategies)
    }

    /// Returns the plan's next attempt, if one is due. The plan starts after the first single-fault stories, or earlier
    /// if hunt.yaml has commands or the hunt resumes a saved ledger.
    private mutating func nextOfPlan(for profile: Profile, within time: Duration, beside running: [Attempt]) -> Attempt?
    {
        // A verdict needs two faults that outlast a slow election, and a short hunt has few lives for such a program.
        if profile.electionTime != nil, !profile.hasLeader, profile.oldVersion == nil, drawn < 2 * Self.seriesCycle {
            return nil
        }
        let isEager = drawn > 0 && (profile.kinds.contains(.command) || profile.points.isResumed)
        return isEager || recovery.hasBegun(within: time) ? plan.next(for: profile, within: time, beside: running) : nil
    }

    private func story(from draw: inout StoryDraw, mayBeLong: Bool) -> Story {
        if mayBeLong, draw.profile.life == nil, drawn.isMultiple(of: Self.seriesCycle),
            let story = draw.absence(ofMember: drawn / Self.seriesCycle), draw.use(.absences)
        {
            return story
        }
        let tempo = draw.profile.tempo
        let startsSlowly =
            tempo >= StoryDraw.minSeriesTempo || tempo > Profile.tempos[0] && drawn > Self.livesBeforeSeries
        if mayBeLong, startsSlowly, draw.profile.life == nil, drawn % Self.seriesCycle != 1, draw.use(.series) {
            return draw.series()
        }
        return draw.episode(maxFaults: drawn <= Self.singleFaultLives ? 1 : min(4, 2 + drawn / 100))
    }

    /// Returns a story that keeps the leader away, if one is due.
    ///
    /// A program whose leader never changes has a fixed one, or timeouts that are longer than the faults. A higher limit
    /// each time tells which. A program that starts slowly usually has long timeouts, and gets the first story at once.
    private mutating func nextAbsence(for profile: Profile, within time: Duration) -> Story? {
        absences = absences.drop { $0 <= 4 * profile.tempo }
        guard profile.strategies.contains(.absences), profile.hasLeader, !profile.hasLeaderChanged,
            let limit = absences.first, played + 8 * profile.tempo >= limit, .milliseconds(limit) < time
        else { return nil }
        absences.removeFirst()
        return StoryDraw(profile, seed: "").absence(within: limit)
    }
}
