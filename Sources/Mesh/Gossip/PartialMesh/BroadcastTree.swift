import Basics

/// What a node of a partial mesh remembers about transactions that are spreading through the mesh.
///
/// The design follows Plumtree (Leitão, Pereira and Rodrigues, 2007). A node pushes transactions to its eager
/// neighbours and only announces them to its lazy ones. A neighbour that pushes duplicates becomes lazy (PRUNE). A
/// neighbour that has announced a transaction becomes eager if nobody pushes that transaction in time (GRAFT). The
/// eager links form one spanning tree, which serves transactions from every node. ``Branch`` holds the state of each
/// neighbour in the tree.
struct BroadcastTree: Sendable {
    /// A transaction that a neighbour has announced and this node lacks.
    private struct Missing: Sendable {
        /// Neighbours that have the transaction and were not asked for it yet, in the order of their announcements.
        var announcers: [NodeIdentity]
        /// When to ask the next neighbour.
        var due: Instant
        var isAsked = false
    }

    /// A transaction to announce to neighbours.
    struct Announcement: Sendable {
        var id: TransactionID
        /// The neighbour that sent the transaction and need not be told.
        var except: NodeIdentity?
        /// Whether to tell eager neighbours as well, because the transaction is not pushed to them.
        var isForAll: Bool
    }

    /// Announcers remembered for each missing transaction.
    private static let maxAnnouncers = 4

    private let limits: GossipLimits
    /// The link that delivered each transaction first. The oldest entries are forgotten.
    private var senders: [TransactionID: LinkID] = [:]
    private var senderOrder: [TransactionID] = []
    private var oldestSender = 0
    /// Transactions to announce together at `announceAt`.
    private(set) var announcements: [Announcement] = []
    private var announceAt = Instant.distantFuture
    private var missing: [TransactionID: Missing] = [:]
    /// When to request missing transactions, in order of time. Entries for transactions that have arrived since are
    /// skipped.
    private var deadlines: [(instant: Instant, id: TransactionID)] = []
    private var nextInLine = 0
    /// The link that delivered the last new transaction, or was grafted to deliver missing ones. While the link is
    /// eager, this node is part of the tree.
    var upstream: LinkID?

    init(limits: GossipLimits) {
        self.limits = limits
    }

    var nextDeadline: Instant {
        min(announceAt, nextInLine < deadlines.count ? deadlines[nextInLine].instant : .distantFuture)
    }

    // MARK: Pushes

    /// Records the neighbour that was the first to send a transaction, as a push or in answer to GRAFT.
    mutating func received(_ id: TransactionID, over link: LinkID) {
        if senderOrder.count < limits.rememberedSenders {
            senderOrder.append(id)
        } else {
            senders[senderOrder[oldestSender]] = nil
            senderOrder[oldestSender] = id
            oldestSender = (oldestSender + 1) % senderOrder.count
        }
        senders[id] = link
        stopAwaiting(id)
    }

    /// Stops waiting for a transaction that has arrived, by whatever route.
    /// - Returns: whether a neighbour had announced the transaction.
    @discardableResult
    mutating func stopAwaiting(_ id: TransactionID) -> Bool {
        !missing.isEmpty && missing.removeValue(forKey: id) != nil
    }

    /// Whether this node has requested the transaction and is still waiting for it.
    func isAsked(_ id: TransactionID) -> Bool { missing[id]?.isAsked ?? false }

    /// Returns the link that pushed a transaction first; nil if the transaction came another way, or long ago.
    func sender(of id: TransactionID) -> LinkID? { senders[id] }

    // MARK: Announcements

    /// Queues an announcement.
    /// - Returns: false if the queue is full. Peers then learn of the transaction by comparing pools.
    mutating func announce(_ announcement: Announcement, now: Instant) -> Bool {
        guard announcements.count < limits.maxWanted else { return false }
        announcements.append(announcement)
        announceAt = min(announceAt, now + limits.lazyDelay)
        return true
    }

    /// Makes all queued announcements due now, instead of waiting for more to send with them.
    mutating func hastenAnnouncements(now: Instant) {
        if !announcements.isEmpty { announceAt = now }
    }

    mutating func takeDueAnnouncements(now: Instant) -> [Announcement] {
        guard announceAt <= now else { return [] }
        defer { announcements = [] }
        announceAt = .distantFuture
        return announcements
    }

    /// Records that a neighbour has announced a transaction that this node lacks.
    /// - Returns: false if too many transactions are missing already.
    mutating func missed(_ id: TransactionID, announcedBy identity: NodeIdentity, now: Instant) -> Bool {
        if let announcers = missing[id]?.announcers {
            if announcers.count < Self.maxAnnouncers, !announcers.contains(identity) {
                missing[id]?.announcers.append(identity)
            }
            return true
        }
        guard missing.count < limits.maxWanted else { return false }
        missing[id] = Missing(announcers: [identity], due: now + limits.graftDelay)
        deadlines.append((now + limits.graftDelay, id))
        return true
    }

    /// Forgets the announcements of a neighbour that has left.
    mutating func left(_ identity: NodeIdentity) {
        for id in missing.keys { missing[id]?.announcers.removeAll { $0 == identity } }
    }

