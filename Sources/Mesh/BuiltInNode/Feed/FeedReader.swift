import Basics
import Gossip
import Transport

// Programs read a node's transactions from its *feed*: all stored transactions, in the order of the pool file.
//
//     FeedReader       one client's place in the feed
//     FeedPiece        reads the next transactions from the file, and encodes them
//     Worker+Feed      admits readers, and sends each a piece at the end of a turn
//
// Cursors, requests and formats are in Gossip/Feed, because the daemon and the commands need them too.

/// A client that reads the feed, over HTTP or WebSocket.
///
/// Nothing is queued for a reader. It has only a position, and gets its next piece once its socket has taken the previous
/// one. So replaying and following are the same thing, and a slow reader holds one piece of memory at most.
final class FeedReader {
    let connection: Connection
    let format: FeedFormat
    /// The position of the next transaction to send.
    private(set) var position: Int
    /// The position at which the response ends; `Int.max` for a reader that follows without a limit.
    private let end: Int
    /// The positions of transactions that a naive peer has sent itself, and does not get back.
    private var ownTransactions = FIFOQueue<Range<Int>>()
    /// How many bytes the connection has sent, up to the end of the last piece.
    private var endOfLastPiece = 0
    private(set) var lastSentAt: Instant

    init(_ connection: Connection, format: FeedFormat, positions: Range<Int>, now: Instant) {
        self.connection = connection
        self.format = format
        position = positions.lowerBound
        end = positions.upperBound
        lastSentAt = now
    }

    var isDone: Bool { position >= end }

    /// Whether the socket has not taken all of the last piece yet.
    var isBlocked: Bool { connection.bytesWritten < endOfLastPiece }

    /// Returns the positions that the reader should get next; an empty range if it is up to date.
    func wantedPositions(storedCount: Int) -> Range<Int> {
        let nextOwn = ownTransactions.first?.lowerBound ?? .max
        return position..<min(end, storedCount, nextOwn)
    }

    func send(_ piece: FeedPiece, now: Instant) {
        if format.isWebSocket { connection.send(frames: piece.output) } else { connection.stream(piece.output.bytes) }
        endOfLastPiece = connection.bytesSent
        lastSentAt = now
        position = piece.end.position
        skipOwnTransactions()
    }

    /// Sends a comment in a stream of events, which the client ignores.
    func sendComment(now: Instant) {
        connection.stream(Array(":\n\n".utf8))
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
    /// The index in ``all`` of the reader that is served first in the next turn.
    var firstInLine = 0
    /// Whether any reader is a naive peer without an address.
    var hasPeers: Bool { peerCount > 0 }
    private var peerCount = 0

    subscript(connection: UInt64) -> FeedReader? { byConnection[connection] }

    /// Adds a reader. It replaces an earlier one on the same connection.
    mutating func add(_ reader: FeedReader) {
        remove(reader.connection.id)
        all.append(reader)
        byConnection[reader.connection.id] = reader
        if reader.format == .plainMessages { peerCount += 1 }
    }

    mutating func remove(_ connection: UInt64) {
        guard let reader = byConnection.removeValue(forKey: connection) else { return }
        all.removeAll { $0 === reader }
        if reader.format == .plainMessages { peerCount -= 1 }
    }
}
