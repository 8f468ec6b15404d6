import ControlAPI
import EventLoop
import Gossip
import HTTP1
import Transport

/// A mesh link that carries its messages in HTTP requests: each node posts to the address of the other.
///
/// The state machine treats it like any other link. The dialling node chooses a name for the link, and every request
/// carries that name, so the receiver knows the sender whatever connection the request uses. Each node sends one
/// request at a time and reuses the connection for the next. After a silence or a broken connection, the node probes a
/// native peer. A request that fails and cannot be retried ends the link.
final class HTTPLink {
    /// The HTTP field that names the link, in requests and in the response that accepts POST /handshake.
    static let field = "Gossip-Link"

    /// The link's identifier in the state machine.
    let id: LinkID
    /// The name that both nodes use for the link, chosen at random by the dialling node.
    let name: String
    /// The address that the peer receives requests on.
    let address: NodeAddress
    /// The start of every request path: the path of ``address`` without its query and trailing slash.
    private let prefix: Substring
    /// Whether the peer keeps the link under its name, as native nodes do. Any other program receives only HANDSHAKE
    /// and TRANSACTION messages, one per request.
    var isKept: Bool
    var outbox: HTTPOutbox
    var connection: Connection?
    /// Whether the current connection has delivered a response. Only then can the peer have closed the connection for
    /// being idle, so only then is a request worth retrying.
    var hasAnswered = false
    /// Whether the peer has ever accepted a request. Until then an accepted link may lead to a stranger, since the peer
    /// has only claimed that the address is its own.
    var isConfirmed = false
    /// Whether to resend the current request if the connection breaks.
    var mayRetry = false
    /// Whether HANDSHAKE has been posted. It is the dialling node's first message, unless a fault drops it.
    private var hasGreeted = false
    /// Whether the peer's HANDSHAKE has arrived. Until then the peer's requests wait in ``held``.
    var isGreeted: Bool
    var held: [(body: [UInt8], connection: UInt64)] = []
    var isClosing = false
    var isOver = false
    var probeTimer: TimerID?
    unowned let worker: Worker

    /// How long this node sends nothing before it probes a native peer.
    static let silenceBeforeProbe: Duration = .seconds(10)

    /// Creates a link that this node has dialled over `connection`, which has just opened.
    convenience init(dialled address: NodeAddress, name: String, over connection: Connection, worker: Worker) {
        self.init(to: address, name: name, isAccepted: false, worker: worker)
        attach(connection)
    }

    /// Creates a link that a native peer has opened.
    convenience init(accepted id: LinkID, name: String, from address: NodeAddress, worker: Worker) {
        self.init(to: address, name: name, isAccepted: true, worker: worker, id: id)
    }

    private init(to address: NodeAddress, name: String, isAccepted: Bool, worker: Worker, id: LinkID? = nil) {
        self.id = id ?? LinkID(number: worker.transport.takeID())
        self.name = name
        self.address = address
        let path = address.path.prefix { $0 != "?" }
        prefix = path.hasSuffix("/") ? path.dropLast() : path
        self.worker = worker
        isKept = isAccepted
        isGreeted = isAccepted
        outbox = HTTPOutbox(highMark: worker.transport.limits.highMark, lowMark: worker.transport.limits.lowMark)
    }

    // MARK: Sending

    /// Whether to hold back transactions.
    var isCongested: Bool { outbox.isCongested }

    /// Bytes that are queued or sent, but not yet answered.
    var backlog: Int { outbox.backlog }

    /// Whether this is another HANDSHAKE before the first one was answered. It is not sent, because the HTTP response to
    /// the first one carries the peer's answer.
    func isRepeatedGreeting(_ message: [UInt8]) -> Bool {
        hasGreeted && !isGreeted && MessageType(ofEncoded: message) == .handshake
    }

    /// Sends a message from the state machine.
    func send(_ message: [UInt8]) {
        if isRepeatedGreeting(message) { return }
        var purpose = HTTPPost.Purpose.gossip
        let type = MessageType(ofEncoded: message)
        if type == .transaction {
            purpose = .broadcast
        } else if !isGreeted, type == .handshake {
            hasGreeted = true
            purpose = .handshake
        }
        post(purpose) { $0.append(contentsOf: message) }
    }

    /// Sends one transaction.
    ///
    /// - Parameter head: the start of the message, up to the transaction.
    func sendTransaction(_ head: [UInt8], _ text: UnsafeRawBufferPointer) {
        post(.broadcast) { body in
            body.append(contentsOf: head)
            body.append(contentsOf: text)
            body.append(MessageEncoder.transactionTail)
        }
    }

    /// Sends new transactions. Each range marks one transaction in the batch's bytes.
    func sendTransactions(_ texts: [Range<Int>], of batch: borrowing TransactionBatch) {
        batch.bytes.withUnsafeBytes { bytes in
            for text in texts {
                sendTransaction(MessageEncoder.transactionHead, UnsafeRawBufferPointer(rebasing: bytes[text]))
            }
        }
    }

    /// Posts an empty request to check that a native peer is still running and reachable.
    func probe() {
        if isKept, outbox.isIdle { post(.gossip) { _ in } }
    }

    /// Closes the link after all queued messages have been sent, and notifies a native peer.
    func close() {
        guard !isClosing, !isOver else { return }
        isClosing = true
        append(.close) { _ in }
    }

