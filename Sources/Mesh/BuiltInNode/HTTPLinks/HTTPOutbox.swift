import Basics

/// The queue of requests for one HTTP link, which sends one request at a time.
///
/// While one request is in progress, messages for a native peer are combined into the next request. A busy link
/// therefore carries many messages per request, and an idle link sends each message without delay.
struct HTTPOutbox {
    /// Backlog in bytes at which the link becomes congested.
    let highMark: Int
    /// Backlog in bytes below which the link is no longer congested.
    let lowMark: Int
    /// The request that has been sent but not answered.
    private(set) var inFlight: HTTPPost?
    /// Bytes of all requests that are waiting or in progress.
    private(set) var backlog = 0
    /// Bytes of all requests that were answered.
    private(set) var deliveredBytes = 0
    /// Whether to hold back transactions: the backlog has reached ``highMark`` and not yet fallen below ``lowMark``.
    private(set) var isCongested = false
    private var waiting = FIFOQueue<HTTPPost>()

    /// Size in bytes at which a request takes no further messages.
    static let maxBatchBytes = 256 * 1024

    init(highMark: Int, lowMark: Int) {
        self.highMark = highMark
        self.lowMark = lowMark
    }

    /// Whether no request is waiting or in progress.
    var isIdle: Bool { inFlight == nil && waiting.isEmpty }

    /// Queues a message, whose bytes `write` appends to the body of a request.
    ///
    /// - Parameter isBatched: whether the message may share a request with others. Only native peers accept several
    ///   messages in one request.
    mutating func append(_ purpose: HTTPPost.Purpose, isBatched: Bool, _ write: (inout [UInt8]) -> Void) {
        let hasRoom = waiting.last.map { $0.purpose == purpose && $0.body.count < Self.maxBatchBytes } ?? false
        let isShared = isBatched && hasRoom
        if !isShared { waiting.append(HTTPPost(purpose: purpose, body: [])) }
        var added = 0
        waiting.modifyLast { post in
            let before = post.body.count
            if isShared { post.body.append(0x0A) }
            write(&post.body)
            added = post.body.count - before
        }
        backlog += added
        if backlog >= highMark { isCongested = true }
    }

    /// Removes and returns the next request to send; nil if the queue is empty or a request is in progress.
    mutating func next() -> HTTPPost? {
        guard inFlight == nil else { return nil }
        inFlight = waiting.popFirst()
        return inFlight
    }

    /// Records that the peer has answered the current request.
    ///
    /// - Returns: whether the link was congested and now accepts transactions again.
    mutating func delivered() -> Bool {
        let bytes = inFlight?.body.count ?? 0
        backlog -= bytes
        deliveredBytes += bytes
        inFlight = nil
        guard isCongested, backlog < lowMark else { return false }
        isCongested = false
        return true
    }
}

/// One HTTP request of a link, with one message per line.
struct HTTPPost: Equatable {
    enum Purpose {
        /// The HANDSHAKE that opens the link. The response carries the peer's HANDSHAKE.
        case handshake
        /// TRANSACTION messages.
        case broadcast
        /// Messages for native peers only. An empty request checks that the peer is reachable.
        case gossip
        /// Tells a native peer that the link has ended.
        case close
    }

    var purpose: Purpose
    var body: [UInt8]

    var method: String {
        switch purpose {
        case .handshake, .broadcast, .gossip: "POST"
        case .close: "DELETE"
        }
    }

    var path: String {
        switch purpose {
        case .handshake: "/handshake"
        case .broadcast: "/broadcast"
        case .gossip, .close: "/gossip"
        }
    }
}
