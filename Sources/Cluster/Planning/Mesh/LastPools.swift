import Supervision

/// The pool that each node has last reported, which is kept when the node stops.
///
/// Reports cannot show that one pool is a part of another. But pools only grow, so a pool that running nodes have had too
/// stays a part of theirs.
package struct LastPools {
    private var reports: [NodeName: PoolReport] = [:]
    /// The nodes that are not ready.
    private var resting: Set<NodeName> = []
    /// For some of those, a pool that a ready node has had too.
    private var shared: [NodeName: PoolReport] = [:]
    /// The latest pool that all of several ready nodes had at once.
    private var agreed: PoolReport?

    package subscript(node: NodeName) -> PoolReport? { reports[node] }

    /// Returns whether another node may have transactions that this one lacks.
    package func mayHaveMore(than node: NodeName) -> Bool {
        reports.contains { other, pool in pool.transactions > 0 && pool != reports[node] && shared[other] != pool }
    }

    /// - Parameter isAgreed: whether all ready nodes have this pool now, and there are several.
    mutating func reported(by node: NodeName, _ pool: PoolReport, isAgreed: Bool) {
        reports[node] = pool
        guard !resting.contains(node), pool.transactions > 0 else { return }
        if isAgreed { agreed = pool }
        for other in resting where reports[other] == pool { shared[other] = pool }
    }

    mutating func update(_ node: NodeName, isReady: Bool) {
        if isReady { resting.remove(node) } else { resting.insert(node) }
        if !isReady, let agreed, reports[node] == agreed { shared[node] = agreed }
    }

    mutating func remove(_ node: NodeName) {
        reports[node] = nil
        shared[node] = nil
        resting.remove(node)
    }
}
