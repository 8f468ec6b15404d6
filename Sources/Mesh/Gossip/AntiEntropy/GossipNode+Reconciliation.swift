import Basics

/// Anti-entropy: two native nodes compare the hash trees of their pools and send each other only what is missing.
///
/// Pools are large and usually almost equal, so a list of all identities would cost far more than the difference.
/// Identities are hashes, and their leading hexadecimal digits therefore divide a pool into even ranges (``IDPrefix``).
///
/// A DIGEST compares the roots. Where a range differs, the node answers with the sixteen summaries below it or, once
/// few enough identities are left, with the identities themselves (IDS). The receiver requests what it lacks (WANT)
/// and sends what the other lacks. Answers wait in a ``PoolTransfer`` until the link has room, so a difference of any size
/// takes only as many round trips as the tree has levels.
///
/// Every message stands on its own, so a lost link costs no state. A comparison that is postponed or cut short starts
/// again with another DIGEST a moment later, until the pools are equal.
extension GossipNode {
    // MARK: Comparing

    /// Compares whole pools (DIGEST), and starts a reconciliation if they differ.
    mutating func compare(with theirs: PoolSummary, on link: LinkID, now: Instant) -> [GossipAction] {
        guard theirs != pool.summary else {
            antiEntropy.source.finished(link)
            // The peer may have got the rest of a transfer from a faster node.
            if !transfers.isEmpty { transfers[link] = nil }
            return []
        }
        if postponeComparison(on: link) { return [] }
        // The node with fewer transactions leads, so that one that was away catches up from a single peer.
        if theirs.count < pool.count { return [.send(link, MessageEncoder.digest(pool.summary))] }
        // Comparisons with several peers at once would each find the same missing transactions.
        guard antiEntropy.admitComparison(on: link, lacking: theirs.count - pool.count, now: now) else {
            antiEntropy.leaveUnfinished(link, now: now)
            return []
        }
        return [.send(link, answer(to: theirs, of: .all))]
    }

    mutating func compare(
        _ prefix: IDPrefix,
        with theirs: [PoolSummary],
        on link: LinkID,
        now: Instant
    ) -> [GossipAction] {
        guard prefix.depth < IDPrefix.maxDepth else {
            return [.close(link, .protocolViolation("SUMMARIES below the deepest range"))]
        }
        if antiEntropy.source.isStopped(link, range: prefix) { return [] }
        antiEntropy.source.progressed(link, now: now)
        if prefix == .all, postponeComparison(on: link) { return [] }
        for (digit, summary) in theirs.enumerated() where summary != pool.summary(of: prefix.child(digit)) {
            guard claimVisits(1, for: link) else { break }
            transfers[link]?.ranges.append((prefix.child(digit), summary))
        }
        return []
    }

    /// Returns the answer about a range in which the two pools differ.
    func answer(to theirs: PoolSummary, of range: IDPrefix) -> [UInt8] {
        let ours = pool.summary(of: range).count
        // Dividing a range pays only if some of its parts may be equal. That is unlikely once the peer has an eighth more.
        let maxListed = theirs.count - ours > ours / 8 ? limits.idsPerMessage : limits.listedRange
        guard ours <= maxListed || range.depth == IDPrefix.maxDepth else {
            return MessageEncoder.summaries(range, (0..<16).map { pool.summary(of: range.child($0)) })
        }
        return MessageEncoder.ids(range, Array(pool.ids(in: range).prefix(limits.idsPerMessage)))
    }

    // MARK: Exchanging

    /// Handles IDS, in which a peer lists all its identities in a range. Requests the transactions that this node
    /// lacks, and queues those that the peer lacks.
    mutating func exchange(_ range: IDPrefix, with theirs: [TransactionID], on link: LinkID, now: Instant)
        -> [GossipAction]
    {
        if antiEntropy.source.isStopped(link, range: range) { return [] }
        antiEntropy.source.progressed(link, now: now)
        if range == .all, postponeComparison(on: link) { return [] }
        var shared: [Int] = []
        var lacking: [TransactionID] = []
        pool.prepare(for: theirs)
        for id in theirs {
            if let position = pool.position(of: id) { shared.append(position) } else { lacking.append(id) }
        }
        queue(range, except: shared, for: link)
        return lacking.isEmpty ? [] : [.send(link, MessageEncoder.want(lacking))]
    }

    /// Requests announced transactions, unless another peer has announced them a moment ago.
    mutating func want(_ ids: [TransactionID], on link: LinkID, now: Instant) -> [GossipAction] {
        let wanted = antiEntropy.newlyWanted(ids, on: link, now: now)
        return wanted.isEmpty ? [] : [.send(link, MessageEncoder.want(wanted))]
    }

    // MARK: What is due

    /// Ends a race between peers (``SourceChoice``), and tells the slower ones to stop sending.
    mutating func endRaceIfDue(now: Instant) -> [GossipAction] {
        antiEntropy.source.endRaceIfDue(now: now).map { link in
            transfers[link]?.ranges = FIFOQueue()
            antiEntropy.leaveUnfinished(link, now: now)
            return .send(link, MessageEncoder.stop(pool.summary))
        }
    }

    mutating func dueComparisons(now: Instant) -> [GossipAction] {
        if antiEntropy.takeDueComparison(now: now) {
            let peers = peersToCompareWith(hasFoundMissing: antiEntropy.takeHasFoundMissing())
                .compactMap(links.link(to:))
            let unfinished = antiEntropy.takeUnfinished().filter { links[$0]?.isNative == true }
            let message = MessageEncoder.digest(pool.summary)
            // The order of a set differs from process to process, and a simulation must be repeatable.
            var actions: [GossipAction] = []
            for link in Set(peers + unfinished).sorted() {
                if postponeComparison(on: link) { continue }
                actions.append(.send(link, message))
            }
            return actions
        }
        if antiEntropy.takeDueIdleComparison(now: now), let peer = randomPeer, let link = links.link(to: peer) {
            return [.send(link, invitationToCompare)]
        }
        return []
    }

    /// Returns the announcements (HAVE) that are due for transactions of naive peers. These transactions are not
    /// pushed, since a naive peer sends them to most nodes itself.
    mutating func dueAnnouncements(now: Instant) -> [GossipAction] {
        let ids = antiEntropy.takeDueAnnouncements(now: now)
        guard !ids.isEmpty else { return [] }
        let peers = links.pushTargets().native
        return messages(of: ids, MessageEncoder.have).flatMap { message in peers.map { .send($0, message) } }
    }

    /// The native peer after this node in the order of identities.
    var ringSuccessor: NodeIdentity? { links.nativePeer(after: settings.identity) }

    var randomPeer: NodeIdentity? {
        mutating get { nativeNeighbours.randomElement(using: &random) }
    }

    /// Starts a comparison over a link that is no longer congested, if transactions were held back.
    package mutating func drained(_ link: LinkID) -> [GossipAction] {
        guard links[link]?.missedPayload == true, transfers[link] == nil else { return [] }
        links[link]?.missedPayload = false
        guard links[link]?.isNative == true else { return [] }
        return [.send(link, MessageEncoder.digest(pool.summary))]
    }

    /// Records that the shell has held back transactions on this link, because the peer reads too slowly.
    package mutating func payloadSkipped(on link: LinkID) {
        links[link]?.missedPayload = true
    }
}
