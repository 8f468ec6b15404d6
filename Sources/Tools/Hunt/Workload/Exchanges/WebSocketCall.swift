import Transport
import WebSocket

/// Sends one message over a WebSocket connection of its own, and passes on the messages that come back.
final class WebSocketCall: ConnectionOwner {
    private let message: String
    private let exchange: Exchange
    private let reader: (AnswerText) -> Void

    @discardableResult
    init(
        _ message: String,
        port: NodePort,
        path: String,
        over transport: Transport,
        for exchange: Exchange,
        reader: @escaping (AnswerText) -> Void
    ) {
        self.message = message
        self.exchange = exchange
        self.reader = reader
        do {
            let connection = transport.dial(try WebSocketURL("ws://\(port.authority)\(path)"), via: port.addresses)
            connection.owner = self
            exchange.atEnd { connection.canSend ? connection.close(.normal) : connection.drop() }
        } catch {
            exchange.fail("\(error)")
        }
    }

    func opened(_ connection: Connection) {
        if exchange.beginSending(on: connection) { connection.send(text: Array(message.utf8)) }
    }

    func received(_ payload: UnsafeRawBufferPointer, _: MessageKind, on _: Connection) {
        if !exchange.isOver { reader(AnswerText(payload)) }
    }

    func ended(_ connection: Connection, _ end: ConnectionEnd) { exchange.fail(connection, end) }
}

extension Exchange {
    /// Prepares an open connection for the request. Returns false if that has failed, and the exchange with it.
    func beginSending(on connection: Connection?) -> Bool {
        do {
            try connection?.resetWhenClosed()
            isSent = true
        } catch {
            fail("\(error)")
        }
        return isSent
    }

    func fail(_ connection: Connection?, _ end: ConnectionEnd) {
        // The server closes first (RFC 6455, section 7.1.1), so lingering would leave its port in TIME_WAIT.
        connection?.drop()
        let isTooLarge = if case .session(.failed(.messageTooLarge)) = end { true } else { false }
        fail("\(end)", isTooLarge: isTooLarge)
    }
}
