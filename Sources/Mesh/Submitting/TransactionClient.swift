import HTTP1
import JSON
import Posix
import Transport
import WebSocket

/// Submits transactions to a node over one connection: as WebSocket messages, or as one POST if the node speaks only HTTP.
///
/// A program need not answer, so its callers differ in what else counts as a confirmation: a pong for the daemon, the
/// node's file for the hunt, and the forwarded transaction for the bench.
package final class TransactionClient: ConnectionOwner {
    /// The payload of an answer is valid only while the event is reported.
    package enum Event {
        case opened
        /// SUCCESS or ERROR. A node answers in the order of the submissions.
        case answered(Answer, UnsafeRawBufferPointer)
        /// The response to the POST.
        case responded(IncomingResponse)
        case ponged
        case ended(ConnectionEnd)
    }

    package enum Answer {
        case success, error

        /// Returns nil for a message of another type.
        package init?(_ message: UnsafeRawBufferPointer) {
            guard let type = JSONPeek.string("type", in: message) else { return nil }
            let isSuccess = type.elementsEqual("SUCCESS".utf8)
            guard isSuccess || type.elementsEqual("ERROR".utf8) else { return nil }
            self = isSuccess ? .success : .error
        }
    }

    private let host: String
    private let token: String?
    private let report: (Event, TransactionClient) -> Void
    private var mayPost = false
    /// The transport keeps the connection until it has ended, and the connection keeps this client.
    package private(set) weak var connection: Connection?

    /// - Parameters:
    ///   - addresses: where the node really listens, if not at the host of `url`.
    ///   - token: the node's token, if it has one.
    @discardableResult
    package init(
        _ url: WebSocketURL,
        via addresses: [SocketAddress]? = nil,
        token: String? = nil,
        over transport: Transport,
        report: @escaping (Event, TransactionClient) -> Void
    ) {
        host = url.hostField
        self.token = token
        self.report = report
        connection =
            url.scheme == .webSocket
            ? transport.dial(url, via: addresses, fields: Self.fields(presenting: token))
            : transport.dial(requestsTo: url, via: addresses)
        connection?.owner = self
    }

    /// Returns the header fields with which a client presents a node's token; none without a token.
    package static func fields(presenting token: String?) -> [(String, String)] {
        token.map { [("Authorization", "Bearer \($0)")] } ?? []
    }

    /// Returns a TRANSACTION message. Copying the text keeps all digits of its numbers.
    package static func message(data: String) -> String { #"{"type":"TRANSACTION","data":\#(data)}"# }

    package var canSubmit: Bool { mayPost || connection?.canSend == true }

    package func submit(_ message: [UInt8]) {
        guard let connection else { return }
        guard exchange(&mayPost, with: false) else { return connection.send(text: message) }
        let fields = [("Host", host), ("Content-Type", "application/json"), ("Connection", "close")]
        connection.request(
            "POST",
            "/broadcast",
            fields: HTTPFields(fields + Self.fields(presenting: token)),
            body: message
        )
    }

    package func close() { connection?.hangUp() }

    // MARK: Events of the connection

    package func opened(_ connection: Connection) {
        mayPost = connection.carriesRequests
        report(.opened, self)
    }

    package func received(_ payload: UnsafeRawBufferPointer, _: MessageKind, on _: Connection) {
        if let answer = Answer(payload) { report(.answered(answer, payload), self) }
    }

    package func received(_ response: IncomingResponse, on connection: Connection) {
        report(.responded(response), self)
        connection.drop()
    }

    package func ponged(_: Connection) { report(.ponged, self) }

    package func ended(_: Connection, _ end: ConnectionEnd) {
        mayPost = false
        report(.ended(end), self)
    }
}
