import Basics
import ClusterConfig
import ControlAPI
import Supervision

/// Who is in the cluster during a life, and with which version.
///
/// The roster refuses a fault that would leave a role without its majority permanently. It checks each fault as it
/// begins, so the rule covers generated, shrunk and handwritten stories alike.
package struct Roster: Sendable {
    /// How many recent messages per node decide the ranks. Earlier messages may belong to an election.
    private static let messagesPerNode = 4

    /// The number of nodes when the story began, including the jobs. Newcomers get higher numbers.
    package let size: Int
    private let founders: [NodeName]
    /// The roles of the founders and of all newcomers.
    package private(set) var cast: Cast
    private let oldVersion: OldVersion?
    /// The nodes that the daemon has, without the jobs.
    package private(set) var present: [NodeName]
    /// The founders, from the one with the fewest messages before the round to the one with the most.
    package private(set) var byTraffic: [NodeName] = []
    /// The node that has begun to join last. Numbers are never used again.
    package private(set) var newcomer: NodeName?
    /// The node that has begun to join or leave, and has not finished.
    private var changing: (node: NodeName, direction: MemberChange.Direction)?
    /// Whether the joining node still waits for its first process.
    var isNewcomerHeld = false
    private var wiped: Set<NodeName> = []
    private var old: Set<NodeName>
    /// The version that a newcomer gets: the one to which a node was moved last.
    private var current: ProgramVersion
    private var highestNumber: Int { newcomer?.number ?? size }

    package init(_ profile: any FaultProfile, startsOld: Bool = false) {
        size = profile.size
        founders = profile.founders
        cast = profile.cast
        oldVersion = profile.oldVersion
        present = founders
        old = []
        current = startsOld ? .old : .new
        if startsOld { old = Set(present.filter(hasVersions)) }
    }

    /// Orders the founders by their share of the latest messages.
    package mutating func rank(by messages: [NodeMessage]) {
        let latest = messages.suffix(Self.messagesPerNode * founders.count)
        byTraffic = founders.sorted(on: { node in latest.count { [$0.from, $0.to].contains(node.text) } })
    }

    /// The nodes that have to keep the promise.
    package var members: [NodeName] { changing?.direction == .join ? settled : present }
    package var writers: [NodeName] { cast.nodes(in: cast.ofWrites, among: members) }
    /// The nodes that clients read from. A leaving node may no longer hear of writes.
    package var readers: [NodeName] { cast.nodes(in: cast.ofReads, among: settled) }
    private var settled: [NodeName] { present.filter { $0 != changing?.node } }
    /// The call that tells the daemon the nodes' versions; nil in a hunt with one version.
    package var versionCall: APICall? { oldVersion?.call(for: old) }

    package func members(of role: String) -> [NodeName] { cast.nodes(in: [role], among: members) }
    package func announcesLeave(of node: NodeName) -> Bool { cast.announcingLeaves.contains(cast.role(of: node)) }

    private func hasVersions(_ node: NodeName) -> Bool { oldVersion?.applies(to: node, in: cast) == true }

    /// Notes that a fault begins, and returns it with the nodes that it really affects; nil if it must not happen.
    mutating func admit(_ planned: ActiveFault) -> ActiveFault? {
        var fault = planned
        // The newcomer may make its first call before the hunt has heard that it runs.
        if let node = (fault.call ?? fault.message)?.from, node == newcomer { isNewcomerHeld = false }
        let running = isNewcomerHeld ? members : present
        let comeback = fault.kind.nodeEffect?.comeback
        if fault.kind.targets == .nodesOrAll, fault.nodes.isEmpty { fault.nodes = running }
        if fault.kind == .kill { fault.nodes = fault.nodes.distinct }
        if case .version(let version) = comeback {
            // After an election, a title may name a node that already has this version. The fault then picks another
            // node.
            let due = running.filter {
                old.contains($0) != (version == .old) && hasVersions($0)
            }
            guard let node = (fault.nodes + due).first(where: due.contains) else { return nil }
            if fault.nodes != [node] { fault.substitute(node) }
            current = version
            old.formSymmetricDifference([node])
        }
        guard fault.nodes.allSatisfy((fault.kind.isOfNode ? running : present).contains) else { return nil }
        // The parties of a race are chosen among the founders.
        if fault.kind.targets == .race, settled != founders || changing != nil { return nil }
        if comeback == .empty {
            guard allowsWipe(of: fault.nodes[0]) else { return nil }
            wiped.formUnion(fault.nodes)
        }
        switch fault.kind.direction {
        case .join:
            let role = fault.fault.titles.first?.role ?? cast.usualNewcomer
            guard allowsJoin(to: role) else { return nil }
            fault.nodes = [addNewcomer(to: role)]
        case .leave:
            guard allowsLeave(of: fault.nodes[0]) else { return nil }
            changing = (fault.nodes[0], .leave)
        case nil: break
        }
        if oldVersion != nil { fault.oldNodes = present.filter(old.contains) }
        return fault
    }

    /// Notes that the hooks of the joining or leaving node have succeeded.
    mutating func completeChange() {
        if changing?.direction == .leave { present = settled }
        changing = nil
    }

    private mutating func addNewcomer(to role: String?) -> NodeName {
        let node = NodeName(highestNumber + 1)
        cast.ofNode[node] = role.map { NodeRole($0, index: everyone(in: role).count + 1) }
        newcomer = node
        present.append(node)
        changing = (node, .join)
        isNewcomerHeld = true
        if current == .old, hasVersions(node) { old.insert(node) }
        return node
    }

    // MARK: The majority

    /// Returns the nodes that a role has had in this life.
    private func everyone(in role: String?) -> [NodeName] {
        NodeName.upTo(highestNumber).filter { cast.role(of: $0) == role }
    }

    /// A newcomer counts before it has any data, so the others need a majority without it.
    private func allowsJoin(to role: String?) -> Bool {
        let (all, remaining) = (everyone(in: role), everyone(in: role).filter(present.contains))
        let intact = remaining.count { !wiped.contains($0) }
        let counted = cast.announcingLeaves.contains(role) ? remaining.count : all.count
        return changing == nil && highestNumber < size + Story.maxJoins
            && (intact == counted || 2 * intact > counted + 1)
    }

    private func allowsLeave(of node: NodeName) -> Bool {
        let others = everyone(in: cast.role(of: node)).filter { present.contains($0) && $0 != node }
        return changing == nil && others.count >= 2 && hasMajority(others, inRoleOf: node, without: wiped)
    }

    /// A newcomer is spared, because its hooks may have put its settings into its folder. One of two nodes may be wiped,
    /// because such a pair is a primary with its backup, and counts no votes.
    private func allowsWipe(of node: NodeName) -> Bool {
        let all = everyone(in: cast.role(of: node))
        let isIntactPair = all.count == 2 && all.allSatisfy { $0.number <= size && ($0 == node || !wiped.contains($0)) }
        return changing == nil && node.number <= size && cast.canWipe(node)
            && (isIntactPair || hasMajority(all.filter(present.contains), inRoleOf: node, without: wiped.union([node])))
    }

    /// Returns whether most of the nodes of a role that the program may count have their data. A wiped node never counts
    /// again, because nobody knows when it has caught up.
    private func hasMajority(_ members: [NodeName], inRoleOf node: NodeName, without wiped: Set<NodeName>) -> Bool {
        let intact = members.filter { !wiped.contains($0) }
        if announcesLeave(of: node) { return 2 * intact.count > members.count }
        // Without a hook, the program may still count the nodes that have left, with or without the newcomers.
        let all = everyone(in: cast.role(of: node))
        let first = all.count { $0.number <= size }
        return (first == 0 || 2 * intact.count { $0.number <= size } > first) && 2 * intact.count > all.count
    }
}
