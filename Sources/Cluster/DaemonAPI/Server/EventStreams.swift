import ClusterFiles
import ControlAPI
import Daemon
import EventLoop
import HTTP1
import Transport

/// The clients that follow a log.
///
/// Each gets one portion a turn, and none while it reads too slowly, so that neither a burst nor a slow client delays
/// anybody else. If the log has dropped entries before a client was ready for them, it tells the client so.
final class EventStreams {
    /// The most clients that may follow at a time. Out of ``ClientConnections/maxTotal``, the rest is left for commands.
    static let maxFollowers = 768

    /// A log, and the cursor that the client has named for it.
    typealias Start = (log: any FollowedLog, cursor: Int?)

    /// The place of one client in one log.
    private final class Reader {
        let connection: Connection
        let log: any FollowedLog
        let follows: Bool
        let rate: Int
        /// The last entry that was sent.
        var cursor: Int
        /// The last entry to send; nil for a client that follows, and until the stream has begun.
        var end: Int?
        var hasBegun = false
        /// The cursor that the client has named, if the log has never had it.
        var unknownCursor: Int?

        var isAtEnd: Bool { end.map { cursor >= $0 } ?? false }

        init(_ connection: Connection, _ log: any FollowedLog, after cursor: Int, follows: Bool, rate: Int) {
            self.connection = connection
            self.log = log
            self.cursor = cursor
            self.follows = follows
            self.rate = rate
        }
    }

    /// The readers of each connection.
    private var readers: [UInt64: [Reader]] = [:]
    private let nextTurn: DeadlineTimer

    init(_ loop: EventLoop) {
        nextTurn = DeadlineTimer(loop) {}
    }

    /// Sends the entries after the client's cursor, then new ones until the client disconnects.
    ///
    /// - Parameter rate: how many entries a second the client can use.
    func begin(
        _ request: ControlRequest,
        of logs: [Start],
        on connection: Connection,
        rate: Int
    ) throws(APIError) {
        let follows = request.query.followsEvents
        guard !follows || readers.count < Self.maxFollowers else {
            throw APIError(
                .unavailable,
                "\(readers.count) clients follow events or messages, the most allowed; end some of them"
            )
        }
        let fields = request.fieldsOfStream(type: "text/event-stream")
        for (log, cursor) in logs {
            let named = cursor ?? (follows ? log.lastCursor : 0)
            let isKnown = named <= log.lastCursor
            let reader = Reader(connection, log, after: isKnown ? named : 0, follows: follows, rate: rate)
            if !isKnown { reader.unknownCursor = named }
            readers[connection.id, default: []].append(reader)
            // The stream begins to flow at the end of the turn in which the log is ready.
            log.readerJoined(rate: rate) { [weak self, weak reader] in
                if let reader { self?.begin(reader, with: fields) }
            }
        }
    }

    private func begin(_ reader: Reader, with fields: HTTPFields) {
        guard let stream = readers[reader.connection.id] else { return }
        if !stream.contains(where: \.hasBegun) { reader.connection.beginStream(fields) }
        if let cursor = reader.unknownCursor {
            reader.connection.stream(Array(RecentEvents.warning(ofUnknown: cursor).serverSentText.utf8))
        }
        reader.hasBegun = true
        if !reader.follows { reader.end = reader.log.lastCursor }
    }

    /// Sends each client what is new. Call this at the end of each turn.
    func turnEnded() {
        for stream in readers.values {
            for reader in stream where reader.hasBegun {
                if !reader.connection.isCongested, reader.cursor < reader.log.lastCursor { sendPortion(to: reader) }
            }
            if stream.allSatisfy(\.isAtEnd) { stream.first?.connection.endStream() }
        }
    }

    private func sendPortion(to reader: Reader) {
        let (text, last) = reader.log.portion(after: reader.cursor)
        reader.connection.stream(text)
        reader.cursor = last
        if last < reader.log.lastCursor { wake() }
    }

    /// Causes another turn, after the events that wait now.
    private func wake() {
        if !nextTurn.isSet { nextTurn.set(after: .zero) }
    }

    func drained(_ connection: Connection) {
        if readers[connection.id] != nil { wake() }
    }

    func ended(_ connection: Connection) {
        for reader in readers.removeValue(forKey: connection.id) ?? [] { reader.log.readerLeft(rate: reader.rate) }
    }

    /// Sends all clients the rest and ends their streams.
    func endAll() {
        for reader in readers.values.joined() {
            while reader.hasBegun, reader.cursor < reader.log.lastCursor { sendPortion(to: reader) }
        }
        for stream in readers.values { stream.first?.connection.endStream() }
    }
}
