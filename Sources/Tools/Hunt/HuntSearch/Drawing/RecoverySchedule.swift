import ControlAPI
import HuntModel
import HuntStories

/// Decides when a search plays a story of recovery in place of a usual one, and which.
///
/// Most bugs need no recovery, so these stories begin after the first single faults. Bursts are dear and begin later still,
/// but then get about as much time as all other stories together.
struct RecoverySchedule: Sendable {
    /// One story in so many is a small one of recovery, and one in so many of the others counts the calls on files.
    private static let cycle = 4
    /// Bursts begin after this time, or after a quarter of a short search.
    private static let timeWithoutBursts: Duration = .seconds(15)
    /// A burst takes at most this time, or a quarter of what is left.
    private static let maxBurstTime: Duration = .seconds(40)
    /// A life with a burst may take so long, so none begins closer to the end of a search.
    private static let minTimeForBurst: Duration = .seconds(10)
    /// A story of crashes in rounds takes at most this share of the time that is left.
    private static let maxShareOfRounds = 0.125
    /// A story with more faults is too hard to shrink after it has got another.
    private static let maxFaultsOfCause = 4
    /// With power cuts, a story tears an append after so many usual ones.
    private static let tearCycle = 10

    /// The small stories take turns. Without known calls on files, the turn of a call goes to a usual story.
    private enum SmallTurn: CaseIterable { case reboot, call, callOrElseReboot }
    /// A search has time for few bursts, so they take turns too, instead of leaving it to chance which ones are played.
    private enum LargeTurn { case deposedLeader, call, crashRounds, any }
    private static let largeTurns: [LargeTurn] = [.deposedLeader, .call, .any, .deposedLeader, .call, .crashRounds]
    /// Once a burst has caused a snapshot, so many stories get a larger share of the time.
    private static let firstAtSnapshot = (stories: 3 * largeTurns.count, share: 3)

    private let seed: UInt64
    /// The length of the search. With two versions, two short searches come before the long one.
    private var searchTime = Duration.zero
    private var drawn = 0
    private var usualStories = 0
    private var isSmallOneDue = false
    private var nextTear = Self.cycle
    private var turns = (small: 0, large: 0)
    private var storiesAtSnapshot = 0
    /// The time that the other stories have taken beyond that of the bursts.
    private var credit = Duration.zero
    private var probes = 0
    private var triesOfCalls: [FileCall: Int] = [:]

    init(seed: UInt64) {
        self.seed = seed
    }

    /// Notes a usual story.
    mutating func count(_ story: Story, _ profile: Profile, within time: Duration) {
        usualStories += 1
        let hasBegun = usualStories >= StoryGenerator.singleFaultLives || allowsBursts(within: time)
        if hasBegun, usualStories.isMultiple(of: Self.cycle - 1) { isSmallOneDue = true }
        if allowsBursts(within: time) { credit += profile.duration(of: story) }
    }

    /// Returns whether the life of the latest usual story is to count the calls on files.
    func wantsFileCallsOfUsualStory(_ profile: Profile) -> Bool {
        usualStories % Self.cycle == 1 && wantsFileCalls(profile)
    }

    /// Returns the next story if it is one of recovery.
    ///
    /// - Parameters:
    ///   - time: how long the search goes on.
    ///   - rollout: a story that upgrades the nodes, to which the burst or the reboot is added.
    mutating func next(for profile: Profile, within time: Duration, in rollout: Story? = nil) -> Attempt? {
        searchTime = max(searchTime, time)
        var draw = StoryDraw(profile, seed: "\(seed) recovery \(drawn)")
        if rollout == nil, usualStories >= nextTear, let story = draw.tornAppend() {
            nextTear = usualStories + Self.tearCycle
            drawn += 1
            return Attempt(story, for: .search, by: draw.used)
        }
        var story: Story?
        if allowsBursts(within: time), credit >= .zero { story = large(&draw, within: time, in: rollout) }
        if story == nil, exchange(&isSmallOneDue, with: false) { story = small(&draw, in: rollout) }
        guard let story else { return nil }
        drawn += 1
        if story.volume > 0 {
            if profile.files.hasSnapshotOfBurst { storiesAtSnapshot += 1 }
            let isAmongFirst = (1...Self.firstAtSnapshot.stories).contains(storiesAtSnapshot)
            credit -= profile.duration(of: story) / (isAmongFirst ? Self.firstAtSnapshot.share : 1)
        } else if allowsBursts(within: time) {
            credit += profile.duration(of: story)
        }
        var attempt = Attempt(story, for: .search, by: draw.used)
        // Do not count the calls of a story with rounds: the search would replay only one round to cause them again.
        attempt.countsFileCalls =
            story.rounds == 1 && profile.canTrapFileCalls
            && (story.volume > 0 || wantsFileCalls(profile))
        return attempt
    }

