import Basics

/// Decides when a node compares its pool with a peer's, and remembers what the node has announced and requested.
///
/// Pushing makes delivery fast; comparing makes it certain. A node compares pools when a link opens, shortly after the
/// pool has stopped changing, shortly after it has lost a peer, when a slow peer has caught up, and at regular
/// intervals.
struct AntiEntropy: Sendable {
    private let limits: GossipLimits
    /// The first and the last change since the latest comparison; nil if nothing has changed.
    private var changes: (first: Instant, last: Instant)?
    /// Whether something has happened since the latest comparison that may have cost transactions, such as the end of a
    /// link.
    private var suspectsLoss = false
    /// How many transactions comparisons have brought, less the duplicates that peers have pushed since: a transaction
    /// that is pushed after all was in flight, not lost. Only counted in full meshes.
    private var foundCount = 0
    private var nextIdleComparison = Instant.distantFuture
    /// Transactions from naive peers that have yet to be announced to native ones.
    private var announcements: [TransactionID] = []
    private var announceAt = Instant.distantFuture
    /// Requested transactions, over which link, and when. The node does not ask again until the answer has had time to
    /// arrive.
    private var wanted: [TransactionID: (link: LinkID, askedAt: Instant)] = [:]
    /// The peer from which the node fetches what it lacks.
    var source = SourceChoice()
    /// Links whose comparison was postponed or cut short, and has to start again.
    private var unfinished: Set<LinkID> = []
    /// Whether a comparison has brought new transactions since the last scheduled one.
    private var hasFoundMissing = false
    /// Whether the pool file cannot be written. Comparisons wait until it can, since the node could not store what they
    /// bring.
    private var isPoolUnwritable = false

    init(limits: GossipLimits) {
        self.limits = limits
    }

    var nextDeadline: Instant {
        // With more than three arguments, `min` would allocate an array in every turn.
        min(min(comparisonDue, nextIdleComparison), min(announceAt, source.nextDeadline))
    }

    private var comparisonDue: Instant {
        guard let changes else { return .distantFuture }
        let maxInterval = suspectsLoss || foundCount > 0 ? limits.maxSuspectDigestInterval : limits.maxDigestInterval
        return min(changes.last + limits.digestDelay, changes.first + maxInterval)
    }

    // MARK: Events

    mutating func started(now: Instant) {
        nextIdleComparison = idleComparison(after: now)
    }

    /// Returns the next multiple of the interval, at least half an interval from now. All nodes with the same clock
    /// choose the same instants, so a machine wakes once for comparisons, heartbeats and pings.
    private func idleComparison(after now: Instant) -> Instant {
        (now + limits.idleDigestInterval / 2).roundedUp(to: limits.idleDigestInterval)
    }

    private mutating func poolChanged(now: Instant) {
        changes = (changes?.first ?? now, now)
    }

    /// Schedules a comparison soon, because transactions were probably lost.
    mutating func lossSuspected(now: Instant) {
        suspectsLoss = true
        poolChanged(now: now)
    }

    /// Records that transactions have been stored.
    mutating func stored(_ count: Int, now: Instant) {
        guard count > 0 else { return }
        isPoolUnwritable = false
        poolChanged(now: now)
    }

    /// Counts a new transaction, which a comparison over this link has brought.
    mutating func found(on link: LinkID, bytes: Int, now: Instant) {
        source.progressed(link, now: now)
        source.delivered(on: link, bytes: bytes)
        hasFoundMissing = true
        foundCount += 1
    }

    /// Counts a duplicate: a peer has pushed a transaction, and the pool already had it.
    mutating func pushedAgain() {
        if foundCount > 0 { foundCount -= 1 }
    }

    /// Schedules a comparison, which finds the transactions that were rejected while the pool file could not be
    /// written.
    mutating func poolBecameWritable(now: Instant) {
        isPoolUnwritable = false
        lossSuspected(now: now)
    }

