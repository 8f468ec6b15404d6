import HuntModel
import HuntStories

/// Decides when a search plays a story of recovery in place of a usual one, and which.
///
/// Most bugs need no recovery, so these stories begin after the first single faults. Bursts are dear and begin later still,
/// but then get about as much time as all other stories together.
struct RecoverySchedule: Sendable {
    /// Several nodes are killed together after so many usual stories.
    private static let rebootCycle = 6
    /// Bursts begin after this time, or after a quarter of a short search.
    private static let timeWithoutBursts: Duration = .seconds(15)
    /// A burst takes at most this time, or a quarter of what is left.
    private static let maxBurstTime: Duration = .seconds(40)
    /// A life with a burst may take so long, so none begins closer to the end of a search.
    private static let minTimeForBurst: Duration = .seconds(10)
    /// A story of crashes in rounds takes at most this share of the time that is left.
    private static let maxShareOfRounds = 0.125
    /// With power cuts, a story tears a write after so many usual ones: an append, and a change in place, in turns.
    private static let tearCycle = 5
    private static let storiesBeforeTears = 4

    /// A search has time for few bursts, so they take turns too, instead of leaving it to chance which ones are played.
    private enum LargeTurn { case deposedLeader, crashRounds, any }
    private static let largeTurns: [LargeTurn] = [.deposedLeader, .any, .deposedLeader, .crashRounds]
    /// Once a burst has caused a snapshot, so many stories get a larger share of the time.
    private static let firstAtSnapshot = (stories: 3 * largeTurns.count, share: 3)

    private let seed: UInt64
    /// The length of the search. With two versions, two short searches come before the long one.
    private var searchTime = Duration.zero
    private var drawn = 0
    private var usualStories = 0
    private var isRebootDue = false
    private var nextTear = Self.storiesBeforeTears
    private var tearsInPlace = false
    private var turn = 0
    private var storiesAtSnapshot = 0
    /// The time that the other stories have taken beyond that of the bursts.
    private var credit = Duration.zero

    init(seed: UInt64) {
        self.seed = seed
    }

    /// Notes a usual story.
    mutating func count(_ story: Story, _ profile: Profile, within time: Duration) {
        usualStories += 1
        if hasBegun(within: time), usualStories.isMultiple(of: Self.rebootCycle) { isRebootDue = true }
        if allowsBursts(within: time) { credit += profile.duration(of: story) }
    }

    /// Returns whether the first single faults have had their turn.
    func hasBegun(within time: Duration) -> Bool {
        usualStories >= StoryGenerator.singleFaultLives || allowsBursts(within: time)
    }

    /// Returns the size of the next burst to try without faults; nil if there is none.
    static func nextProbe(for profile: Profile, within time: Duration) -> Int? {
        guard profile.strategies.contains(.volume) else { return nil }
        return profile.volume.nextProbe(within: min(maxBurstTime, time / 4), requestTime: profile.requestTime)
    }

    /// Returns the next story if it is one of recovery.
    ///
    /// - Parameters:
    ///   - time: how long the search goes on.
    ///   - rollout: a story that upgrades the nodes, to which the burst or the reboot is added.
    mutating func next(for profile: Profile, within time: Duration, beside running: [Attempt], in rollout: Story? = nil)
        -> Attempt?
    {
        searchTime = max(searchTime, time)
        var draw = StoryDraw(profile, seed: "\(seed) recovery \(drawn)")
        if rollout == nil, usualStories >= nextTear, let story = draw.tornWrite(isInPlace: tearsInPlace) {
            tearsInPlace.toggle()
            nextTear = usualStories + Self.tearCycle
            drawn += 1
            return Attempt(story, for: .search, by: draw.used)
        }
        let isProbing = running.contains { $0.watch?.operation == .snapshot }
        let isBurstDue = allowsBursts(within: time) && credit >= .zero
        // Operations are watched under a burst, so its size has to be tested as soon as the plan has begun.
        let hasPlanBegun = profile.kinds.contains(.command) || profile.points.isWatched(.writing)
        let isProbeUrgent = hasPlanBegun && profile.volume.tested < draw.wantedLoad(for: nil)
        if isBurstDue || isProbeUrgent, !isProbing, let count = Self.nextProbe(for: profile, within: time) {
            let story = draw.burst(of: count)
            credit -= profile.duration(of: story)
            return Attempt(story, for: .search, by: [.volume], errand: .watch(.snapshot, from: 0))
        }
        var story: Story?
        // Bursts with faults wait until the running test of a larger burst size has ended, unless we already know how
        // many writes trigger a snapshot.
        if isBurstDue, !isProbing || !profile.points.thresholds.isEmpty {
            story = large(&draw, within: time, in: rollout)
        }
        if story == nil, exchange(&isRebootDue, with: false) { story = reboot(&draw, in: rollout) }
        guard let story else { return nil }
        drawn += 1
        if story.volume > 0 {
            if profile.points.hasSnapshotOfBurst { storiesAtSnapshot += 1 }
            let isAmongFirst = (1...Self.firstAtSnapshot.stories).contains(storiesAtSnapshot)
            credit -= profile.duration(of: story) / (isAmongFirst ? Self.firstAtSnapshot.share : 1)
        } else if allowsBursts(within: time) {
            credit += profile.duration(of: story)
        }
        return Attempt(story, for: .search, by: draw.used)
    }

    private func allowsBursts(within time: Duration) -> Bool {
        time >= Self.minTimeForBurst && searchTime - time >= min(Self.timeWithoutBursts, searchTime / 4)
    }

    private func reboot(_ draw: inout StoryDraw, in rollout: Story?) -> Story? {
        guard draw.canReboot, draw.use(.reboots) else { return nil }
        guard var story = rollout else { return draw.reboot() }
        draw.addReboot(to: &story, at: draw.number(in: 0...story.end))
        return story
    }

    private mutating func large(_ draw: inout StoryDraw, within time: Duration, in rollout: Story?) -> Story? {
        let profile = draw.profile
        guard let count = draw.burstSize(),
            profile.volume.duration(ofBurst: count) < time / 2, draw.use(.volume)
        else { return nil }
        if let rollout {
            let burst = draw.burst(of: count).requests
            return rollout.retimed { $0 + 1 }.changed { $0.requests += burst }
        }
        defer { turn += 1 }
        let story: Story? =
            switch Self.largeTurns[turn % Self.largeTurns.count] {
            case .deposedLeader where draw.canDeposeLeader && !profile.points.thresholds.isEmpty:
                draw.deposedLeader(duringBurstOf: count)
            case .deposedLeader, .crashRounds: draw.crashRounds(within: time * Self.maxShareOfRounds)
            case .any: nil
            }
        return story ?? (profile.kinds.isEmpty ? nil : draw.story(aroundBurstOf: count))
    }
}
