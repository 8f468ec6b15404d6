import Basics
import Gossip
import Posix
import Transport

/// Sends the readers of the feed their transactions.
extension Worker {
    /// How many bytes the node encodes for readers in one turn. Further readers wait for the next turn, so that many
    /// replays at once do not delay writers and peers.
    private static let feedBytesPerTurn = 512 << 10

    /// Keeps the transactions of the stored batch from going back to the naive peers that have sent them.
    func leaveOutOwnTransactions() {
        var position = node.pool.count - node.batch.newCount
        for item in node.batch.items {
            guard case .new = item.outcome else { continue }
            if case .naive(let link) = item.source, let reader = readers[link.number], reader.format == .plainMessages {
                reader.leaveOut(position)
            }
            position += 1
        }
    }

    /// Sends one piece to each reader that is behind and whose socket has room. Call this after the turn's batch.
    ///
    /// - Returns: whether another turn has to follow at once.
    func continueFeeds() -> Bool {
        continueSearches()
        // Ending a response removes its reader, so go through a copy.
        let waiting = readers.all
        let firstInLine = readers.firstInLine
        // Asking for this copies the whole node, which is too slow to do for each reader.
        let storedCount = node.storedCount
        var firstPostponed: Int?
        var pieces: [FeedPiece] = []
        var hasMoreToSend = !readers.searches.isEmpty
        for step in waiting.indices {
            let index = (firstInLine + step) % waiting.count
            let reader = waiting[index]
            if reader.caughtUpNotice != nil, reader.caughtUpNotice?.position == nil, obstacleToCatchingUp == nil {
                reader.caughtUpNotice?.position = storedCount
            }
            if reader.isBlocked {
                // The socket reports when it has room again, unless the write at the end of this turn empties the queue.
                if reader.connection.isDirty { hasMoreToSend = true }
                continue
            }
            let wanted = reader.wantedPositions(storedCount: storedCount)
            if !sendPiece(of: wanted, to: reader, sharing: &pieces), firstPostponed == nil { firstPostponed = index }
            if !reader.wantedPositions(storedCount: storedCount).isEmpty { hasMoreToSend = true }
        }
        if let firstPostponed { readers.firstInLine = firstPostponed }
        return hasMoreToSend
    }

    /// - Parameter pieces: the pieces that this turn has encoded so far.
    /// - Returns: false if the reader has to wait for the next turn.
    private func sendPiece(of wanted: Range<Int>, to reader: FeedReader, sharing pieces: inout [FeedPiece]) -> Bool {
        let request = reader.request(for: wanted)
        if wanted.isEmpty {
            if reader.format == .events, loop.now - reader.lastSentAt >= FeedFormat.commentInterval {
                reader.send(notice: FeedFormat.comment, now: loop.now)
            }
        } else if let shared = pieces.last(where: { $0.request == request && $0.count < reader.limit }) {
            reader.send(shared, now: loop.now)
        } else {
            guard pieces.reduce(0, { $0 + $1.costInBytes }) < Self.feedBytesPerTurn else { return false }
            do {
                let piece = try feedPiece(request, limit: reader.limit)
                pieces.append(piece)
                reader.send(piece, now: loop.now)
            } catch {
                poolCannotBeRead(error)
                reader.connection.drop()
            }
        }
        if let notice = reader.caughtUpNotice, reader.position >= notice.position ?? .max {
            let cursor = cursors.cursor(at: reader.position, in: node.pool)
            reader.send(notice: reader.format.caughtUp(at: cursor, ignoredFields: notice.ignoredFields), now: loop.now)
            reader.caughtUpNotice = nil
        }
        if reader.isDone { reader.connection.endStream() }
        return true
    }

    func feedPiece(_ request: FeedPiece.Request, limit: Int) throws(SystemCallError) -> FeedPiece {
        let start = cursors.cursor(at: request.positions.lowerBound, in: node.pool)
        return try FeedPiece(request, limit: limit, from: start, in: node.pool) {
            offset,
            count throws(SystemCallError) in
            try readPool(at: offset, count: count)
        }
    }
}
