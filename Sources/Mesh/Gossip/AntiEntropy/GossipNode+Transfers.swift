/// Fills the ``PoolTransfer`` of each link, and hands it to the shell piece by piece.
extension GossipNode {
    /// Returns the next piece of what the node owes a peer. Call this after the turn's batch, if the link has room.
    ///
    /// - Parameter bytes: about how large the piece should be; nil for ``GossipLimits/pieceBytes``.
    package mutating func takePiece(for link: LinkID, bytes: Int? = nil) -> [GossipAction] {
        guard var transfer = transfers.removeValue(forKey: link) else { return [] }
        var actions: [GossipAction] = []
        var room = bytes ?? limits.pieceBytes
        // Answers about ranges go first, because the peer needs them to start its own transfer.
        while room > 0, let (range, theirs) = transfer.ranges.popFirst() {
            let message = answer(to: theirs, of: range)
            actions.append(.send(link, message))
            room -= message.count
        }
        var positions: [Int] = []
        let framingBytes = MessageEncoder.missedTransactionHead.count
        transfer.transactions.removeFirst { position in
            guard room > 0 else { return false }
            // A failed write may have removed the newest entries since the peer asked for them.
            guard position < pool.count else { return true }
            positions.append(position)
            room -= framingBytes + Int(pool[position].location.count)
            return true
        }
        if !positions.isEmpty { actions.append(.sendTransactions(link, positions: positions)) }
        if transfer.isEmpty { return actions + drained(link) }
        transfers[link] = transfer
        return actions
    }

    /// Queues those of the requested transactions that the pool has.
    mutating func queue(_ ids: [TransactionID], for link: LinkID) {
        pool.prepare(for: ids)
        for id in ids {
            if let position = pool.position(of: id) {
                transfers[link, default: PoolTransfer()].transactions.insert(position)
            }
        }
    }

    /// Queues the transactions of a range, except those at the positions that the peer has.
    mutating func queue(_ range: IDPrefix, except shared: [Int], for link: LinkID) {
        let count = pool.summary(of: range).count
        guard count > shared.count, claimVisits(count, for: link) else { return }
        guard range == .all else {
            for position in pool.positions(in: range) where !shared.contains(position) {
                transfers[link]?.transactions.insert(position)
            }
            return
        }
        // A newcomer lacks long runs of positions, which need no walk through the index.
        var start = 0
        for end in shared.sorted() + [count] where end >= start {
            transfers[link]?.transactions.insert(start..<end)
            start = end + 1
        }
    }

    /// Counts work for a link's transfer, and begins the transfer if there is none.
    ///
    /// A comparison visits each transaction once, and fewer ranges than that. The limit keeps a peer that repeats its
    /// questions from taking the node's time and memory.
    ///
    /// - Returns: false beyond the limit. The pools are then compared again after the transfer.
    mutating func claimVisits(_ count: Int, for link: LinkID) -> Bool {
        guard transfers[link]?.visited ?? 0 < 2 * pool.count + limits.spareVisits else {
            payloadSkipped(on: link)
            return false
        }
        transfers[link, default: PoolTransfer()].visited += count
        return true
    }

    /// Postpones a new comparison while the link has a transfer, since it would only find what is queued already.
    ///
    /// - Returns: whether the comparison has to wait. A DIGEST then follows the transfer.
    mutating func postponeComparison(on link: LinkID) -> Bool {
        guard transfers[link] != nil else { return false }
        payloadSkipped(on: link)
        return true
    }
}