    /// Announced transactions that nobody has pushed in time.
    struct Overdue {
        /// The neighbours to ask, each with the transactions to request.
        var requests: [(of: NodeIdentity, ids: [TransactionID])] = []
        /// Whether every announcer of some transaction was asked in vain. Only comparing pools can still find it.
        var isAnyGivenUp = false
    }

    mutating func takeOverdue(now: Instant) -> Overdue {
        let due = takeDue(now: now)
        var overdue = Overdue()
        for id in due {
            guard let entry = missing[id], entry.due <= now else { continue }
            guard let announcer = entry.announcers.first else {
                missing[id] = nil
                overdue.isAnyGivenUp = true
                continue
            }
            overdue.requests.append((announcer, request(from: announcer, also: due, now: now)))
        }
        return overdue
    }

    private mutating func takeDue(now: Instant) -> [TransactionID] {
        var ids: [TransactionID] = []
        while nextInLine < deadlines.count, deadlines[nextInLine].instant <= now {
            let (instant, id) = deadlines[nextInLine]
            nextInLine += 1
            if missing[id]?.due == instant { ids.append(id) }
        }
        if nextInLine > deadlines.count / 2 {
            deadlines.removeFirst(nextInLine)
            nextInLine = 0
        }
        return ids
    }

    /// Records a request to a neighbour for every transaction that it has announced and nobody was asked for yet.
    ///
    /// Requesting all of them from one neighbour avoids grafting other neighbours for the rest.
    /// - Parameter due: transactions whose deadline has just passed, which may be requested again.
    /// - Returns: the transactions to request.
    mutating func request(from announcer: NodeIdentity, also due: [TransactionID] = [], now: Instant) -> [TransactionID]
    {
        let candidates = due + deadlines[nextInLine...].map(\.id)
        return candidates.filter { id in
            guard var entry = missing[id], !entry.isAsked || entry.due <= now,
                let place = entry.announcers.firstIndex(of: announcer)
            else { return false }
            entry.announcers.remove(at: place)
            entry.isAsked = true
            entry.due = now + limits.graftDelay
            missing[id] = entry
            deadlines.append((entry.due, id))
            return true
        }
    }
}

/// The state of one neighbour in the broadcast tree: eager or lazy, and why.
///
/// Several transactions travel at once, each along the links that were eager when it passed. If every duplicate could
/// prune a link, two transactions might cut the same cycle in two places and disconnect the nodes in between. So a push
/// over a recently pruned link never causes another PRUNE; see ``mayHavePushesInFlight(now:)``. A link that has proved useful is
/// not pruned for a single duplicate either.
struct Branch: Sendable {
    /// Whether transactions are pushed to the neighbour. A lazy neighbour only gets announcements.
    private(set) var isEager = true
    /// Transactions that the neighbour has announced since this node's last announcement. They are not announced back.
    var announced: Set<TransactionID> = []
    /// Whether the neighbour has delivered a new transaction, or was grafted.
    private var isProven = false
    /// When a proven neighbour began to push only duplicates.
    private var redundantSince: Instant?
    /// When this node pruned the neighbour, and the link that had delivered the same transaction first.
    private var pruned: (at: Instant, preferredLink: LinkID)?
    private let limits: GossipLimits

    init(limits: GossipLimits) {
        self.limits = limits
    }

    /// The link in whose favour the neighbour was pruned. The peer on that link gets the pruned neighbour's late pushes
    /// without this node's help.
    var preferredLink: LinkID? { isEager ? nil : pruned?.preferredLink }

    /// Whether the neighbour may have sent its latest pushes before it received PRUNE.
    func mayHavePushesInFlight(now: Instant) -> Bool {
        guard !isEager, let pruned else { return false }
        return now - pruned.at < limits.pruneSettling
    }

    /// Records that the neighbour was the first to push a transaction. A neighbour that still pushes long after it was
    /// pruned has missed the PRUNE, and becomes eager again.
    mutating func pushedNew(now: Instant) {
        redundantSince = nil
        isProven = true
        if !mayHavePushesInFlight(now: now) { becomeEager() }
    }

    /// Records that the neighbour has pushed a duplicate.
    /// - Parameter preferredLink: the link that delivered the transaction first. It must not have been pruned recently.
    /// - Returns: whether to send PRUNE to the neighbour.
    mutating func pushedDuplicate(after preferredLink: LinkID, now: Instant) -> Bool {
        guard !mayHavePushesInFlight(now: now) else { return false }
        if isProven {
            guard let since = redundantSince else {
                redundantSince = now
                return false
            }
            guard now - since >= limits.pruneDelay else { return false }
        }
        isEager = false
        redundantSince = nil
        pruned = (now, preferredLink)
        return true
    }

    /// Makes the neighbour eager, because one of the two nodes needs the link to be part of the tree.
    mutating func grafted() {
        redundantSince = nil
        isProven = true
        becomeEager()
    }

    /// Makes the neighbour lazy, because it has sent PRUNE.
    mutating func wasPruned() {
        isEager = false
        pruned = nil
    }

    private mutating func becomeEager() {
        isEager = true
        pruned = nil
    }
}