    private func allowsBursts(within time: Duration) -> Bool {
        time >= Self.minTimeForBurst && searchTime - time >= min(Self.timeWithoutBursts, searchTime / 4)
    }

    private func wantsFileCalls(_ profile: Profile) -> Bool {
        profile.strategies.contains(.fileCalls) && profile.canTrapFileCalls
            && profile.kinds.contains(where: \.beginsAtFileCalls)
    }

    private mutating func small(_ draw: inout StoryDraw, in rollout: Story?) -> Story? {
        let turn = SmallTurn.allCases[turns.small % SmallTurn.allCases.count]
        turns.small += 1
        if turn != .reboot || !draw.canReboot, let story = interruption(&draw, withBurst: false) {
            return story
        }
        guard turn != .call, draw.canReboot, draw.use(.reboots) else { return nil }
        guard var story = rollout else { return draw.reboot() }
        draw.addReboot(to: &story, at: draw.number(in: 0...story.end))
        return story
    }

    private mutating func large(_ draw: inout StoryDraw, within time: Duration, in rollout: Story?) -> Story? {
        let profile = draw.profile
        guard profile.strategies.contains(.volume) else { return nil }
        if profile.volume.probes >= probes,
            let count = profile.volume.nextProbe(
                within: min(Self.maxBurstTime, time / 4),
                requestTime: profile.requestTime
            ),
            draw.use(.volume)
        {
            probes += 1
            return draw.burst(of: count)
        }
        // Add no faults while a larger burst is still being tried, unless we have already seen a snapshot.
        guard profile.volume.probes >= probes || !profile.files.thresholds.isEmpty, let count = draw.burstSize(),
            profile.volume.duration(ofBurst: count) < time / 2, draw.use(.volume)
        else { return nil }
        if let rollout {
            let burst = draw.burst(of: count).requests
            return rollout.retimed { $0 + 1 }.changed { $0.requests += burst }
        }
        defer { turns.large += 1 }
        var turn = Self.largeTurns[turns.large % Self.largeTurns.count]
        // Each call of a snapshot gets a crash before any burst with random faults is played.
        let hasUntriedCall = profile.files.entries.contains { $0.needsOnlyBurst && triesOfCalls[$0.call] == nil }
        if hasUntriedCall, wantsFileCalls(profile), turn != .deposedLeader || !draw.canDeposeLeader { turn = .call }
        let story: Story? =
            switch turn {
            case .call: interruption(&draw, withBurst: true)
            case .deposedLeader where draw.canDeposeLeader && !profile.files.thresholds.isEmpty:
                draw.deposedLeader(duringBurstOf: count)
            case .deposedLeader, .crashRounds: draw.crashRounds(within: time * Self.maxShareOfRounds)
            case .any: nil
            }
        return story ?? (profile.kinds.isEmpty ? nil : draw.story(aroundBurstOf: count))
    }

    /// Returns a story with a fault at the call that has had the fewest, the rarest first, unless it takes more faults
    /// to cause. Calls that are hard to cause again get fewer.
    private mutating func interruption(_ draw: inout StoryDraw, withBurst: Bool) -> Story? {
        let profile = draw.profile
        let entries = profile.files.entries.filter {
            ($0.cause.volume > 0) == withBurst && $0.cause.faults.count <= Self.maxFaultsOfCause
        }
        func burden(_ entry: FileCensus.Entry) -> (Double, Int) {
            (Double(triesOfCalls[entry.call] ?? 0) / profile.aims.chance(of: entry.call), entry.cause.faults.count)
        }
        guard !draw.kindsAtFileCalls.isEmpty, let entry = entries.min(by: { burden($0) < burden($1) }),
            draw.use(.fileCalls)
        else { return nil }
        defer { triesOfCalls[entry.call, default: 0] += 1 }
        return triesOfCalls[entry.call] == nil ? draw.worstCase(at: entry) : draw.anyFault(at: entry)
    }
}
