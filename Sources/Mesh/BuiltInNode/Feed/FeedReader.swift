import Basics
import Gossip
import Transport

// Programs read a node's transactions from its *feed*: all stored transactions, in the order of the pool file.
//
//     FeedReader       one client's place in the feed
//     FeedPiece        reads the next transactions from the file, and encodes them
//     FeedSearch       finds the start of a reader that wants the last transactions with certain values
//     Worker+Readers   admits readers
//     Worker+Feed      sends each reader a piece at the end of a turn
//
// Cursors, requests and formats are in Gossip/Feed, because the daemon and the commands need them too.

/// A client that reads the feed, over HTTP or WebSocket.
///
/// Nothing is queued for a reader. It has only a position, and gets its next piece once its socket has taken the previous
/// one. So replaying and following are the same thing, and a slow reader holds one piece of memory at most.
final class FeedReader {
    /// The notice that the reader has caught up, until it is sent.
    struct CaughtUpNotice {
        var ignoredFields: [String] = []
        /// The position from which on it is due; nil while the node itself is catching up.
        var position: Int?
    }

    let connection: Connection
    let format: FeedFormat
    private let filter: FeedFilter?
    /// The position of the next transaction to send.
    private(set) var position: Int
    /// The position at which the response ends; `Int.max` for a reader that follows.
    private let end: Int
    /// How many more transactions the reader wants.
    private(set) var limit: Int
    var caughtUpNotice: CaughtUpNotice?
    /// The positions of transactions that a naive peer has sent itself, and does not get back.
    private var ownTransactions = FIFOQueue<Range<Int>>()
    /// How many bytes the connection has sent, up to the end of the last piece.
    private var endOfLastPiece = 0
    private(set) var lastSentAt: Instant

    init(
        _ connection: Connection,
        format: FeedFormat,
        positions: Range<Int>,
        filter: FeedFilter? = nil,
        limit: Int = .max,
        now: Instant
    ) {
        self.connection = connection
        self.format = format
        self.filter = filter
        self.limit = limit
        position = positions.lowerBound
        end = positions.upperBound
        lastSentAt = now
    }

    var isDone: Bool { position >= end || limit == 0 }

    /// Whether the socket has not taken all of the last piece yet.
    var isBlocked: Bool { connection.bytesWritten < endOfLastPiece }

    /// Returns the positions that the reader should get next; an empty range if it is up to date.
    func wantedPositions(storedCount: Int) -> Range<Int> {
        let nextOwn = ownTransactions.first?.lowerBound ?? .max
        return position..<(isDone ? position : min(end, storedCount, nextOwn))
    }

    func request(for positions: Range<Int>) -> FeedPiece.Request {
        FeedPiece.Request(positions: positions, format: format, filter: filter)
    }

    func send(_ piece: FeedPiece, now: Instant) {
        if format.isWebSocket { connection.send(frames: piece.output) } else { connection.stream(piece.output.bytes) }
        sent(at: now)
        position = piece.end.position
        limit -= piece.count
        skipOwnTransactions()
    }

    /// Sends something other than a transaction.
    func send(notice: [UInt8], now: Instant) {
        if format.isWebSocket { connection.send(text: notice) } else { connection.stream(notice) }
        sent(at: now)
    }

    private func sent(at now: Instant) {
        endOfLastPiece = connection.bytesSent
        lastSentAt = now
    }

    /// Leaves out the transaction at this position, which is the newest in the pool so far.
    func leaveOut(_ own: Int) {
        if ownTransactions.last?.upperBound == own {
            ownTransactions.modifyLast { $0 = $0.lowerBound..<own + 1 }
        } else {
            ownTransactions.append(own..<own + 1)
        }
        skipOwnTransactions()
    }

    private func skipOwnTransactions() {
        if ownTransactions.first?.lowerBound == position, let own = ownTransactions.popFirst() {
            position = own.upperBound
        }
    }
}

/// The readers of a node's feed.
struct FeedReaders {
    /// The most readers at a time. That leaves half of the node's connections to peers and writers.
    static let maxCount = 512

    private(set) var all: [FeedReader] = []
    private var byConnection: [UInt64: FeedReader] = [:]
    /// The readers whose start is still being searched for. They take turns.
    var searches: [FeedSearch] = []
    /// The index in ``all`` of the reader that is served first in the next turn.
    var firstInLine = 0
    /// Whether any reader is a naive peer without an address.
    var hasPeers: Bool { peerCount > 0 }
    private var peerCount = 0

    var count: Int { all.count + searches.count }

    subscript(connection: UInt64) -> FeedReader? { byConnection[connection] }

    /// Adds a reader. It replaces an earlier one on the same connection.
    mutating func add(_ reader: FeedReader) {
        remove(reader.connection.id)
        all.append(reader)
        byConnection[reader.connection.id] = reader
        if reader.format == .plainMessages { peerCount += 1 }
    }

    mutating func remove(_ connection: UInt64) {
        searches.removeAll { $0.connection == connection }
        guard let reader = byConnection.removeValue(forKey: connection) else { return }
        all.removeAll { $0 === reader }
        if reader.format == .plainMessages { peerCount -= 1 }
    }
}
