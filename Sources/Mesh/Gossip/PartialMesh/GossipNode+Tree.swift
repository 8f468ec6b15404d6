import Basics

/// How transactions travel through a partial mesh: nodes push them along a tree, and repair the tree with GRAFT and
/// PRUNE.
///
/// Pushing to every neighbour would bring each node a copy from nearly all of its own. A tree brings one copy, but a
/// single lost link cuts off a whole branch. So the links outside the tree carry announcements, from which a node
/// learns that it is cut off and whom to ask. This is Plumtree; see ``BroadcastTree``.
extension GossipNode {
    /// The links to eager neighbours, over which transactions are pushed.
    var eagerLinks: [LinkID] {
        guard let place = neighbourhood else { return [] }
        return place.neighbours.filter(\.branch.isEager).compactMap { links.link(to: $0.identity) }
    }

    /// Returns the links over which to forward transactions that `sender` has pushed.
    ///
    /// If `sender` was pruned in favour of another link, its late pushes are not forwarded over that link. The peer
    /// there gets them anyway, and might prune this node because of the duplicates.
    func eagerLinks(after sender: LinkID) -> [LinkID] {
        let preferredLink = branch(of: sender)?.preferredLink
        return eagerLinks.filter { $0 != sender && $0 != preferredLink }
    }

    /// Makes a random neighbour eager if none is, so that this node can push its own transactions.
    ///
    /// Otherwise every neighbour would have to request these transactions, or find them by comparing pools.
    mutating func rejoinTree() {
        guard eagerLinks.isEmpty, let identity = randomPeer else { return }
        neighbourhood?.change(identity) { $0.branch.grafted() }
    }

    private func branch(of link: LinkID) -> Branch? {
        guard let place = neighbourhood, let identity = links[link]?.nativePeer else { return nil }
        return place.index(of: identity).map { place.neighbours[$0].branch }
    }

    // MARK: Pushes

    /// Returns the pushes along the tree.
    ///
    /// Reconciled transactions are not pushed: a node that was away would send all it has missed to neighbours that
    /// have it.
    mutating func pushesToNeighbours() -> [Push] {
        let ownTexts = newTexts { !$0.isFromNative }
        if !ownTexts.isEmpty { rejoinTree() }
        let own = Push(links: eagerLinks, texts: ownTexts)
        let passedOn = nativeSenders.map { sender in
            Push(links: eagerLinks(after: sender), texts: newTexts { $0 == .native(sender) })
        }
        return ([own] + passedOn).filter { !$0.links.isEmpty && !$0.texts.isEmpty }
    }

    /// Records the neighbour that was the first to send a transaction, as a push or in answer to GRAFT.
    mutating func receivedPush(_ id: TransactionID, on link: LinkID, now: Instant) {
        guard let identity = links[link]?.nativePeer else { return }
        var isEager = false
        neighbourhood?.change(identity) { neighbour in
            neighbour.branch.pushedNew(now: now)
            isEager = neighbour.branch.isEager
        }
        if isEager { tree.upstream = link }
        tree.received(id, over: link)
    }

    /// Handles a push of a known transaction. If another neighbour had pushed the transaction first, the sender of the
    /// duplicate may be pruned.
    mutating func receivedDuplicatePush(_ id: TransactionID, on link: LinkID, now: Instant) -> [GossipAction] {
        // A late push over a link that is already pruned must not prune this one too, or the node would lose both.
        guard let identity = links[link]?.nativePeer, let sender = tree.sender(of: id), sender != link,
            branch(of: sender)?.mayHavePushesInFlight(now: now) != true
        else { return [] }
        var isPruned = false
        neighbourhood?.change(identity) { isPruned = $0.branch.pushedDuplicate(after: sender, now: now) }
        return isPruned ? [.send(link, MessageEncoder.prune)] : []
    }

    mutating func receivedPrune(from identity: NodeIdentity) {
        neighbourhood?.change(identity) { $0.branch.wasPruned() }
    }

    // MARK: Grafts

    mutating func receivedGraft(_ ids: [TransactionID], from identity: NodeIdentity, on link: LinkID) {
        neighbourhood?.change(identity) { $0.branch.grafted() }
        queue(ids, for: link)
    }

