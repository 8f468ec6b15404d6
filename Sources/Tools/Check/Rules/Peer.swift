import Glibc
import JSON
import Posix
import Submitting
import Transport
import WebSocket
import WireCalls

/// A peer of the node that the check plays: it listens at an address, and remembers what arrives there.
final class Peer {
    /// `ws://localhost:40123`.
    let address: String
    let port: UInt16
    /// Where it listens for a copy with a loopback of its own; nil if its address tells.
    let actualAddresses: [SocketAddress]?
    let listener: Listener
    /// Whether it leaves the opening handshake unanswered, like a program that hangs.
    var stallsHandshake = false
    /// Whether the current check is about this peer, so that a finding shows what arrives here.
    var isSubject = true
    /// The connections that were dialled to this address, in order.
    var incoming: [IncomingConnection] = []
    /// How often each transaction of the check has arrived.
    var copies: [Int: Int] = [:]

    init(host: String = "localhost", port: UInt16, actualAddresses: [SocketAddress]? = nil, listener: Listener) {
        address = "ws://\(host):\(port)"
        self.actualAddresses = actualAddresses
        self.port = port
        self.listener = listener
    }

    /// The data of the latest HANDSHAKE; nil if none has arrived.
    var handshake: [String]? { incoming.last { $0.handshake != nil }?.handshake }

    var isLinked: Bool { incoming.contains { $0.isOpen && $0.handshake != nil } }
}

/// A connection that was dialled to a ``Peer``.
final class IncomingConnection {
    let connection: Connection
    /// The node, if it has proved that it knows the mesh's secret.
    var member: MeshSecret.Member?
    /// Whether the opening handshake was answered, and the connection has not ended.
    var isOpen = false
    var hasEnded = false
    /// The data of the first HANDSHAKE.
    var handshake: [String]?
    /// What is wrong with the first message, if it is not a HANDSHAKE.
    var mistake: GossipMistake?
    var hasSent = false

    init(_ connection: Connection) {
        self.connection = connection
    }
}

/// A connection that the check has dialled to a node, as a client or a peer does.
final class Client {
    let connection: Connection
    var isOpen = false
    var hasEnded = false
    var pongCount = 0

    init(_ connection: Connection) {
        self.connection = connection
    }
}

extension NodeCheck {
    private static let maxAttempts = 20
    /// The most connections to a peer, open and closed ones; further ones are refused.
    private static let maxIncoming = 1_000
    /// The ports of peers in a copy with a loopback of its own. They lie above those that Linux hands out.
    private static let portsInCopy: ClosedRange<UInt16> = 62_100...65_535

    /// Starts a peer on a free port.
    func listen() throws(CheckError) -> Peer {
        for _ in 0..<Self.maxAttempts {
            let port = loopback.isPlain ? 0 : UInt16.random(in: Self.portsInCopy)
            do throws(SystemCallError) {
                let actual = loopback.isPlain ? nil : loopback.actualAddresses(of: nil, port: port)
                return try listen(host: "localhost", port: port, actualAddresses: actual)
            } catch {
                guard error.isAddressInUse else { throw .system(error) }
            }
        }
        throw .system(SystemCallError("listen", "a port that is free on both loopbacks", code: EADDRINUSE))
    }

    /// Starts a peer in the place of a node that does not run.
    func listen(as other: CheckedNode) throws(CheckError) -> Peer {
        try checking(listen(host: other.address.host, port: other.address.port, actualAddresses: other.actualAddresses))
    }

    private func listen(host: String, port: UInt16, actualAddresses: [SocketAddress]?) throws(SystemCallError) -> Peer {
        let listener = Listener(maxConnections: 64)
        let bound = try open(listener, port: port, actualAddresses)
        let peer = Peer(host: host, port: bound, actualAddresses: actualAddresses, listener: listener)
        peers.append(peer)
        return peer
    }

    /// Returns the port that nodes have to dial.
    private func open(_ listener: Listener, port: UInt16, _ actual: [SocketAddress]?) throws(SystemCallError) -> UInt16
    {
        guard let actual else { return try transport.listen(onLoopbacks: port, at: listener) }
        for address in actual { try transport.listen(on: address, at: listener) }
        return port
    }

    /// Listens at the address of a peer that has gone away.
    func resume(_ peer: Peer) throws(CheckError) {
        _ = try checking(open(peer.listener, port: peer.port, peer.actualAddresses))
    }

    /// Has a peer stop listening and close its connections.
    ///
    /// - Parameter politely: with the closing handshake, not like a program that was killed.
    func close(_ peer: Peer, politely: Bool) throws(CheckError) {
        transport.stopListening(at: peer.listener)
        for call in peer.incoming where !call.hasEnded {
            if politely, call.isOpen { call.connection.close(.normal) } else { call.connection.drop() }
        }
        _ = try wait { peer.incoming.allSatisfy(\.hasEnded) }
    }

    /// Answers the opening handshakes that a stalling peer has left open.
    func answerHandshakes(of peer: Peer) {
        peer.stallsHandshake = false
        for call in peer.incoming where !call.isOpen && !call.hasEnded { call.connection.upgrade(to: call.member) }
    }

    // MARK: Talking to the node

