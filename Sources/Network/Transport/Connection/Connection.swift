import Basics
import EventLoop
import Posix
import WebSocket

/// A stream connection. An accepted one serves HTTP and can be upgraded to WebSocket; a dialled one carries a WebSocket
/// session or HTTP requests.
///
/// The connection reads bytes into a buffer that it shares with the transport's other connections, and passes them to
/// the parsers of HTTP1 or to `WebSocketSession`. It queues its output and writes it once, at the end of the loop's turn.
/// The loop calls `ready` for events of the socket, `flush` at the end of the turn, and `timerFired` for timeouts.
package final class Connection: EventSource {
    enum Phase: Equatable {
        /// Waiting for the socket to connect.
        case connecting
        /// A client that has sent its opening handshake.
        case opening
        /// A server that reads a request or waits for the next one.
        case readingRequest
        /// A server whose user has not answered the request yet.
        case answering
        /// A server sending a response of unknown length.
        case streaming
        case webSocket
        /// A client for HTTP requests, idle or waiting for a response.
        case exchanging
        /// Over for the user: writes the queued output, then waits until the other side closes.
        case lingering
        case closed
    }

    /// Unique within the transport, never reused.
    package let id: UInt64
    /// Whether this side dialled.
    package let isDialled: Bool
    /// Where the connection was accepted; nil if this side dialled.
    package let listener: Listener?
    let transport: Transport
    /// Nil until the first address is dialled, and once closed.
    var socket: FileDescriptor?
    var phase: Phase
    var interest: Readiness = .readable

    // State of a single phase is on the heap, so that idle sessions do not pay for it.
    /// The HTTP state of a server, until a WebSocket session has begun and read the bytes that arrived before.
    var exchange: HTTPExchange?
    /// The state of a client until it is connected and its session has begun.
    var dial: DialState?
    /// The state of a client that was dialled for HTTP requests.
    var client: HTTPClient?
    private var ownedSession: Owned<WebSocketSession>?

    /// The bytes that were read from the socket.
    package internal(set) var bytesReceived = 0
    /// Whether the other side has ended its output.
    var inputHasEnded = false

    // Output.
    var output = OutputQueue()
    var sendProgress = SendProgress()
    /// Whether `flush` is scheduled for the end of the turn.
    package internal(set) var isDirty = false
    /// Whether all output is written and this side has ended its output.
    var hasFlushed = false
    /// Whether to stop reading while too much output waits. Off between nodes: two of them could wait for each other
    /// for ever.
    package var pausesWhenCongested = true
    /// Whether to stop reading messages. Set this only briefly, because pings go unanswered meanwhile.
    package var isPaused = false {
        didSet { updateInterest() }
    }
    /// Whether the waiting output has reached the high mark and not yet fallen below the low one. Users should queue no
    /// more payload meanwhile.
    package internal(set) var isCongested = false

    // Timeouts.
    /// The connection's only timer. It may fire early, and is then scheduled again.
    var timer: (id: TimerID, time: Instant)?
    /// The deadline of the current phase: for a request, a response, the next request, or the end of the connection.
    var phaseDeadline = Instant.distantFuture
    /// When the other side stopped reading its waiting output; the distant future while it reads.
    var stalledSince = Instant.distantFuture
    /// When the waiting output exceeded the hard limit; the distant future while it does not.
    var overdueSince = Instant.distantFuture

    /// The name of the node at the other end, if it has proved that it knows the mesh's secret.
    package internal(set) var provenName: String?
    /// The answer of ``isTrusted``, once it is known.
    private var knownTrust: Bool?

    /// Receives this connection's events in place of the transport's delegate, which only learns of its end. The
    /// connection keeps its owner until then.
    package var owner: (any ConnectionOwner)?
    var delegate: (any ConnectionDelegate)? { owner ?? transport.delegate }

    /// Whether the delegate's `ended` was called.
    private(set) var isOver = false

    init(
        id: UInt64,
        socket: consuming FileDescriptor?,
        transport: Transport,
        phase: Phase,
        listener: Listener? = nil,
        exchange: HTTPExchange? = nil,
        dial: DialState? = nil
    ) {
        self.id = id
        self.socket = socket
        self.transport = transport
        self.phase = phase
        self.listener = listener
        self.exchange = exchange
        self.dial = dial
        isDialled = dial != nil
    }

    /// Whether WebSocket messages can be sent.
    package var canSend: Bool { phase == .webSocket && session?.pointee.canSend == true }

    /// The WebSocket session, from its beginning until the connection is released. A pointer lets callers change the
    /// session in place; copying it out and back for each message is expensive.
    var session: UnsafeMutablePointer<WebSocketSession>? { ownedSession?.pointer }

    /// Switches from HTTP to WebSocket.
    func begin(_ session: consuming WebSocketSession) {
        ownedSession = Owned(session)
        exchange?.request = nil
        if exchange?.heldInput.isEmpty == true { exchange = nil }
        dial = nil
        phase = .webSocket
    }

    /// The number of bytes that wait to be written.
    package var backlog: Int { output.count }

    /// The bytes that were written to the socket.
    package var bytesWritten: Int { sendProgress.written }

    /// The bytes that were written to the socket, or wait for it.
    package var bytesSent: Int { sendProgress.written + backlog }

    /// Keeps the system from collecting more than this many bytes that the network has not taken yet. Further output
    /// then waits in ``backlog``, where the user can see it.
    package func limitUnsentBytes(to count: Int) {
        do {
            try socket?.limitUnsentBytes(to: count)
        } catch {
            // Ignore the error: the connection works without the limit, and the next read reports a broken socket.
        }
    }

    /// Returns the process at the other end of a Unix socket; nil if the connection is closed.
    package func peerCredentials() throws(SystemCallError) -> PeerCredentials? {
        try socket?.peerCredentials()
    }

    /// Whether the other side is a process of this machine that needs no credentials; see ``Transport/localTrust``.
    ///
    /// Connections from other addresses than the loopback may come from anywhere, because some container engines forward
    /// them.
    package var isTrusted: Bool {
        let isTrusted = knownTrust ?? findTrust()
        knownTrust = isTrusted
        return isTrusted
    }

    private func findTrust() -> Bool {
        // Without an address, the other side has gone already.
        guard let address = try? socket?.actualPeerAddress() else { return false }
        // Only our own user can use our Unix sockets, such as the supervisor's.
        if case .unix = address { return true }
        guard address.isLoopback else { return false }
        switch transport.localTrust {
        case .everybody: return true
        case .ownUser: return (isDialled ? socket?.hasOwnServer : socket?.hasOwnClient) == true
        case .nobody: return false
        }
    }

    /// Whether the client at the other end of a Unix socket has closed it, so that nobody reads an answer.
    package var isAbandoned: Bool { socket?.isHungUp ?? true }

    package override func ready(_ readiness: Readiness) {
        if phase == .connecting {
            finishConnecting()
            return
        }
        if readiness.contains(.writable) { flush() }
        if !readiness.isDisjoint(with: [.readable, .hangUp, .error]) { readAvailable() }
    }
}

