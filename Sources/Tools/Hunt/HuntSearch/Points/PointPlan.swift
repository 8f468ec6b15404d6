import Basics
import HuntModel
import HuntStories

/// Chooses the next life that watches an operation or tries a point, and shares the time with the random stories.
///
/// The ledger in the profile holds all progress. So a life that is cancelled is simply chosen again.
struct PointPlan: Sendable {
    /// The time that the plan gets for each second of random stories. If the user has named operations, their points are
    /// the purpose of the hunt. Once all are tried, the plan repeats them, because a race needs luck too.
    private static let shares = (named: 2.0, usual: 0.5, repeating: 0.2)
    /// How far each life in which a point did not come moves its trial back.
    private static let rankOfMiss = 2
    /// How far the crash points of ordinary writes move back in the queue if the user has asked to test an operation,
    /// such as a command or a join. The plan tries that operation's crash points earlier, because the random stories
    /// of the search already crash nodes during ordinary writes.
    private static let rankOfOrdinaryWrites = 3

    private var credit = Duration.zero
    private var repeats = 0

    /// Notes that a random story takes this time.
    mutating func earn(_ time: Duration) { credit = min(credit, .zero) + time }

    /// Returns nil if a random story is due, or if the plan has to wait for a running life.
    mutating func next(for profile: Profile, within time: Duration, beside running: [Attempt]) -> Attempt? {
        guard credit >= .zero, PointTrial.isAnyPossible(in: profile) else { return nil }
        let ledger = profile.points
        let draw = StoryDraw(profile, seed: "")
        let operations = RareOperation.all(in: profile).filter { Self.isDue($0, draw, within: time) }
        let trials = PointTrial.all(at: operations.flatMap(ledger.points), profile).filter { trial in
            !running.contains { $0.errand == .trial(trial) }
        }
        let unwatched = operations.filter { operation in
            running.count { $0.watch?.operation == operation } < Self.missingRecordings(of: operation, profile)
        }
        let watches = unwatched.map { (rank: $0.rank, errand: Attempt.Errand.watch($0, from: draw.start(of: $0))) }
        let hasNamed = RareOperation.all(in: profile).contains(where: \.isNamed)
        let open = trials.filter(ledger.isOpen).map { trial in
            let delay = hasNamed && trial.point.operation == .writing ? Self.rankOfOrdinaryWrites : 0
            let rank = trial.rank + delay + Self.rankOfMiss * ledger.count(of: trial).missed
            return (rank: rank, errand: Attempt.Errand.trial(trial))
        }
        var errands = (watches + open).sorted(on: \.rank).map(\.errand)
        var share = operations.contains(where: \.isNamed) ? Self.shares.named : Self.shares.usual
        if errands.isEmpty, case let all = trials.filter({ !ledger.isBroken($0.point) }), !all.isEmpty {
            errands = [.trial(all.sorted(on: \.rank)[repeats % all.count])]
            repeats += 1
            share = Self.shares.repeating
        }
        for errand in errands {
            let story = draw.story(for: errand)
            guard story.volume == 0 || profile.duration(of: story) < time else { continue }
            credit -= profile.duration(of: story) / share
            return Attempt(story, for: .search, by: [.points], errand: errand)
        }
        return nil
    }

    /// Returns whether an operation can run yet. The hunt first needs a baseline recording of ordinary writes, and a
    /// tested burst size.
    private static func isDue(_ operation: RareOperation, _ draw: StoryDraw, within time: Duration) -> Bool {
        let profile = draw.profile
        if operation == .writing { return true }
        guard profile.points.isWatched(.writing) else { return false }
        // A burst that merely does not fit into the last seconds is left to the next hunt.
        let isVolumeKnown = RecoverySchedule.nextProbe(for: profile, within: max(time, .seconds(30))) == nil
        return switch operation.kind {
        case .snapshot: profile.volume.tested > 0
        case .catchUp: isVolumeKnown || profile.points.hasSnapshotOfBurst
        default: isVolumeKnown || profile.volume.tested >= draw.wantedLoad(for: nil)
        }
    }

    private static func missingRecordings(of operation: RareOperation, _ profile: Profile) -> Int {
        let ledger = profile.points
        let recordings = ledger.recordings(of: operation)
        // A point may stay away because its pattern is too narrow, which one more life to compare can mend.
        let isInDoubt = ledger.points(of: operation).contains(where: ledger.isUnreached)
        guard operation == .snapshot else {
            let hasFailed = recordings.contains { !$0.hasSucceeded }
            return PointLedger.minRecordings + (isInDoubt || hasFailed ? 1 : 0) - recordings.count
        }
        guard let size = profile.volume.testedSizes.max(), recordings.count < PointLedger.maxRecordings else {
            return 0
        }
        return (isInDoubt ? 2 : 1) - recordings.count { $0.writes >= size }
    }
}