    mutating func storingFailed() {
        isPoolUnwritable = true
    }

    mutating func received(_ id: TransactionID) {
        if !wanted.isEmpty { wanted[id] = nil }
    }

    /// Forgets the requests on this link, because the peer has started another comparison. If the link was congested,
    /// the peer has sent only a part of its answer and will not send the rest.
    mutating func requestsHaveEnded(on link: LinkID) {
        if !wanted.isEmpty { wanted = wanted.filter { $0.value.link != link } }
    }

    mutating func linkClosed(_ link: LinkID) {
        requestsHaveEnded(on: link)
        source.closed(link)
        unfinished.remove(link)
    }

    // MARK: Starting comparisons

    /// Returns whether the node may start a comparison over this link. It has to wait while the node fetches from
    /// another peer, or while the pool file cannot be written.
    ///
    /// - Parameter lacking: how many more transactions the peer has than this node.
    mutating func admitComparison(on link: LinkID, lacking: Int, now: Instant) -> Bool {
        if isPoolUnwritable { return false }
        // The timeout grows with the number of missing transactions. The current peer may be silent only because of
        // high latency, and asking a second peer would then download all of them twice.
        let timeout = min(limits.sessionTimeout + limits.sessionTimePerTransaction * lacking, limits.maxSessionTimeout)
        return source.admit(link, lacking: lacking, timeout: timeout, now: now)
    }

    /// Schedules a new comparison over a link whose last one was postponed or cut short.
    mutating func leaveUnfinished(_ link: LinkID, now: Instant) {
        guard !isPoolUnwritable else { return }
        unfinished.insert(link)
        poolChanged(now: now)
    }

    // MARK: What is due

    /// Removes and returns the links whose comparison has to start again, in the order of their numbers.
    mutating func takeUnfinished() -> [LinkID] {
        defer { unfinished = [] }
        return unfinished.sorted()
    }

    /// Returns whether a comparison is due, and if so sets the next deadline. A comparison is due once the pool has
    /// rested long enough, or has not been compared for too long.
    mutating func takeDueComparison(now: Instant) -> Bool {
        guard comparisonDue <= now else { return false }
        changes = nil
        suspectsLoss = false
        foundCount = 0
        nextIdleComparison = idleComparison(after: now)
        return true
    }

    /// Returns whether comparisons have brought new transactions, and resets the answer. Neighbours may lack these
    /// transactions, since nobody pushes them on.
    mutating func takeHasFoundMissing() -> Bool {
        defer { hasFoundMissing = false }
        return hasFoundMissing
    }

    mutating func takeDueIdleComparison(now: Instant) -> Bool {
        guard nextIdleComparison <= now else { return false }
        isPoolUnwritable = false
        nextIdleComparison = idleComparison(after: now)
        return true
    }

    mutating func announce(_ id: TransactionID, now: Instant) {
        announcements.append(id)
        announceAt = min(announceAt, now + limits.announceDelay)
    }

    mutating func takeDueAnnouncements(now: Instant) -> [TransactionID] {
        guard announceAt <= now else { return [] }
        defer { announcements = [] }
        announceAt = .distantFuture
        return announcements
    }

    // MARK: Requests

    /// Returns the transactions in `ids` that the node should request now, and records the request.
    ///
    /// Leaves out transactions that were requested a moment ago, and those beyond the number that the node can
    /// remember.
    mutating func newlyWanted(_ ids: [TransactionID], on link: LinkID, now: Instant) -> [TransactionID] {
        if wanted.count + ids.count > limits.maxWanted {
            wanted = wanted.filter { now - $0.value.askedAt < limits.wantTimeout }
        }
        return ids.filter { id in
            if let request = wanted[id] {
                guard now - request.askedAt >= limits.wantTimeout else { return false }
            } else if wanted.count >= limits.maxWanted {
                return false
            }
            wanted[id] = (link, now)
            return true
        }
    }
}