    private func post(_ purpose: HTTPPost.Purpose, _ write: (inout [UInt8]) -> Void) {
        guard !isClosing, !isOver else { return }
        append(purpose, write)
    }

    private func append(_ purpose: HTTPPost.Purpose, _ write: (inout [UInt8]) -> Void) {
        outbox.append(purpose, isBatched: isKept, write)
        sendNext()
    }

    func sendNext() {
        guard let post = outbox.next() else { return }
        // Only native peers keep links, so only they are notified.
        if post.purpose == .close, !isKept { return end("closed by this side") }
        mayRetry = connection != nil && hasAnswered
        transmit(post)
    }

    func transmit(_ post: HTTPPost) {
        var fields = HTTPFields([
            ("Host", address.hostField), (Self.field, name),
            ("Content-Type", isKept ? "application/x-ndjson" : "application/json"),
        ])
        for (name, value) in worker.clusterFields(for: address) { fields.add(name, value) }
        scheduleProbe(after: Self.silenceBeforeProbe)
        let connection = connection ?? worker.transport.dial(requestsTo: address)
        attach(connection)
        worker.count(ByteCounts(sent: post.body.count), on: id)
        connection.request(post.method, prefix + post.path, fields: fields, body: post.body)
    }

    private func attach(_ connection: Connection) {
        guard self.connection !== connection else { return }
        self.connection = connection
        hasAnswered = false
        worker.httpLinks.attach(self, to: connection)
    }

    func detach() {
        if let connection { worker.httpLinks.detach(connection) }
        connection = nil
    }
}

/// Handles responses and the end of the link.
extension HTTPLink {
    /// Pause between a broken connection and the probe, so that a peer that keeps closing connections is not probed in
    /// a tight loop.
    private static let pauseBeforeProbe: Duration = .milliseconds(10)
    /// Number of requests that may wait for the peer's HANDSHAKE. A peer sends one at a time.
    private static let maxHeld = 4

    /// Handles the response to the current request.
    func received(_ response: IncomingResponse) {
        hasAnswered = true
        if !response.head.keepsAlive { detach() }
        guard let post = outbox.inFlight else { return }
        guard isAccepted(response.head.status) else {
            end("\(post.method) \(post.path) was answered with \(response.head.status) \(response.head.reason)")
            return
        }
        isConfirmed = true
        switch post.purpose {
        case .handshake: greeted(response)
        case .broadcast, .gossip: break
        case .close: end("closed by this side")
        }
        guard !isOver else { return }
        if outbox.delivered() { worker.execute(worker.node.drained(id)) }
        sendNext()
    }

    /// Returns whether the status means that the peer accepted the current request.
    ///
    /// A native peer answers 204 once it has read the messages, which other programs hardly ever do. Another program
    /// may reject a transaction without ending the link.
    private func isAccepted(_ status: Int) -> Bool {
        let purpose = outbox.inFlight?.purpose
        if isKept && purpose != .handshake { return status == 204 }
        let isRefusal = purpose == .broadcast && [400, 409, 413, 422].contains(status)
        return (200..<300).contains(status) || isRefusal
    }

    private func greeted(_ response: IncomingResponse) {
        isGreeted = true
        worker.count(ByteCounts(received: response.body.count), on: id)
        isKept = response.head.fields[Self.field] == name
        if worker.faults != nil, response.body.withUnsafeBytes({ worker.endIfCut(id, saying: $0) }) { return }
        do {
            let now = worker.loop.now
            let actions = try response.body.withUnsafeBytes { body throws(MessageError) in
                try worker.node.receivedHandshake(body, on: id, now: now)
            }
            worker.execute(actions)
        } catch {
            end("POST /handshake was answered without a HANDSHAKE: \(error)")
            return
        }
        let waiting = held
        held = []
        for (body, connection) in waiting { worker.receiveMessages(body, on: self, answering: connection) }
    }

    /// Holds a request that arrived before the peer's answer to HANDSHAKE.
    ///
    /// - Returns: false if too many requests are waiting already.
    func hold(_ body: [UInt8], answering connection: UInt64) -> Bool {
        guard held.count < Self.maxHeld else { return false }
        held.append((body, connection))
        return true
    }

    /// Handles the end of the connection. The link stays open if no request was in progress or if the request can be
    /// retried.
    func connectionEnded(_ reason: ConnectionEnd) {
        detach()
        guard let post = outbox.inFlight else {
            scheduleProbe(after: Self.pauseBeforeProbe)
            return
        }
        guard mayRetry, !isTimeout(reason) else {
            end("\(reason)")
            return
        }
        mayRetry = false
        transmit(post)
    }

    private func isTimeout(_ end: ConnectionEnd) -> Bool {
        if case .timedOut = end { true } else { false }
    }

    /// Ends the link at once.
    func end(_ reason: String) {
        guard !isOver else { return }
        isOver = true
        if let probeTimer { worker.loop.cancel(probeTimer) }
        let connection = connection
        detach()
        connection?.drop()
        worker.httpLinkEnded(self, reason, unanswered: held.map(\.connection))
    }

    func scheduleProbe(after pause: Duration) {
        if let probeTimer { worker.loop.cancel(probeTimer) }
        probeTimer = worker.loop.schedule(after: pause) { [weak self] in
            guard let self else { return }
            probeTimer = nil
            scheduleProbe(after: Self.silenceBeforeProbe)
            probe()
        }
    }
}
