import Gossip
import Posix
import Transport

/// Why a reader cannot start.
enum FeedRefusal: Error, CustomStringConvertible {
    case unknownCursor(UnknownCursor)
    case tooManyReaders
    case unreadable(SystemCallError)

    var code: String { if case .unknownCursor = self { UnknownCursor.code } else { "unavailable" } }
    var status: Int { if case .unknownCursor = self { 409 } else { 503 } }

    var description: String {
        switch self {
        case .unknownCursor(let error):
            error.description
        case .tooManyReaders:
            "\(FeedReaders.maxCount) clients are reading this node's feed, the most allowed; try again later, or read "
                + "from another node"
        case .unreadable(let error):
            "cannot read transactions.json: \(error)"
        }
    }
}

/// Admits the readers of the feed.
extension Worker {
    var hasRoomForReader: Bool { readers.count < FeedReaders.maxCount }

    /// Finds the position at which a reader starts. The answer comes in a later turn if that takes a search, and never
    /// if the connection ends before.
    func locate(
        _ start: FeedStart,
        _ filter: FeedFilter?,
        for connection: UInt64,
        then answer: @escaping (Result<Int, FeedRefusal>) -> Void
    ) {
        if case .last(let count) = start, count > 0, let filter {
            let search = FeedSearch(forLast: count, matching: filter, before: node.storedCount, for: connection) {
                answer($0.mapError(FeedRefusal.unreadable))
            }
            return readers.searches.append(search)
        }
        let position = Result { () throws(UnknownCursor) in
            try cursors.position(of: start, in: node.pool, storedCount: node.storedCount, formerIDs: node.formerIDs)
        }
        answer(position.mapError(FeedRefusal.unknownCursor))
    }

    /// Takes one step of the search that has waited longest.
    func continueSearches() {
        guard !readers.searches.isEmpty else { return }
        let search = readers.searches.removeFirst()
        do {
            let start = try search.step(in: node.pool) { offset, count throws(SystemCallError) in
                try readPool(at: offset, count: count)
            }
            if let start { search.finish(.success(start)) } else { readers.searches.append(search) }
        } catch {
            poolCannotBeRead(error)
            search.finish(.failure(error))
        }
    }

    // MARK: Over WebSocket

    /// Handles SUBSCRIBE.
    func subscribe(_ link: LinkID, _ subscription: Subscription) {
        // The client's earlier transactions come before `now`.
        if !node.batch.isEmpty { commitTransactions() }
        guard let connection = transport.connection(link.number) else { return }
        readers.remove(connection.id)
        let refuse = { (refusal: FeedRefusal) in
            connection.send(text: MessageEncoder.error(code: refusal.code, info: refusal.description))
        }
        guard hasRoomForReader else { return refuse(.tooManyReaders) }
        locate(subscription.start, subscription.filter, for: connection.id) { [unowned self] result in
            switch result {
            case .failure(let refusal):
                refuse(refusal)
            case .success(let start):
                let (positions, filter) = (start..<Int.max, subscription.filter)
                let reader = FeedReader(
                    connection,
                    format: .messages,
                    positions: positions,
                    filter: filter,
                    now: loop.now
                )
                reader.caughtUpNotice = FeedReader.CaughtUpNotice(ignoredFields: subscription.ignoredFields)
                readers.add(reader)
            }
        }
    }

    /// Starts to send new transactions to a naive peer without an address.
    ///
    /// Such a peer reads the feed, and does not get pushes. A push is dropped if the peer is slow, and a naive peer
    /// cannot ask for what it has missed.
    func openTunnel(_ link: LinkID) {
        if !node.batch.isEmpty { commitTransactions() }
        guard let connection = transport.connection(link.number), readers[connection.id] == nil else { return }
        guard hasRoomForReader else { return connection.close(.tryAgainLater, reason: "too many readers") }
        let positions = node.storedCount..<Int.max
        readers.add(FeedReader(connection, format: .plainMessages, positions: positions, now: loop.now))
    }
}
