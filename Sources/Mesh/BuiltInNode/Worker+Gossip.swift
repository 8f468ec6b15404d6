import Gossip
import Transport
import WebSocket

/// Carries out the actions of the state machine.
extension Worker {
    func execute(_ actions: [GossipAction]) {
        for action in actions { execute(action) }
    }

    private func execute(_ action: GossipAction) {
        switch action {
        case .dial(let dial, let address): open(dial, address)
        case .cancelDial(let dial): cancel(dial)
        case .send(let link, let message): send(message, on: link)
        case .sendTransactions(let link, let positions): sendTransactions(at: positions, on: link)
        case .subscribe(let link, let subscription): subscribe(link, subscription)
        case .openTunnel(let link): openTunnel(link)
        case .close(let link, let closure): close(link, closure)
        case .peersChanged: hasPeersChanged = true
        case .notice(let notice): log.note(notice)
        }
    }

    private func open(_ dial: DialID, _ address: NodeAddress) {
        guard !isStopping else { return }
        if awaitsFaults { return refuse(dial) }
        if faults != nil, failIfCut(dial, to: address) { return }
        // Greet early only without faults and without a secret: a fault may apply to the message, and with a secret the
        // peer has to prove itself first.
        let greeting = faults == nil && settings.secret == nil ? node.earlyGreeting(to: address) : nil
        guard let connection = dialledConnection(to: address, greeting: greeting) else { return refuse(dial) }
        dials[connection.id] = PendingDial(dial: dial, address: address, greeting: greeting)
        dialConnections[dial] = connection
    }

    private func cancel(_ dial: DialID) {
        faults?.cancelled(dial)
        guard let connection = dialConnections.removeValue(forKey: dial) else { return }
        if let attempt = dials.removeValue(forKey: connection.id) {
            count(connection.byteCounts, with: attempt.address.key)
        }
        connection.drop()
    }

    /// Sends a message, or drops it if the peer has too much left to read. The next comparison of pools makes up for a
    /// dropped message.
    private func send(_ message: [UInt8], on link: LinkID) {
        guard let carrier = carrier(of: link) else { return }
        if faults != nil, interfere(with: message, on: link) { return }
        if carrier.backlog < transport.limits.hardLimit {
            if reports != nil { report(message, on: link) }
            carrier.send(message)
        } else {
            node.payloadSkipped(on: link)
        }
    }

    private func close(_ link: LinkID, _ closure: LinkClosure) {
        // The peer may keep sending until it sees the close, and every such message would close the link again.
        guard let carrier = carrier(of: link), carrier.canSend else { return }
        switch closure {
        case .duplicate: carrier.close(.normal, reason: "duplicate link")
        case .noNeighbour: carrier.close(.normal, reason: "not a neighbour")
        case .ownAddress: carrier.close(.normal, reason: "own address")
        case .protocolViolation(let problem):
            log.write(.warn, "closing a link", ["problem": problem])
            carrier.close(.policyViolation, reason: problem)
        }
    }
}

/// The connection that carries a link's messages.
enum LinkCarrier {
    case webSocket(Connection)
    case http(HTTPLink)

    var canSend: Bool {
        switch self {
        case .webSocket(let connection): connection.canSend
        case .http(let link): !link.isClosing && !link.isOver
        }
    }

    var backlog: Int {
        switch self {
        case .webSocket(let connection): connection.backlog
        case .http(let link): link.backlog
        }
    }

    /// How many bytes have left this process since the link opened. The ``backlog`` follows them.
    var bytesWritten: Int {
        switch self {
        case .webSocket(let connection): connection.bytesWritten
        case .http(let link): link.outbox.deliveredBytes
        }
    }

    /// Whether to hold back transactions.
    var isCongested: Bool {
        switch self {
        case .webSocket(let connection): connection.isCongested
        case .http(let link): link.isCongested
        }
    }

    func send(_ message: [UInt8]) {
        switch self {
        case .webSocket(let connection): connection.send(text: message)
        case .http(let link): link.send(message)
        }
    }

    /// Sends one transaction.
    ///
    /// - Parameter head: the start of the message, up to the transaction.
    func sendTransaction(_ head: [UInt8], _ text: UnsafeRawBufferPointer) {
        switch self {
        case .webSocket(let connection): connection.send(head, text, MessageEncoder.transactionTail)
        case .http(let link): link.sendTransaction(head, text)
        }
    }

    /// Ends the link at once and discards unsent messages.
    func drop() {
        switch self {
        case .webSocket(let connection): connection.drop()
        case .http(let link): link.end("dropped")
        }
    }

    /// Closes the link after all queued messages have been sent. An HTTP link does not transmit the reason.
    func close(_ code: CloseCode, reason: String = "") {
        switch self {
        case .webSocket(let connection): connection.close(code, reason: reason)
        case .http(let link): link.close()
        }
    }
}

extension Worker {
    /// Returns the carrier of a link; nil if the link has closed.
    func carrier(of link: LinkID) -> LinkCarrier? {
        transport.connection(link.number).map(LinkCarrier.webSocket) ?? httpLinks[link].map(LinkCarrier.http)
    }
}
