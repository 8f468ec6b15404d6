import Basics

/// Tracks the links and pools of the mesh, and decides whether it is formed and converged.
///
/// Each report about a link takes constant time whatever the size of the cluster; a change of a node takes time
/// proportional to its links.
///
/// **When a pair is linked.** Two native nodes are linked when both report it: a node may still report a link to a peer
/// that has just died and been restarted, and a link that only one end has opened carries no messages yet. For a naive
/// node, which may report nothing itself, one report suffices.
///
/// **Which pairs are expected.** In a full mesh all pairs of ready nodes that can reach each other: at least one
/// accepts WebSocket connections, or both accept HTTP requests. A private node cannot reach another private node, or
/// one that speaks only HTTP. In a partial mesh no particular links are expected, but the ready nodes have to form one
/// connected graph: for each component beyond the first, one more link is expected.
package struct ClusterFormation: Sendable {
    /// The number of expected pairs that are linked.
    package private(set) var links = 0
    /// The number of ready nodes.
    package private(set) var readyCount = 0

    private(set) var members: [Ordinal: Member] = [:]
    private var ordinals: [NodeName: Ordinal] = [:]
    private var readyPrivateCount = 0
    private var readyHTTPCount = 0
    private var readyWithoutPool = 0
    private var readyByPool: [PoolReport: Int] = [:]
    private var nextOrdinal: Ordinal = 0
    /// Whether each node is linked to only some of the others.
    package var isPartial: Bool

    package init(isPartial: Bool = false) {
        self.isPartial = isPartial
    }

    /// The number of pairs of ready nodes that should be linked. In a partial mesh this may visit all links.
    package var linksExpected: Int {
        isPartial ? links + max(0, countComponents(withExcused: false) - 1) : pairsExpected
    }

    /// Whether all ready nodes are connected through each other.
    package var isConnected: Bool { componentCount == 1 }

    /// The number of pairs of ready nodes that can be linked.
    package var pairsExpected: Int {
        Self.pairs(of: readyCount) - Self.pairs(of: readyPrivateCount) - readyPrivateCount * readyHTTPCount
    }

    /// Whether all expected links exist.
    ///
    /// Nodes that cannot reach each other do not form a mesh. A single ready node does.
    package var isFormed: Bool {
        (links > 0 || readyCount == 1) && links == linksExpected
    }

    /// Whether the mesh is formed and all ready nodes have equal pools. Nil if the answer depends on a node that does not
    /// report its pool.
    package var isConverged: Bool? {
        if hasDifferentPools { return false }
        return readyWithoutPool == 0 ? isFormed : nil
    }

    /// Whether two ready nodes have reported different pools.
    package var hasDifferentPools: Bool { readyByPool.count > 1 }

    /// Adds a node that is not ready. Ignores a known name.
    ///
    /// Add all nodes before any of them reports: reports about unknown nodes are ignored.
    package mutating func nodeAdded(_ name: NodeName, reach: NodeReach, isNative: Bool) {
        guard ordinals[name] == nil else { return }
        ordinals[name] = nextOrdinal
        members[nextOrdinal] = Member(name: name, ordinal: nextOrdinal, reach: reach, isNative: isNative)
        nextOrdinal += 1
    }

    /// Removes a node with all reports by it and about it.
    package mutating func nodeRemoved(_ name: NodeName) {
        processEnded(name)
        guard let ordinal = ordinals.removeValue(forKey: name), let gone = members.removeValue(forKey: ordinal)
        else { return }
        for reporter in gone.reportedBy.elements { members[reporter]?.peers.remove(ordinal) }
    }

    /// Marks a node as not ready and forgets its reports, because its process has exited.
    package mutating func processEnded(_ name: NodeName) {
        readinessChanged(name, isReady: false)
        guard let ordinal = ordinals[name], let peers = members[ordinal]?.peers else { return }
        for peer in peers.elements { linkClosed(from: ordinal, to: peer) }
        members[ordinal]?.pool = nil
    }

    /// Updates a node's readiness. Its reports are kept, but count only while it is ready.
    package mutating func readinessChanged(_ name: NodeName, isReady: Bool) {
        guard let member = member(name), member.isReady != isReady else { return }
        if isReady {
            members[member.ordinal]?.isReady = true
            links += countedLinks(of: member)
            count(member, 1)
        } else {
            links -= countedLinks(of: member)
            count(member, -1)
            members[member.ordinal]?.isReady = false
        }
    }

    package mutating func linkOpened(from reporter: NodeName, to peer: NodeName) {
        guard let reporter = ordinals[reporter], let peer = ordinals[peer] else { return }
        linkOpened(from: reporter, to: peer)
    }

    package mutating func linkClosed(from reporter: NodeName, to peer: NodeName) {
        guard let reporter = ordinals[reporter], let peer = ordinals[peer] else { return }
        linkClosed(from: reporter, to: peer)
    }

    /// Replaces all links that a node has reported.
    package mutating func peersReported(by reporter: NodeName, _ peers: some Sequence<NodeName>) {
        guard let reporter = ordinals[reporter], let before = members[reporter]?.peers else { return }
        let now = SortedSet(peers.compactMap { ordinals[$0] })
        for peer in before.elements where !now.contains(peer) { linkClosed(from: reporter, to: peer) }
        for peer in now.elements { linkOpened(from: reporter, to: peer) }
    }

    /// - Parameter pool: nil if the pool of the node is unknown.
    package mutating func poolReported(by name: NodeName, _ pool: PoolReport?) {
        guard let before = member(name), before.pool != pool else { return }
        if before.isReady { countPool(of: before, -1) }
        members[before.ordinal]?.pool = pool
        if before.isReady, let after = member(name) { countPool(of: after, 1) }
    }
}

