import Basics
import ControlAPI
import HuntStories

/// Stores the recordings of each operation, the crash points derived from those recordings, and the results of the
/// trials at each point.
package struct PointLedger: Sendable {
    package struct Count: Equatable, Sendable {
        /// The lives that have kept the promise after a fault at the point.
        package var survived = 0
        /// The lives in which the point did not come, or that had no verdict.
        package var missed = 0
    }

    /// Names that differ from life to life show only in a comparison.
    package static let minRecordings = 2
    /// The number of writes in ``RareOperation/writing``.
    package static let maxSingleWrites = 30
    package static let maxRecordings = 6
    private static let maxMisses = 3

    /// These are by the keys of operations, points and trials.
    var recordings: [String: [Recording]] = [:]
    var counts: [String: [String: Count]] = [:]
    /// The trials that have broken the promise, by the keys of their points.
    var broken: [String: Set<String>] = [:]
    /// The points with a breach that hunt.yaml does not set aside.
    private(set) var failing: Set<String> = []
    /// The points whose breaches an earlier hunt has set aside.
    var setAsideEarlier: Set<String> = []
    private var points: [RareOperation: [CrashPoint]] = [:]
    /// The lives that this hunt has added.
    package private(set) var lives = 0
    /// Whether an earlier hunt has begun the ledger.
    package internal(set) var isResumed = false

    package init() {}

    // MARK: Watching

    package mutating func add(_ recording: Recording, of operation: RareOperation, _ profile: Profile) {
        lives += 1
        recordings[operation.key] = (recordings[operation.key, default: []] + [recording]).suffix(Self.maxRecordings)
        listPoints(of: [operation] + (operation.isQuiet ? Array(points.keys) : []), profile)
    }

    mutating func listPoints(of operations: [RareOperation], _ profile: Profile) {
        for operation in operations.distinct {
            let quiet = [RareOperation.writing, .snapshot].prefix { $0 != operation }.map(recordings(of:))
            points[operation] =
                isWatched(operation)
                ? CrashPoint.list(of: operation, in: recordings(of: operation), quiet: quiet, profile) : []
        }
    }

    /// Returns whether clients have to pause for an operation, because it has never succeeded while they wrote. For
    /// example, a database may refuse a checkpoint during transactions.
    package func needsQuiet(_ operation: RareOperation) -> Bool {
        guard operation.isNamed, let all = recordings[operation.key], !all.isEmpty else { return false }
        return !all.contains { $0.hasSucceeded && !$0.wasQuiet }
    }

    /// Returns the recordings that were made with the same load as the operation's next life.
    package func recordings(of operation: RareOperation) -> [Recording] {
        let isQuiet = needsQuiet(operation)
        return recordings[operation.key, default: []].filter { $0.wasQuiet == isQuiet }
    }

    package func points(of operation: RareOperation) -> [CrashPoint] { points[operation] ?? [] }

    /// Each recording of a snapshot has another size, so it is compared with the smaller ones and with ordinary writes.
    package func isWatched(_ operation: RareOperation) -> Bool {
        recordings(of: operation).count >= (operation == .snapshot ? 1 : Self.minRecordings)
    }

    /// Whether the nodes do something to their files that only a burst causes.
    package var hasSnapshotOfBurst: Bool { thresholds.contains { $0 > 1 } }

    /// The numbers of writes after which the nodes have done something new to their files, and 1 if even a few writes make
    /// them replace files.
    package var thresholds: [Int] {
        let first = (points(of: .writing) + points(of: .snapshot)).filter { $0.isFirst && $0.deed.call != nil }
        let renames = first.filter { $0.deed.call?.operation == .rename }.map(\.writes)
        return first.filter { $0.operation == .snapshot && $0.writes > Self.maxSingleWrites }.map(\.writes).distinct
            + (renames.contains(where: (1...Self.maxSingleWrites).contains) ? [1] : [])
    }

    // MARK: Trying

    /// Counts a life that has broken no promise.
    package mutating func count(_ trial: PointTrial, _ history: History, hasVerdict: Bool) {
        lives += 1
        var count = count(of: trial)
        let fault = history.faults.first { $0.active.fault.trigger != nil && ($0.hadEffect || !$0.kind.kills) }
        if hasVerdict, history.omittedFaults.isEmpty, let fault, isAtPoint(fault.active, trial.point) {
            count.survived += 1
            // This crash may lie between a known bug and another one that was taken for it.
            if count.survived == 1, trial.separatesBugs { reopenEarlierBreaches(in: trial.point.operation) }
        } else {
            count.missed += 1
        }
        counts[trial.point.key, default: [:]][trial.key] = count
    }

    /// Forgets the breaches that earlier hunts have set aside in an operation, or in all.
    package mutating func reopenEarlierBreaches(in operation: RareOperation? = nil) {
        let keys = operation.map { points(of: $0).map(\.key) } ?? Array(setAsideEarlier)
        for key in keys where setAsideEarlier.remove(key) != nil {
            for way in broken.removeValue(forKey: key) ?? [] { counts[key]?[way] = nil }
        }
    }

    /// A wide pattern such as `*.tmp` may have caught a file of another kind, such as `index.tmp`.
    private func isAtPoint(_ fault: ActiveFault, _ point: CrashPoint) -> Bool {
        guard let wanted = point.deed.call, let held = fault.call else { return true }
        let call = FileCall(wanted.operation, of: held.name, to: held.newFile)
        return !(points(of: point.operation) + points(of: .writing)).compactMap(\.deed.call).contains {
            $0.isNarrower(than: wanted) && $0.matches(call)
        }
    }

    package mutating func noteBreach(in trial: PointTrial, isKnown: Bool = false) {
        if !isKnown { failing.insert(trial.point.key) }
        lives += 1
        broken[trial.point.key, default: []].insert(trial.key)
    }

    /// Forgets the breaches at a trial's point, so that the plan tries it again.
    package mutating func reopen(_ trial: PointTrial) {
        broken[trial.point.key] = nil
        counts[trial.point.key]?[trial.key] = nil
    }

    /// The counts for the next hunt. It has to repeat the trial of a new finding, or it would pass by skipping the bug.
    var lastingCounts: [String: [String: Count]] {
        var lasting = counts
        for point in failing {
            lasting[point] = counts[point]?.filter { way, count in
                count.survived > 0 && broken[point]?.contains(way) != true
            }
        }
        return lasting
    }

    package func count(of trial: PointTrial) -> Count { counts[trial.point.key]?[trial.key] ?? Count() }
    package func isBroken(_ point: CrashPoint) -> Bool { broken[point.key] != nil }

    package func isTried(_ point: CrashPoint) -> Bool {
        isBroken(point) || counts[point.key]?.values.contains { $0.survived > 0 } == true
    }

    /// Returns whether the hunt has given up waiting for a point.
    package func isUnreached(_ point: CrashPoint) -> Bool {
        !isTried(point) && counts[point.key]?.values.reduce(0) { $0 + $1.missed } ?? 0 >= Self.maxMisses
    }

    /// A point that has broken the promise needs no further trials, except those that tell two bugs apart.
    package func isOpen(_ trial: PointTrial) -> Bool {
        if let ways = broken[trial.point.key], !trial.separatesBugs || ways.contains(trial.key) { return false }
        let count = count(of: trial)
        return count.survived < trial.neededLives && count.missed < Self.maxMisses && !isUnreached(trial.point)
    }

    /// Returns whether two crashes seem to hit the same gap in a program's work: an operation makes both calls, and the
    /// program has survived no plain crash between them.
    package func areInOneGap(_ one: Fault.Trigger, _ other: Fault.Trigger, _ profile: Profile) -> Bool {
        points.values.flatMap { Dictionary(grouping: $0, by: \.node).values }.contains { steps in
            let moments = steps.flatMap { [(point: $0, side: PointTrial.Side.before), (point: $0, side: .after)] }
            let ends = [one, other].compactMap { trigger in
                moments.firstIndex {
                    $0.point.deed.call?.isLike(trigger.fileCall) == true && ($0.side == .after) == trigger.isAfterCall
                }
            }.sorted()
            guard ends.count == 2 else { return false }
            return !moments[ends[0]..<ends[1]].dropFirst().contains { point, side in
                PointTrial.all(at: [point], profile).contains {
                    $0.separatesBugs && $0.side == side && count(of: $0).survived > 0
                }
            }
        }
    }
}
