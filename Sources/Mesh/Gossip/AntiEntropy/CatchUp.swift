import Basics

/// Knows whether a node is catching up: whether it still lacks transactions that a neighbour had when the two linked.
///
/// The neighbour's present count would not do. While clients write, some neighbour is always a little ahead, and no node
/// would ever count as up to date.
struct CatchUp: Sendable {
    /// What it takes to catch up with one neighbour.
    private struct Goal: Sendable {
        /// How many transactions the neighbour had.
        let poolCount: Int
        /// The value of ``CatchUp/fetchedCount`` once the node has fetched the whole difference.
        let fetchedCount: Int
    }

    /// The longest time that a new node waits for its first peer before it calls itself ready.
    static let firstPeerTimeout: Duration = .seconds(5)
    /// A node that has fetched nothing for this long is no longer in the middle of a transfer.
    private static let maxPauseInTransfer: Duration = .seconds(1)

    /// The neighbours that were ahead. Goals that have been reached are removed only now and then.
    private var goals: [NodeIdentity: Goal] = [:]
    /// How many transactions comparisons have brought, and when the latest arrived.
    private var fetchedCount = 0
    private var lastFetch: Instant?
    /// When the node last found itself behind after it had been up to date.
    private var start = Instant.origin
    /// When the node stops waiting for its first neighbour; nil once it has had one.
    private var firstPeerDeadline: Instant? = .distantFuture

    // MARK: Events

    mutating func started(now: Instant) {
        if firstPeerDeadline != nil { firstPeerDeadline = now + Self.firstPeerTimeout }
    }

    /// Records a new neighbour with the size of its pool.
    mutating func met(_ peer: NodeIdentity, holding count: Int, poolCount: Int, now: Instant) {
        firstPeerDeadline = nil
        guard count > poolCount else { return }
        if goal(poolCount: poolCount, now: now) == nil { start = now }
        goals[peer] = Goal(poolCount: count, fetchedCount: fetchedCount + count - poolCount)
    }

    /// Forgets the goal for a neighbour that has left, since nobody else may have its transactions.
    mutating func lost(_ peer: NodeIdentity) {
        goals[peer] = nil
    }

    /// Counts a transaction that a comparison has brought.
    ///
    /// - Parameter poolCount: the size of the pool with this transaction.
    mutating func fetched(poolCount: Int, now: Instant) {
        // After a pause, a goal that was reached must not come back because of this transaction.
        if !goals.isEmpty, !isFetching(now: now) { goals = goals.filter { $0.value.poolCount >= poolCount } }
        fetchedCount += 1
        lastFetch = now
    }

    // MARK: Questions

    func mayAwaitFirstPeer(now: Instant) -> Bool { firstPeerDeadline.map { now < $0 } ?? false }

    /// Returns how many transactions the node will have once it has caught up; nil if it is not catching up.
    func goal(poolCount: Int, now: Instant) -> Int? {
        let most = goals.values.lazy.map { lacking(for: $0, poolCount: poolCount, now: now) }.max() ?? 0
        return most > 0 ? poolCount + most : nil
    }

    /// New writes also fill the pool, so it can reach the neighbour's size while old transactions are still arriving.
    /// Only the number of fetched transactions tells how many of those are left. That number alone would not do either,
    /// because a part of the difference may have been on its way already, and has arrived as pushes.
    private func lacking(for goal: Goal, poolCount: Int, now: Instant) -> Int {
        guard poolCount < goal.poolCount || isFetching(now: now) else { return 0 }
        return goal.fetchedCount - fetchedCount
    }

    /// Returns whether a transfer seems to be going on. No message marks its end, so a pause has to show that. The pause
    /// must be as long as the transfer so far, because a slow link delivers its pieces far apart.
    private func isFetching(now: Instant) -> Bool {
        guard let lastFetch else { return false }
        return now - lastFetch <= min(lastFetch - start, Self.maxPauseInTransfer)
    }
}
