import ControlAPI
import EventLoop
import Gossip
import HTTP1
import Transport

/// Passes one node's feed on to a client of the control socket.
///
/// It asks the node for the next piece only when the client has taken the previous one. So a slow client is served from
/// the node's file, and holds one piece of the daemon's memory at most.
final class FeedStream {
    let connection: Connection
    private let request: FeedRequest
    private let source: ControlServer.PoolOwner
    private let fields: HTTPFields
    private let reply: Reply
    /// The cursor after the last piece; nil until the response has begun.
    private var cursor: FeedCursor?
    /// How many more transactions the client wants.
    private var wanted: Int
    /// Whether the node had further transactions after the last piece.
    private var isBehind = true
    private var isAsking = false
    private(set) var isOver = false

    init(
        _ request: FeedRequest,
        from source: ControlServer.PoolOwner,
        to connection: Connection,
        fields: HTTPFields,
        _ reply: Reply
    ) {
        self.request = request
        self.source = source
        self.connection = connection
        self.fields = fields
        self.reply = reply
        wanted = request.limit
    }

    /// Asks for the next piece if it is time. A node reports its pool shortly after each change, so the count in its
    /// last report tells when there is something new.
    func advance(isClusterGoingDown: Bool) {
        let reportedCount = source.node.driver.member?.pool?.transactions ?? 0
        let hasNews = isBehind || reportedCount > cursor?.position ?? 0
        // The client has everything, and there will never be more.
        if source.questions.isClosed, isClusterGoingDown, !hasNews { return complete() }
        if source.questions.isClosed || source.node.state == .paused { return fail(source.node.notReady) }
        guard hasNews, !isAsking, connection.backlog == 0 else { return }
        isAsking = true
        let since = cursor?.description ?? request.start.text
        source.questions.ask(.readFeed(since: since, limit: wanted, asEvents: request.wantsEvents)) { [weak self] in
            self?.received($0, $1)
        }
    }

    private func received(_ answer: PoolAnswer, _ bytes: UnsafeRawBufferPointer) {
        isAsking = false
        guard !isOver else { return }
        if case .refused(let error) = answer { return fail(error) }
        guard case .piece(let start, let end, let count, let remaining) = answer, let next = FeedCursor(end) else {
            return fail(APIError(.internalError, "\(node: source.node.name) has not answered with a piece of its feed"))
        }
        if cursor == nil { begin(at: start, available: count + remaining) }
        connection.stream(bytes)
        cursor = next
        wanted -= count
        isBehind = remaining > 0
        if wanted == 0 { complete() }
    }

    private func complete() {
        isOver = true
        connection.endStream()
    }

    private func begin(at start: String, available: Int) {
        if !request.follows { wanted = min(wanted, available) }
        var fields = fields
        fields.add(FeedRequest.startField, start)
        fields.add("Feed-Node", source.node.name)
        connection.beginStream(fields, allowingPauses: true)
        connection.stream(request.preamble(at: start))
    }

    /// Answers with the error. If the response has begun, cuts it off, so that the client cannot take it for complete.
    private func fail(_ error: APIError) {
        isOver = true
        if cursor == nil { reply.fail(error) } else { connection.drop() }
    }
}

/// The clients that read a feed over the control socket.
final class FeedStreams {
    /// The most clients at a time. Together with the followers of events and logs, they leave connections for commands.
    private static let maxStreams = 128

    private var streams: [UInt64: FeedStream] = [:]
    private let nextTurn: DeadlineTimer

    init(_ loop: EventLoop) {
        nextTurn = DeadlineTimer(loop) {}
    }

    func add(_ stream: FeedStream) throws(APIError) {
        guard streams.count < Self.maxStreams else {
            throw APIError(
                .unavailable,
                "\(Self.maxStreams) clients are reading a feed at the control socket, the most allowed; try again later, "
                    + "or read /feed at a node's port"
            )
        }
        streams[stream.connection.id] = stream
    }

    /// Call this at the end of each turn.
    func turnEnded(isClusterGoingDown: Bool) {
        for (id, stream) in streams {
            if !stream.isOver { stream.advance(isClusterGoingDown: isClusterGoingDown) }
            if stream.isOver {
                streams[id] = nil
            } else if stream.connection.isDirty, !nextTurn.isSet {
                // The piece is written after this call. If the socket takes all of it, no event would follow.
                nextTurn.set(after: .zero)
            }
        }
    }

    func ended(_ connection: Connection) {
        streams[connection.id] = nil
    }
}
