import HuntModel
import Submitting
import Transport
import WebSocket

/// Sends one message over WebSocket, and passes on the messages that come back. Outside a burst, each call has its own
/// connection.
final class WebSocketCall: ConnectionOwner {
    /// Returns the answer; nil if it is still to come.
    typealias Reader = (UnsafeRawBufferPointer) -> NodeAnswer?

    private let message: String
    private let url: String
    private let exchange: Exchange
    private let reader: Reader
    private var isReused = false
    private var isKept = false
    private var kept: KeptConnections? { exchange.manner.connections }

    @discardableResult
    init(
        _ message: String,
        port: NodePort,
        path: String,
        over transport: Transport,
        for exchange: Exchange,
        reader: @escaping Reader
    ) {
        self.message = message
        url = "ws://\(port.authority)\(path)"
        self.exchange = exchange
        self.reader = reader
        do {
            let idle = kept?.take(webSocketTo: url)
            let fields = TransactionClient.fields(presenting: port.token)
            let connection = try idle ?? transport.dial(try WebSocketURL(url), via: port.addresses, fields: fields)
            connection.owner = self
            isReused = idle != nil
            exchange.atEnd { [self] in
                if isReused { kept?.reused(successfully: isKept) }
                if !isKept { connection.hangUp() }
            }
            if isReused { opened(connection) }
        } catch {
            exchange.fail("\(error)")
        }
    }

    func opened(_ connection: Connection) {
        if exchange.beginSending(on: connection) { connection.send(text: Array(message.utf8)) }
    }

    func received(_ payload: UnsafeRawBufferPointer, _: MessageKind, on connection: Connection) {
        guard !exchange.isOver, let answer = reader(payload) else { return }
        isKept = kept?.keepsMore == true
        if isKept { kept?.keep(connection, to: url) }
        exchange.finish(answer)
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
