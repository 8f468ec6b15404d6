import ControlAPI
import HuntStories

/// One way to crash a program at a point.
package struct PointTrial: Equatable, Sendable {
    /// The side of a call at which the fault begins, or the end of a message that it hits.
    package enum Side: String, Sendable { case before, after, sender, receiver }

    package enum Manner: String, Sendable {
        case plain
        /// A slow disk or link widens the moment.
        case slow
        /// All nodes get the time to reach the same call and die there, so that none can repair another.
        case together
        /// Before a sync, the disk has written some of the changed sectors and not the others.
        case scattered
    }

    private typealias Way = (kind: Fault.Kind, side: Side, manner: Manner, rank: Int)

    private static let waysAtCall: [Way] = [
        (.kill, .after, .plain, 0), (.kill, .before, .plain, 1), (.kill, .after, .slow, 1),
        (.kill, .after, .together, 2), (.kill, .before, .slow, 3), (.kill, .before, .together, 4),
        (.power, .after, .plain, 4), (.power, .before, .plain, 5), (.power, .after, .together, 5),
        (.diskError, .before, .plain, 5), (.power, .before, .scattered, 1),
    ]
    /// The choices of sectors, for one life after the other. The first two are complements, so a point needs both.
    private static let sectorPatterns = ["01", "10", "0011", "1100", "0111", "1000", "1110", "0001"]
    private static let waysAtMessage: [Way] = [
        (.kill, .sender, .plain, 0), (.kill, .receiver, .plain, 0), (.cut, .sender, .plain, 0),
        (.kill, .sender, .slow, 3), (.kill, .receiver, .slow, 3), (.cut, .sender, .slow, 3),
        (.power, .sender, .plain, 4), (.power, .receiver, .plain, 5),
    ]

    package let point: CrashPoint
    package let kind: Fault.Kind
    package let side: Side
    package let manner: Manner
    /// Lower ranks come first.
    package let rank: Int
    /// Whether this is the mildest crash at a call. If the program survives it, breaches before and after it are two findings.
    let separatesBugs: Bool

    /// The name in the ledger, among the trials of the point.
    var key: String { "\(kind.name) \(side.rawValue) \(manner.rawValue)" }

    /// How many lives the program has to survive before the trial is finished.
    package var neededLives: Int { manner == .scattered ? 2 : 1 }

    /// Returns the sectors that stay in the next life; nil unless the manner is ``Manner/scattered``.
    package func sectorPattern(afterSurviving lives: Int) -> SectorPattern? {
        manner == .scattered ? SectorPattern(Self.sectorPatterns[lives % Self.sectorPatterns.count]) : nil
    }

    /// Returns the trials that the user and the machine allow at these points.
    package static func all(at points: [CrashPoint], _ profile: Profile) -> [PointTrial] {
        let (atCall, atMessage) = ways(in: profile)
        return points.flatMap { point in
            (point.deed.call == nil ? atMessage : atCall).filter { suits($0, point, profile) }.map {
                way in
                // Few lives with a snapshot fit into a hunt, so the worst case comes first.
                let isUrgent = way.manner == .together && point.operation == .snapshot
                let rank = point.rank + way.rank - (isUrgent ? 3 : 0)
                return PointTrial(
                    point: point,
                    kind: way.kind,
                    side: way.side,
                    manner: way.manner,
                    rank: rank,
                    separatesBugs: point.deed.call != nil && way.manner == .plain && way.kind == profile.kindOfCrash
                )
            }
        }
    }

    private static func suits(_ way: Way, _ point: CrashPoint, _ profile: Profile) -> Bool {
        if way.manner == .together { return point.isFirst }
        if way.manner == .scattered, point.deed.call?.operation != .sync { return false }
        guard way.kind.kills, profile.maxDown == 1, point.operation.stopsNode(in: profile) else { return true }
        // A second node must not die while the first is down or still recovers.
        return point.node == point.operation.subject && way.side != .receiver
    }

    package static func isAnyPossible(in profile: Profile) -> Bool {
        let (atCall, atMessage) = ways(in: profile)
        return profile.strategies.contains(.points) && !(atCall + atMessage).isEmpty
    }

    private static func ways(in profile: Profile) -> (atCall: [Way], atMessage: [Way]) {
        let kinds = profile.kinds
        let canTakeAll = profile.nodes > 1 && profile.maxDown >= profile.nodes
        let atCall = waysAtCall.filter {
            profile.canTrapFileCalls && kinds.contains($0.kind) && ($0.side != .after || profile.stopsAfterCalls)
                && ($0.manner != .together || canTakeAll)
        }
        let atMessage = waysAtMessage.filter {
            profile.canTrigger && kinds.contains($0.kind) && ($0.manner != .slow || kinds.contains(.delay))
        }
        return (atCall, atMessage)
    }
}