/// Ways to end a connection, from the gentlest to the most abrupt.
extension Connection {
    /// Starts the closing handshake of a WebSocket session. The delegate's `ended` follows when the other side has
    /// answered.
    package func close(_ code: CloseCode, reason: String = "") {
        guard canSend else { return }
        session?.pointee.close(code, reason: reason, at: transport.loop.now)
        rearmTimer()
        markDirty()
    }

    /// Closes the connection at once. Waiting output is lost.
    package func drop() {
        finish(.dropped)
    }

    /// Begins WebSocket's closing handshake, or drops a connection that cannot send one.
    package func hangUp() { canSend ? close(.normal) : drop() }

    /// Makes closing the socket reset the connection, so that neither side keeps its port in TIME_WAIT.
    package func resetWhenClosed() throws(SystemCallError) {
        try socket?.resetWhenClosed()
    }

    /// Ends the connection for its user, then writes the queued output and waits until the other side closes.
    func linger(after end: ConnectionEnd) {
        guard phase != .closed, phase != .lingering else { return }
        phase = .lingering
        phaseDeadline = .distantFuture
        exchange?.request = nil
        exchange?.heldInput = []
        tell(end)
        rearmTimer()
        markDirty()
    }

    /// Closes the socket, and tells the delegate unless it knows.
    func finish(_ end: ConnectionEnd) {
        release()
        tell(end)
    }

    private func tell(_ end: ConnectionEnd) {
        guard !isOver else { return }
        isOver = true
        owner.take()?.ended(self, end)
        transport.delegate?.ended(self, end)
    }

    /// Frees everything but the session, whose buffer may hold the message that the delegate is reading.
    private func release() {
        guard phase != .closed else { return }
        phase = .closed
        cancelTimer()
        endRace()
        transport.loop.deregister(self)
        socket = nil
        exchange?.heldInput = []
        output.removeAll()
        transport.forget(self)
    }
}