extension ClusterFormation {
    func member(_ name: NodeName) -> Member? {
        ordinals[name].flatMap { members[$0] }
    }

    private mutating func linkOpened(from reporter: Ordinal, to peer: Ordinal) {
        guard reporter != peer, members[reporter]?.peers.contains(peer) == false else { return }
        links -= isCounted(reporter, peer) ? 1 : 0
        members[reporter]?.peers.insert(peer)
        members[peer]?.reportedBy.insert(reporter)
        links += isCounted(reporter, peer) ? 1 : 0
    }

    private mutating func linkClosed(from reporter: Ordinal, to peer: Ordinal) {
        guard members[reporter]?.peers.contains(peer) == true else { return }
        links -= isCounted(reporter, peer) ? 1 : 0
        members[reporter]?.peers.remove(peer)
        members[peer]?.reportedBy.remove(reporter)
        links += isCounted(reporter, peer) ? 1 : 0
    }

    /// Whether the pair counts as an expected link that exists.
    private func isCounted(_ reporter: Ordinal, _ peer: Ordinal) -> Bool {
        guard let left = members[reporter], let right = members[peer] else { return false }
        return isExpected(left, right) && isLinked(left, right)
    }

    func isExpected(_ left: Member, _ right: Member) -> Bool {
        left.isReady && right.isReady && left.reach.canLink(to: right.reach)
    }

    func isLinked(_ left: Member, _ right: Member) -> Bool {
        let there = left.peers.contains(right.ordinal)
        let back = left.reportedBy.contains(right.ordinal)
        return left.isNative && right.isNative ? there && back : there || back
    }

    private func countedLinks(of member: Member) -> Int {
        member.peers.union(member.reportedBy).elements.count { isCounted(member.ordinal, $0) }
    }

    /// Adds a ready node to the counters, or subtracts it.
    private mutating func count(_ member: Member, _ change: Int) {
        readyCount += change
        switch member.reach {
        case .webSocket: break
        case .http: readyHTTPCount += change
        case .dialsOnly: readyPrivateCount += change
        }
        countPool(of: member, change)
    }

    private mutating func countPool(of member: Member, _ change: Int) {
        guard let pool = member.pool else {
            readyWithoutPool += change
            return
        }
        let holders = readyByPool[pool, default: 0] + change
        readyByPool[pool] = holders == 0 ? nil : holders
    }

