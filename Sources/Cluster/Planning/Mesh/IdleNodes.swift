import Basics
import Supervision

/// Decides which ready nodes a mesh of several roles does not wait for, such as a dashboard that nobody has called.
///
/// A node is excused when it stays apart from the others, and no new link has appeared for a while.
struct IdleNodes {
    private static let timeout: Duration = .seconds(2)
    /// A program that has lost its link to a fault backs off before it dials again.
    private static let timeoutAfterFaults: Duration = .seconds(10)

    /// When to call ``advance(_:to:isComplete:hasFaults:required:)`` although nothing has changed.
    private(set) var deadline: Instant?
    /// The nodes that have stayed apart while all nodes were ready. A later restart does not wait for them again.
    private var lasting: Set<NodeName> = []
    /// The nodes that are excused until another one gets ready, or a fault begins.
    private var excused: Set<NodeName> = []
    private var readyCount = 0
    /// The most links since then. Links that come and go must not put the deadline off for ever.
    private var mostLinks = 0
    private var hasHadFaults = false
    private var hasHadCrash = false

    /// Expects back the links that exist now.
    mutating func faultsBegin(in formation: inout ClusterFormation) {
        excused.formIntersection(formation.outsiders)
        formation.excuse(excused)
    }

    /// A worker without a health check counts as ready even in a crash loop. So it has to link, or else stay up for longer.
    mutating func crashed(_ name: NodeName) {
        lasting.remove(name)
        excused.remove(name)
        (deadline, hasHadCrash) = (nil, true)
    }

    mutating func forget(_ name: NodeName) { lasting.remove(name) }

    /// - Parameters:
    ///   - isComplete: whether all members are ready.
    ///   - required: the nodes that are never excused.
    mutating func advance(
        _ formation: inout ClusterFormation,
        to now: Instant,
        isComplete: Bool,
        hasFaults: Bool,
        required: Set<NodeName> = []
    ) {
        if exchange(&readyCount, with: formation.readyCount) != formation.readyCount {
            (deadline, mostLinks, hasHadFaults) = (nil, 0, false)
            if !hasFaults { excused = lasting }
        }
        excused.subtract(required)
        formation.excuse(excused)
        guard !hasFaults, formation.links < formation.linksExpected else {
            hasHadFaults = hasFaults
            if isComplete { hasHadCrash = false }
            deadline = nil
            return
        }
        if deadline == nil || formation.links > mostLinks {
            deadline = now + (hasHadFaults || hasHadCrash ? Self.timeoutAfterFaults : Self.timeout)
        }
        mostLinks = max(mostLinks, formation.links)
        guard let end = deadline, end <= now else { return }
        excused.formUnion(formation.outsiders.subtracting(required))
        if isComplete, !hasHadFaults { lasting.formUnion(excused) }
        formation.excuse(excused)
        (deadline, hasHadFaults, hasHadCrash) = (nil, false, false)
    }
}