    /// Handles HAVE. Missing transactions are requested if nobody pushes them soon, or at once if this node is cut off
    /// from the tree. Announcements from former neighbours are ignored.
    mutating func receivedAnnouncement(
        _ ids: [TransactionID],
        from identity: NodeIdentity,
        on link: LinkID,
        now: Instant
    )
        -> [GossipAction]
    {
        guard neighbourhood?.isNeighbour(identity) == true else { return [] }
        // The neighbour has these transactions, so pending announcements to it can omit them.
        if !tree.announcements.isEmpty { neighbourhood?.change(identity) { $0.branch.announced.formUnion(ids) } }
        let lacking = ids.filter { !pool.contains($0) }
        for id in lacking where !tree.missed(id, announcedBy: identity, now: now) {
            // The tree can remember no more missing transactions. A comparison of pools finds the rest.
            antiEntropy.leaveUnfinished(link, now: now)
            break
        }
        guard !lacking.isEmpty, isCutOff else { return [] }
        return graft(identity, for: tree.request(from: identity, now: now))
    }

    /// Whether the neighbour that last delivered new transactions has left or become lazy.
    private var isCutOff: Bool {
        guard let upstream = tree.upstream else { return false }
        return branch(of: upstream)?.isEager != true
    }

    private mutating func graft(_ identity: NodeIdentity, for ids: [TransactionID]) -> [GossipAction] {
        guard !ids.isEmpty, let link = links.link(to: identity) else { return [] }
        neighbourhood?.change(identity) { $0.branch.grafted() }
        tree.upstream = link
        return messages(of: ids, MessageEncoder.graft).map { .send(link, $0) }
    }

    // MARK: Announcements

    /// Schedules the announcement of a stored transaction to lazy neighbours.
    ///
    /// A reconciled transaction is announced only if a neighbour had announced it before. Then all neighbours are told,
    /// since some may be waiting for this node to push it.
    mutating func announceToNeighbours(_ id: TransactionID, from source: TransactionBatch.Source, now: Instant) {
        var announcement = BroadcastTree.Announcement(id: id, except: nil, isForAll: false)
        switch source {
        case .submitter, .naive: break
        case .native(let link): announcement.except = links[link]?.nativePeer
        case .reconciled(let link):
            guard tree.stopAwaiting(id) else { return }
            announcement.except = links[link]?.nativePeer
            announcement.isForAll = true
        }
        if !tree.announce(announcement, now: now) { antiEntropy.lossSuspected(now: now) }
    }

    /// Sends pending announcements at once. A neighbour that is about to get missing transactions can then announce the
    /// new ones to others.
    mutating func announceAtOnce(now: Instant) -> [GossipAction] {
        tree.hastenAnnouncements(now: now)
        return dueNeighbourAnnouncements(now: now)
    }

    mutating func tickTree(now: Instant) -> [GossipAction] {
        dueNeighbourAnnouncements(now: now) + dueGrafts(now: now)
    }

    private mutating func dueNeighbourAnnouncements(now: Instant) -> [GossipAction] {
        let announcements = tree.takeDueAnnouncements(now: now)
        guard !announcements.isEmpty, let place = neighbourhood else { return [] }
        var actions: [GossipAction] = []
        for neighbour in place.neighbours {
            guard let link = links.link(to: neighbour.identity) else { continue }
            let announced = neighbour.branch.announced
            let isPushedTo = neighbour.branch.isEager
            let ids = announcements.filter {
                ($0.isForAll || !isPushedTo) && $0.except != neighbour.identity && !announced.contains($0.id)
            }
            actions += messages(of: ids.map(\.id), MessageEncoder.have).map { .send(link, $0) }
        }
        neighbourhood?.changeAll { $0.branch.announced = [] }
        return actions
    }

    private mutating func dueGrafts(now: Instant) -> [GossipAction] {
        let overdue = tree.takeOverdue(now: now)
        if overdue.isAnyGivenUp { antiEntropy.lossSuspected(now: now) }
        return overdue.requests.flatMap { graft($0.of, for: $0.ids) }
    }

    /// Splits a list of transactions into messages of at most ``GossipLimits/idsPerMessage`` each, and encodes them.
    func messages(of ids: [TransactionID], _ encode: ([TransactionID]) -> [UInt8]) -> [[UInt8]] {
        stride(from: 0, to: ids.count, by: limits.idsPerMessage).map {
            encode(Array(ids[$0...].prefix(limits.idsPerMessage)))
        }
    }
}