    private static func pairs(of count: Int) -> Int {
        count * (count - 1) / 2
    }
}

/// Questions about links that are answered by visiting all pairs of nodes.
extension ClusterFormation {
    /// Returns the nodes linked to this one, ready or not, in the order of addition.
    package func peers(of name: NodeName) -> [NodeName] {
        guard let member = member(name) else { return [] }
        return reportedPeers(of: member).filter { isLinked(member, $0) }.map(\.name)
    }

    /// The number of connected components that the ready nodes form.
    var componentCount: Int { countComponents(withExcused: true) }

    /// The ready nodes outside the largest component, or of several such, outside that with the oldest node.
    package var outsiders: Set<NodeName> { Set(components().dropFirst().joined()) }

    package func isReady(_ name: NodeName) -> Bool { member(name)?.isReady == true }

    /// Returns the ready nodes in groups that are not linked with each other, the largest first. Of groups with the same
    /// size, that with the oldest node comes first.
    ///
    /// - Parameters:
    ///   - names: the nodes that count; nil for all. The other nodes may still connect them.
    ///   - isUsable: returns whether the link between two nodes counts.
    package func components(
        among names: Set<NodeName>? = nil,
        through isUsable: (NodeName, NodeName) -> Bool = { _, _ in true }
    ) -> [[NodeName]] {
        var components: [Int: [Member]] = [:]
        _ = countComponents(withExcused: true, through: isUsable) {
            if names?.contains($0.name) != false { components[$1, default: []].append($0) }
        }
        let ranked = components.values.sorted(on: { (-$0.count, $0.map(\.ordinal).min() ?? 0) }, by: <)
        return ranked.map { $0.sorted(on: \.ordinal).map(\.name) }
    }

    /// Sets the nodes that need no link in a partial mesh.
    package mutating func excuse(_ names: Set<NodeName>) {
        for (name, ordinal) in ordinals { members[ordinal]?.isExcused = names.contains(name) }
    }

    /// - Parameter withExcused: whether a component counts that has only excused nodes.
    private func countComponents(
        withExcused: Bool,
        through isUsable: (NodeName, NodeName) -> Bool = { _, _ in true },
        visit: (Member, _ component: Int) -> Void = { _, _ in }
    ) -> Int {
        // The daemon counts in each turn with a change, so each member is looked up only once.
        var isUnseen = [Bool](repeating: false, count: Int(nextOrdinal))
        for member in members.values { isUnseen[Int(member.ordinal)] = member.isReady }
        var unseen = readyCount
        var count = 0
        for member in members.values where isUnseen[Int(member.ordinal)] && (withExcused || !member.isExcused) {
            var pending: [Member] = []
            func reach(_ member: Member) {
                isUnseen[Int(member.ordinal)] = false
                unseen -= 1
                pending.append(member)
                visit(member, count)
            }
            count += 1
            reach(member)
            // In a dense mesh, such as a DHT, the links of a few nodes already lead to all.
            while unseen > 0, let next = pending.popLast() {
                for ordinal in next.peers.elements + next.reportedBy.elements where isUnseen[Int(ordinal)] {
                    if let peer = members[ordinal], isLinked(next, peer), isUsable(next.name, peer.name) { reach(peer) }
                }
            }
        }
        return count
    }

    /// Returns the nodes that this one reports a link to, or that report one to it, in the order of addition.
    private func reportedPeers(of member: Member) -> [Member] {
        member.peers.union(member.reportedBy).elements.compactMap { members[$0] }
    }

    /// Returns how many pairs of ready nodes should be linked and satisfy a condition.
    package func countExpected(where isMeant: (NodeName, NodeName) -> Bool) -> Int {
        let nodes = ordered
        return nodes.indices.reduce(0) { count, index in
            let left = nodes[index]
            return count + nodes[(index + 1)...].count { isExpected(left, $0) && isMeant(left.name, $0.name) }
        }
    }

    private var ordered: [Member] {
        members.values.sorted { $0.ordinal < $1.ordinal }
    }
}
