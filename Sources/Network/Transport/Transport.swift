import Basics
import EventLoop
import Posix
import WebSocket

// Transport connects the parsers of HTTP1 and WebSocket to sockets. It owns all connections of a process, and reports
// their events to one ConnectionDelegate.
//
//     Connection/   a Connection reads into the parsers, collects output in an OutputQueue, and keeps its timeouts
//     Server/       an Acceptor makes connections within the limit of its Listener; they answer requests or upgrade
//     Client/       a dialled connection resolves its host, connects, then opens a session or sends requests

/// All connections of a process, on one event loop: HTTP and WebSocket over TCP and Unix sockets, listening and
/// dialling.
package final class Transport {
    package enum LocalTrust {
        case everybody
        /// This user and root. The transport sends nothing to the server of another user, except an offer to prove the
        /// secret.
        case ownUser
        case nobody
    }

    package let loop: EventLoop
    package let limits: TransportLimits
    /// Receives the events of all connections.
    package weak var delegate: (any ConnectionDelegate)?
    /// The mesh's secret, if it has one. Servers on other machines then have to prove that they know it.
    package var secret: MeshSecret?
    /// The processes of this machine that need no credentials (``Connection/isTrusted``).
    package var localTrust = LocalTrust.everybody
    /// Called at the end of each turn, before the connections write: the last chance to queue output for this turn.
    package var turnEnds: (() -> Void)?
    /// Logs errors that belong to no connection.
    package var report: (String) -> Void = { _ in }

    /// The WebSocket limits, shared by all sessions.
    let sessionLimits: SharedLimits
    /// The buffer that all connections read into, one after the other.
    let receiveBuffer: UnsafeMutableRawBufferPointer
    let spareChunks = SpareChunks()
    var maskingKeys = BufferedRandomGenerator()
    var date = DateField()
    var dirty: [Connection] = []
    private lazy var resolver = NameResolver(loop: loop)
    private var connections: [UInt64: Connection] = [:]
    private var acceptors: [Acceptor] = []
    /// The listener of all sockets that are given no other.
    package let mainListener: Listener
    /// Counts the clients that a listener has refused, so that they take none of its places.
    private lazy var refusedListener = Listener(maxConnections: 0)
    private var nextID: UInt64 = 1

    private static let receiveBytes = 64 * 1024

    /// Creates a transport without connections. It sets the loop's ``EventLoop/endOfTurn``.
    package init(loop: EventLoop, limits: TransportLimits = TransportLimits()) {
        self.loop = loop
        self.limits = limits
        sessionLimits = SharedLimits(limits.webSocket)
        mainListener = Listener(
            maxConnections: limits.acceptedConnections,
            reservedConnections: limits.reservedConnections
        )
        receiveBuffer = .allocate(byteCount: Self.receiveBytes, alignment: 64)
        loop.endOfTurn = { [weak self] in self?.endTurn() }
    }

    deinit {
        receiveBuffer.deallocate()
    }

    /// Returns the open connection with this id.
    package func connection(_ id: UInt64) -> Connection? {
        connections[id]
    }

    /// The number of open connections, including lingering ones.
    package var connectionCount: Int { connections.count }

    /// Returns a random masking key.
    package func makeMaskingKey() -> MaskingKey {
        MaskingKey(using: &maskingKeys)
    }

    // MARK: Listening

    /// Listens on a TCP address and returns it, with the port that the system chose for port 0.
    ///
    /// - Parameter listener: counts the connections; nil for ``mainListener``.
    @discardableResult
    package func listen(on address: SocketAddress, at listener: Listener? = nil) throws(SystemCallError)
        -> SocketAddress
    {
        let socket = try StreamSocket.listen(on: address)
        let acceptor = try Acceptor(socket, isTCP: true, listener: listener ?? mainListener, transport: self)
        let bound = try acceptor.localAddress()
        acceptors.append(acceptor)
        return bound
    }

    /// Listens on the same port of all loopback addresses, so that `localhost` leads here however it is resolved.
    ///
    /// - Parameter port: 0 lets the system pick one, which may turn out to be taken on the second address.
    /// - Returns: the port.
    @discardableResult
    package func listen(onLoopbacks port: UInt16, at listener: Listener) throws(SystemCallError) -> UInt16 {
        do {
            let port = try listen(on: SocketAddress.loopbacks(port: port)[0], at: listener).port ?? port
            for address in SocketAddress.loopbacks(port: port).dropFirst() { try listen(on: address, at: listener) }
            return port
        } catch {
            stopListening(at: listener)
            throw error
        }
    }

    /// Listens on a Unix socket that only this user can connect to.
    package func listen(privatelyAt path: String) throws(SystemCallError) {
        let socket = try StreamSocket.listenPrivately(at: path)
        acceptors.append(try Acceptor(socket, isTCP: false, listener: mainListener, transport: self))
    }

    /// Whether the kernel tells which user is at the other end of a connection. Ask after listening.
    package var canTellUsers: Bool { acceptors.first(where: \.isTCP)?.revealsUser ?? AcceptQueue.isSupported }

    /// Stops accepting connections, at one listener or everywhere. Open ones stay.
    package func stopListening(at listener: Listener? = nil) {
        let stopped = acceptors.filter { listener == nil || $0.listener === listener }
        for acceptor in stopped { acceptor.stop() }
        acceptors.removeAll { acceptor in stopped.contains { $0 === acceptor } }
    }

    func adopt(_ socket: consuming FileDescriptor, isTCP: Bool, at listener: Listener) {
        let refusal = listener.refusal(socket)
        let listener = refusal == nil ? listener : refusedListener
        if listener.connections >= listener.maxConnections, listener.reservedConnections > 0 || listener.isPatient {
            dropIdleConnection(at: listener)
        }
        let isTooMany = listener.isFull
        guard listener.connections < listener.maxConnections + listener.reservedConnections + limits.refusedConnections
        else {
            return
        }
        let number = socket.rawValue
        let exchange = HTTPExchange(limits: limits.http)
        let connection = Connection(
            id: takeID(),
            socket: socket,
            transport: self,
            phase: .readingRequest,
            listener: listener,
            exchange: exchange
        )
        do {
            try loop.register(number, source: connection, interest: .readable)
        } catch {
            report("cannot watch an accepted connection: \(error)")
            return
        }
        connections[connection.id] = connection
        listener.connections += 1
        if isTCP { connection.setNoDelay() }
        if let refusal {
            connection.refuse(status: 403, message: refusal, end: .dropped)
        } else if isTooMany {
            let message = "\(listener.maxConnections) connections are open, the most allowed; try again later"
            connection.refuse(status: 503, message: message, end: .dropped)
        } else {
            connection.expectRequest()
        }
    }

    /// Drops the oldest connection that waits for a request, so that a flood of them keeps nobody out. A patient
    /// listener drops only connections that have not sent anything yet.
    private func dropIdleConnection(at listener: Listener) {
        var idle = connections.values.filter { $0.listener === listener && $0.phase == .readingRequest }
        if listener.isPatient { idle.removeAll { $0.bytesReceived > 0 } }
        idle.min { $0.id < $1.id }?.drop()
    }

    // MARK: Dialling

    /// Dials a WebSocket session. The delegate's `opened` or `ended` reports the result, never before this returns.
    ///
    /// - Parameters:
    ///   - addresses: where to connect, if not to the URL's host and port.
    ///   - firstMessage: a text message to send first. The opening request contains it if it is short. So do not pass a
    ///     message that only members of a mesh with a secret may read: the server has proved nothing yet.
    package func dial(
        _ url: WebSocketURL,
        via addresses: [SocketAddress]? = nil,
        fields: [(name: String, value: String)] = [],
        firstMessage: [UInt8]? = nil
    )
        -> Connection
    {
        let early = firstMessage.flatMap(FirstMessage.fieldValue).map { [(name: FirstMessage.field, value: $0)] } ?? []
        let handshake = ClientHandshake(to: url, fields: fields + early, secret: secret, using: &maskingKeys)
        let connection = addresses.map { dial($0, handshake) } ?? dial(url, handshake)
        connection.dial?.firstMessage = firstMessage
        return connection
    }

    /// Dials a WebSocket session over a Unix socket.
    package func dial(unixPath: String, target: String) -> Connection {
        let handshake = ClientHandshake(host: "localhost", path: target, using: &maskingKeys)
        return dial([.unix(path: unixPath)], handshake)
    }

    /// Dials a connection for HTTP requests. The first request may be sent at once; the delegate's `opened` follows
    /// when the connection is established.
    package func dial(requestsTo url: WebSocketURL, via addresses: [SocketAddress]? = nil) -> Connection {
        let connection = addresses.map { dial($0, nil) } ?? dial(url, nil)
        connection.client = HTTPClient(limits: limits.http)
        return connection
    }

    /// Looks up the addresses of a URL's host. The answer comes in a later turn, and is empty if the lookup fails.
    package func lookUp(_ url: WebSocketURL, answer: @escaping ([SocketAddress]) -> Void) {
        let candidates = HostAddresses.candidates(for: url)
        if candidates.isEmpty {
            resolver.find(url.host, port: url.port, isWanted: { true }) { answer((try? $0.get()) ?? []) }
        } else {
            loop.schedule(at: loop.now) { answer(candidates) }
        }
    }

    /// Dials a host. Its name is looked up at each call, because the host's address may change.
    private func dial(_ url: WebSocketURL, _ handshake: ClientHandshake?) -> Connection {
        let candidates = HostAddresses.candidates(for: url)
        if !candidates.isEmpty { return dial(candidates, handshake) }
        let connection = makeDialler(to: [], handshake)
        resolver.find(url.host, port: url.port, isWanted: { [weak connection] in connection?.phase == .connecting }) {
            [weak connection] answer in
            guard let connection, connection.phase == .connecting else { return }
            connection.found(answer)
        }
        return connection
    }

    private func dial(_ candidates: [SocketAddress], _ handshake: ClientHandshake?) -> Connection {
        let connection = makeDialler(to: candidates, handshake)
        loop.schedule(at: loop.now) { [weak connection] in
            guard let connection, connection.phase == .connecting else { return }
            connection.connectToNextCandidate()
        }
        return connection
    }

    /// Creates a connection that does not connect yet.
    private func makeDialler(to candidates: [SocketAddress], _ handshake: ClientHandshake?) -> Connection {
        // The dial's timeout uses the clock, because `loop.now` does not advance while the caller blocks.
        let state = DialState(candidates, handshake, limits: limits.http, at: MonotonicClock.now())
        let connection = Connection(id: takeID(), socket: nil, transport: self, phase: .connecting, dial: state)
        connections[connection.id] = connection
        connection.rearmTimer()
        return connection
    }

    // MARK: Turns

    private func endTurn() {
        turnEnds?()
        flush()
    }

    /// Writes the output that the connections have queued. Call this only from ``turnEnds``.
    package func flush() {
        // Writing may end a connection, whose user may then queue more output: write that in the same turn.
        while !dirty.isEmpty {
            let writing = dirty
            dirty.removeAll(keepingCapacity: true)
            for connection in writing { connection.flush() }
        }
    }

    /// Runs the loop until all queued output is written, or the deadline has passed: for a process about to exit.
    package func writeRest(until deadline: Instant) throws(SystemCallError) {
        while connections.values.contains(where: { !$0.output.isEmpty }), MonotonicClock.now() < deadline {
            try loop.turn(until: deadline)
        }
    }

    func forget(_ connection: Connection) {
        guard connections.removeValue(forKey: connection.id) != nil else { return }
        connection.listener?.connections -= 1
    }

    /// Returns an id that no connection of this transport has had or will get.
    package func takeID() -> UInt64 {
        defer { nextID += 1 }
        return nextID
    }
}

/// Random numbers from the kernel, fetched 64 at a time: otherwise each masking key would cost a system call.
struct BufferedRandomGenerator: RandomNumberGenerator {
    private var words: [UInt64] = []

    private static let wordsPerCall = 64

    mutating func next() -> UInt64 {
        if let word = words.popLast() { return word }
        refill()
        return words.removeLast()
    }

    private mutating func refill() {
        do {
            let bytes = try RandomBytes.make(count: Self.wordsPerCall * MemoryLayout<UInt64>.size)
            bytes.withUnsafeBytes { words.append(contentsOf: $0.bindMemory(to: UInt64.self)) }
        } catch {
            preconditionFailure("getrandom never fails once the system is up: \(error)")
        }
    }
}