    /// Connects to a node, which may still be starting.
    func connect(
        to node: CheckedNode? = nil,
        within duration: Duration = NodeCheck.startTimeout
    ) throws(CheckError) -> Client {
        let node = node ?? self.node
        var client = dial(node)
        let isOpen = try wait(duration, lookingEvery: Self.pause) { () throws(CheckError) in
            if client.hasEnded { client = dial(node) }
            return client.isOpen
        }
        guard isOpen else { throw broken("\(node.name) accepts a WebSocket connection at \(node.address)") }
        return client
    }

    func dial(_ node: CheckedNode) -> Client {
        let connection = transport.dial(
            node.address,
            via: node.actualAddresses,
            fields: TransactionClient.fields(presenting: token)
        )
        let client = Client(connection)
        clients[connection.id] = client
        return client
    }

    func send(_ text: [UInt8], on client: Client, _ kind: MessageKind = .text, as name: String? = nil) {
        text.withUnsafeBytes { bytes in
            let isTransaction = name == nil && transactions.number(in: bytes) != nil
            transcript.sent.append(name ?? String(decoding: bytes, as: UTF8.self), isTransaction: isTransaction)
            client.connection.send(kind, bytes)
        }
    }

    /// Names addresses to the node, as a peer does that has just dialled it.
    func sendHandshake(_ addresses: [String], on client: Client, type: String = "HANDSHAKE") {
        let message: JSONValue = ["type": .string(type), "data": .array(addresses.map(JSONValue.string))]
        send(message.bytes(), on: client)
    }

    /// Names a peer to the node in a HANDSHAKE, and waits until the node has dialled it and sent a message.
    ///
    /// - Returns: the addresses in the node's HANDSHAKE.
    @discardableResult
    func introduce(_ peer: Peer, to node: CheckedNode? = nil) throws(CheckError) -> [String] {
        let before = peer.incoming.count
        let client = try connect(to: node)
        sendHandshake([peer.address], on: client)
        let call = { peer.incoming[before...].first { $0.hasSent && self.isFromNode($0) } }
        try waitForReaction(to: client) { call() != nil }
        client.connection.close(.normal)
        guard let handshake = call()?.handshake else {
            throw try missingHandshake(
                "a connection to \(peer.address), and on it a HANDSHAKE with a list of addresses",
                on: call()
            )
        }
        return handshake
    }

    /// Waits until the node has reacted to a client's message, or has crashed and so forgotten it.
    func waitForReaction(to client: Client, _ hasReacted: () -> Bool) throws(CheckError) {
        _ = try wait(lookingEvery: Self.pause) { () throws(CheckError) in
            if hasReacted() { return true }
            return client.hasEnded ? try exitDuringRule() != nil : false
        }
    }

    /// Returns the finding that no HANDSHAKE has arrived, with what has happened instead.
    func missingHandshake(_ expected: String, on call: IncomingConnection?) throws(CheckError) -> CheckError {
        guard let exit = try exitDuringRule() else { return broken(expected, mistake: call?.mistake) }
        return broken(
            expected,
            butGot: transcript.received.lines + ["the program exits (\(exit))"],
            hint: "The program exits between receiving a HANDSHAKE and sending its own.",
            mistake: call?.mistake
        )
    }

    /// Whether a connection comes from the node under test, and not from another node of its mesh.
    func isFromNode(_ call: IncomingConnection) -> Bool {
        guard control == nil, let last = call.handshake?.last, let address = try? WebSocketURL(last) else {
            return true
        }
        return address.port == node.address.port
    }
}

extension NodeCheck: ConnectionDelegate {
    package func received(_ request: IncomingRequest, on connection: Connection) {
        guard let peer = peer(of: connection), peer.incoming.count < Self.maxIncoming else { return connection.drop() }
        guard case .admitted(let member) = guest.admit(request.head, on: connection, at: peer.address, now: loop.now)
        else { return }
        let call = IncomingConnection(connection)
        call.member = member
        peer.incoming.append(call)
        if peer.isSubject { transcript.received.append("a connection to \(peer.address)") }
        if !peer.stallsHandshake { connection.upgrade(to: member) }
    }

    package func opened(_ connection: Connection) {
        clients[connection.id]?.isOpen = true
        call(on: connection)?.isOpen = true
    }

    package func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {
        guard let peer = peer(of: connection), let call = call(on: connection) else { return }
        call.hasSent = true
        if let number = transactions.number(in: payload) {
            if isFromNode(call) { peer.copies[number, default: 0] += 1 }
        } else if call.handshake == nil {
            // Anything but a HANDSHAKE is reported as what came instead.
            do throws(GossipMistake) {
                call.handshake = try GossipMistake.addresses(inHandshake: payload)
            } catch {
                call.mistake = call.mistake ?? error
            }
        }
        if peer.isSubject {
            let text = String(decoding: payload.prefix(4 << 10), as: UTF8.self)
            transcript.received.append(text, isTransaction: transactions.number(in: payload) != nil)
        }
    }

    package func ponged(_ connection: Connection) {
        clients[connection.id]?.pongCount += 1
    }

    package func ended(_ connection: Connection, _ end: ConnectionEnd) {
        let call = call(on: connection)
        call?.isOpen = false
        call?.hasEnded = true
        clients[connection.id]?.isOpen = false
        clients[connection.id]?.hasEnded = true
        clients[connection.id] = nil
    }

    private func peer(of connection: Connection) -> Peer? {
        connection.listener.flatMap { listener in peers.first { $0.listener === listener } }
    }

    private func call(on connection: Connection) -> IncomingConnection? {
        peer(of: connection)?.incoming.last { $0.connection === connection }
    }
}
