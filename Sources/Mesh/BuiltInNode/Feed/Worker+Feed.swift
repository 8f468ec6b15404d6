import Basics
import Gossip
import Posix
import Transport

/// Admits the readers of the feed, and sends them their transactions.
extension Worker {
    /// How many bytes the node encodes for readers in one turn. Further readers wait for the next turn, so that many
    /// replays at once do not delay writers and peers.
    private static let feedBytesPerTurn = 512 << 10
    /// How long a stream of events may be silent. Proxies close idle responses, often after a minute.
    private static let commentInterval: Duration = .seconds(15)

    // MARK: New readers

    /// Why the node takes no further reader; nil if it has room for one.
    var refusalOfReader: String? {
        guard readers.all.count >= FeedReaders.maxCount else { return nil }
        return "\(FeedReaders.maxCount) clients are reading this node's feed, the most allowed; try again later, or "
            + "read from another node"
    }

    func position(of start: FeedStart) throws(UnknownCursor) -> Int {
        try cursors.position(of: start, in: node.pool, storedCount: node.storedCount)
    }

    /// Handles SUBSCRIBE. It gets an answer only if it fails.
    func subscribe(_ link: LinkID, from start: FeedStart) {
        // The client's earlier transactions get their answers first, and come before `now`.
        if !node.batch.isEmpty { commitTransactions() }
        guard let connection = transport.connection(link.number) else { return }
        readers.remove(connection.id)
        if let reason = refusalOfReader {
            connection.send(text: MessageEncoder.error(code: "unavailable", info: reason))
            return
        }
        do {
            let position = try position(of: start)
            readers.add(FeedReader(connection, format: .messages, positions: position..<Int.max, now: loop.now))
        } catch {
            connection.send(text: MessageEncoder.error(code: UnknownCursor.code, info: error.description))
        }
    }

    /// Starts to send new transactions to a naive peer without an address.
    ///
    /// Such a peer reads the feed, and does not get pushes. A push is dropped if the peer is slow, and a naive peer
    /// cannot ask for what it has missed.
    func openTunnel(_ link: LinkID) {
        if !node.batch.isEmpty { commitTransactions() }
        guard let connection = transport.connection(link.number), readers[connection.id] == nil else { return }
        let positions = node.storedCount..<Int.max
        readers.add(FeedReader(connection, format: .plainMessages, positions: positions, now: loop.now))
    }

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

    // MARK: Sending

    /// Sends one piece to each reader that is behind and whose socket has room. Call this after the turn's batch.
    ///
    /// - Returns: whether another turn has to follow at once.
    func continueFeeds() -> Bool {
        // Ending a response removes its reader, so go through a copy.
        let waiting = readers.all
        let firstInLine = readers.firstInLine
        // Asking for this copies the whole node, which is too slow to do for each reader.
        let storedCount = node.storedCount
        var firstPostponed: Int?
        var pieces: [FeedPiece] = []
        var hasMoreToSend = false
        for step in waiting.indices {
            let index = (firstInLine + step) % waiting.count
            let reader = waiting[index]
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
        if wanted.isEmpty {
            if reader.format == .events, loop.now - reader.lastSentAt >= Self.commentInterval {
                reader.sendComment(now: loop.now)
            }
        } else if let shared = pieces.last(where: { $0.wanted == wanted && $0.format == reader.format }) {
            reader.send(shared, now: loop.now)
        } else {
            guard pieces.reduce(0, { $0 + $1.output.count }) < Self.feedBytesPerTurn else { return false }
            do {
                let piece = try feedPiece(wanted, as: reader.format)
                pieces.append(piece)
                reader.send(piece, now: loop.now)
            } catch {
                poolCannotBeRead(error)
                reader.connection.drop()
            }
        }
        if reader.isDone { reader.connection.endStream() }
        return true
    }

    /// Encodes the first of these stored transactions, and as many more as fit into a piece.
    func feedPiece(_ wanted: Range<Int>, as format: FeedFormat) throws(SystemCallError) -> FeedPiece {
        let start = cursors.cursor(at: wanted.lowerBound, in: node.pool)
        return try FeedPiece(wanted, from: start, as: format, in: node.pool) { offset, count throws(SystemCallError) in
            try readPool(at: offset, count: count)
        }
    }
}
