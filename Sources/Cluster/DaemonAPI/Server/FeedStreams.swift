import Basics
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
    /// Returns whether the cluster may have transactions that the client wants, and that the node lacks.
    private let mayMissTransactions: () -> Bool
    /// Where the next piece starts.
    private var next: FeedStart
    /// Why the feed does not start at the client's cursor.
    private var refusal: String?
    /// The cursor after the last piece; nil until the response has begun.
    private var cursor: FeedCursor?
    /// How many more transactions the client wants.
    private var wanted: Int
    /// The position at which the response ends.
    private var end = Int.max
    /// The position at which the client has caught up; nil if it has been told, or does not want to be.
    private var caughtUpPosition: Int?
    /// Whether the node had further transactions after the last piece.
    private var isBehind = true
    private var isAsking = false
    private var lastSentAt = Instant.distantFuture
    private(set) var isOver = false

    /// - Parameter refusal: why the feed starts at the request's `restart`; nil to start where the client has asked.
    init(
        _ request: FeedRequest,
        refusal: String?,
        from source: ControlServer.PoolOwner,
        to connection: Connection,
        fields: HTTPFields,
        _ reply: Reply,
        mayMissTransactions: @escaping () -> Bool
    ) {
        self.request = request
        self.refusal = refusal
        self.source = source
        self.connection = connection
        self.fields = fields
        self.reply = reply
        self.mayMissTransactions = mayMissTransactions
        next = refusal == nil ? request.start : request.restart ?? .first
        wanted = request.limit
    }

    /// When a stream of events needs a comment.
    var commentDeadline: Instant {
        request.wantsEvents && cursor != nil ? lastSentAt + FeedFormat.commentInterval : .distantFuture
    }

    /// Asks for the next piece if it is time. A node reports its pool shortly after each change, so the count in its
    /// last report tells when there is something new.
    func advance(isClusterGoingDown: Bool) {
        let member = source.node.driver.member
        let hasNews = isBehind || member?.pool?.transactions ?? 0 > cursor?.position ?? 0
        // The client has everything, and there will never be more.
        if source.questions.isClosed, isClusterGoingDown, !hasNews {
            // Other nodes may still report their last pools. If those differ, the daemon's exit cuts the response off.
            if !mayMissTransactions() { complete() }
            return
        }
        if source.questions.isClosed || source.node.state == .paused { return fail(source.node.notReady) }
        if commentDeadline <= source.node.loop.now { send(connection.backlog == 0 ? FeedFormat.comment : []) }
        noteIfCaughtUp()
        guard hasNews, !isAsking, connection.backlog == 0 else { return }
        isAsking = true
        source.questions.ask(.readFeed(question)) { [weak self] in self?.received($0, $1) }
    }

    private var question: FeedQuestion {
        let since: String? = if case .after(let cursor) = next { cursor } else { nil }
        let last: Int? = if case .last(let count) = next { count } else { nil }
        let match = request.filter?.text
        return FeedQuestion(
            since: since,
            last: last,
            match: match,
            limit: wanted,
            end: end,
            asEvents: request.wantsEvents
        )
    }

    private func received(_ answer: PoolAnswer, _ bytes: UnsafeRawBufferPointer) {
        isAsking = false
        guard !isOver else { return }
        if case .refused(let error) = answer {
            guard error.code == .unknownCursor, cursor == nil, let restart = request.restart else { return fail(error) }
            refusal = error.message.plain
            next = restart
            return
        }
        guard case .piece(let start, let last, let count, let remaining) = answer, let first = FeedCursor(start),
            let reached = FeedCursor(last)
        else {
            return fail(APIError(.internalError, "\(node: source.node.name) has not answered with a piece of its feed"))
        }
        if cursor == nil { begin(at: first, storedCount: reached.position + remaining) }
        connection.stream(bytes)
        lastSentAt = source.node.loop.now
        cursor = reached
        next = .after(last)
        wanted -= count
        isBehind = remaining > 0
        noteIfCaughtUp()
        if wanted == 0 || reached.position >= end { complete() }
    }

    private func begin(at start: FeedCursor, storedCount: Int) {
        if !request.follows { end = storedCount }
        if request.wantsCaughtUp { caughtUpPosition = storedCount }
        var fields = fields
        fields.add(FeedRequest.startField, start.description)
        fields.add("Feed-Node", source.node.name.text)
        connection.beginStream(fields, isFinite: !request.follows, allowingPauses: true)
        send(request.preamble(at: start, refusal: refusal))
    }

    private func noteIfCaughtUp() {
        guard let cursor, let position = caughtUpPosition else { return }
        if let member = source.node.driver.member, member.catchingUpTo != nil {
            // The client has not caught up before its node has.
            caughtUpPosition = max(position, member.pool?.transactions ?? 0)
        } else if cursor.position >= position {
            caughtUpPosition = nil
            send(request.format.caughtUp(at: cursor))
        }
    }

    private func send(_ notice: [UInt8]) {
        connection.stream(notice)
        lastSentAt = source.node.loop.now
    }

    private func complete() {
        isOver = true
        connection.endStream()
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
    private let nextComment: DeadlineTimer

    init(_ loop: EventLoop) {
        nextTurn = DeadlineTimer(loop) {}
        nextComment = DeadlineTimer(loop) {}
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
        if !nextComment.isSet, let next = streams.values.lazy.map(\.commentDeadline).min() { nextComment.set(to: next) }
    }

    func ended(_ connection: Connection) {
        streams[connection.id] = nil
    }
}
