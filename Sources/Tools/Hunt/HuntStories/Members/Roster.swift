import ControlAPI

/// Who is in the cluster during a life, and with which version.
///
/// The roster refuses a fault that would leave the cluster without a majority permanently. It checks each fault as it
/// begins, so the rule covers generated, shrunk and handwritten stories alike.
package struct Roster: Sendable {
    /// The number of nodes when the story began.
    package let founders: Int
    private let announcesLeaves: Bool
    private let oldVersion: OldVersion?
    /// The nodes that the daemon has.
    package private(set) var present: [Int]
    /// The node that has begun to join last. Numbers are never used again.
    package private(set) var newcomer: Int?
    /// The node that has begun to join or leave, and has not finished.
    private var changing: (node: Int, direction: MemberChange.Direction)?
    /// Whether the joining node still waits for its first process.
    var isNewcomerHeld = false
    private var wiped: Set<Int> = []
    private var old: Set<Int>
    /// The version that a newcomer gets: the one to which a node was moved last.
    private var current: ProgramVersion

    package init(_ profile: any FaultProfile, startsOld: Bool = false) {
        founders = profile.nodes
        announcesLeaves = profile.announcesLeaves
        oldVersion = profile.oldVersion
        present = Array(1...founders)
        old = startsOld ? Set(present).subtracting(oldVersion?.exceptions ?? []) : []
        current = startsOld ? .old : .new
    }

    /// The nodes that clients write to, and that have to keep the promise.
    package var members: [Int] { changing?.direction == .join ? readers : present }
    /// The nodes that clients read from. A leaving node may no longer hear of writes.
    package var readers: [Int] { present.filter { $0 != changing?.node } }
    /// The call that tells the daemon the nodes' versions; nil in a hunt with one version.
    package var versionCall: APICall? { oldVersion?.call(for: old) }

    /// Notes that a fault begins, and returns it with the nodes that it really affects; nil if it must not happen.
    mutating func admit(_ planned: ActiveFault) -> ActiveFault? {
        var fault = planned
        let running = isNewcomerHeld ? members : present
        let comeback = fault.kind.nodeEffect?.comeback
        if fault.kind.targets == .nodesOrAll, fault.nodes.isEmpty { fault.nodes = running }
        if case .version(let version) = comeback {
            // After an election, a role may name a node that already has this version. The fault then picks another
            // node.
            let due = running.filter {
                old.contains($0) != (version == .old) && oldVersion?.exceptions.contains($0) == false
            }
            guard let node = (fault.nodes + due).first(where: due.contains) else { return nil }
            if fault.nodes != [node] { fault.substitute(node) }
            current = version
            old.formSymmetricDifference([node])
        }
        guard fault.nodes.allSatisfy((fault.kind.isOfNode ? running : present).contains) else { return nil }
        // The parties of a race are chosen among the founders.
        if fault.kind.targets == .race, readers != Array(1...founders) || changing != nil { return nil }
        if comeback == .empty {
            guard allowsWipe(of: fault.nodes[0]) else { return nil }
            wiped.formUnion(fault.nodes)
        }
        switch fault.kind.direction {
        case .join:
            guard allowsJoin else { return nil }
            fault.nodes = [addNewcomer()]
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
        if changing?.direction == .leave { present = readers }
        changing = nil
    }

    private mutating func addNewcomer() -> Int {
        let node = (newcomer ?? founders) + 1
        newcomer = node
        present.append(node)
        changing = (node, .join)
        isNewcomerHeld = true
        if current == .old, oldVersion?.exceptions.contains(node) == false { old.insert(node) }
        return node
    }

    // MARK: The majority

    /// A newcomer counts before it has any data, so the others need a majority without it.
    private var allowsJoin: Bool {
        let intact = present.count { !wiped.contains($0) }
        let counted = announcesLeaves ? present.count : newcomer ?? founders
        return changing == nil && (newcomer ?? founders) < founders + Story.maxJoins
            && (intact == counted || 2 * intact > counted + 1)
    }

    private func allowsLeave(of node: Int) -> Bool {
        changing == nil && present.count > 2 && hasMajority(present.filter { $0 != node }, without: wiped)
    }

    /// A newcomer is spared, because its hooks may have put its settings into its folder. One of two nodes may be wiped,
    /// because such a pair is a primary with its backup, and counts no votes.
    private func allowsWipe(of node: Int) -> Bool {
        let isIntactPair = founders == 2 && newcomer == nil && wiped.isSubset(of: [node])
        return changing == nil && node <= founders
            && (isIntactPair || hasMajority(present, without: wiped.union([node])))
    }

    /// Returns whether most of the nodes that the program may count have their data. A wiped node never counts again,
    /// because nobody knows when it has caught up.
    private func hasMajority(_ members: [Int], without wiped: Set<Int>) -> Bool {
        let intact = members.filter { !wiped.contains($0) }
        if announcesLeaves { return 2 * intact.count > members.count }
        // Without a hook, the program may still count the nodes that have left, with or without the newcomers.
        return 2 * intact.count { $0 <= founders } > founders && 2 * intact.count > newcomer ?? founders
    }
}
