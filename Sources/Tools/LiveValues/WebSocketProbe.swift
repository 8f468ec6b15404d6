import ClusterFiles
import CommandKit
import ControlAPI
import EventLoop
import Submitting
import Transport
import WebSocket

/// Opens a WebSocket connection and closes it again, without sending a message.
private final class WebSocketProbe: ConnectionOwner {
    private static let timeout: Duration = .seconds(2)

    private var hasOpened = false
    private var hasEnded = false

    static func succeeds(at url: WebSocketURL, token: String?) throws(Failure) -> Bool {
        let transport = Transport(loop: try reporting(EventLoop()))
        let probe = WebSocketProbe()
        let connection = transport.dial(url, fields: TransactionClient.fields(presenting: token))
        defer { connection.drop() }
        connection.owner = probe
        transport.loop.schedule(after: timeout) { probe.hasEnded = true }
        while !probe.hasEnded { try reporting(transport.loop.turn()) }
        return probe.hasOpened
    }

    func opened(_ connection: Connection) {
        hasOpened = true
        connection.close(.normal)
    }

    func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {}

    func ended(_ connection: Connection, _ end: ConnectionEnd) { hasEnded = true }
}

extension ClusterStatus {
    /// Returns whether transactions take precedence over the `write` of hunt.yaml.
    ///
    /// Pools alone do not tell, because the default template gives one to any program. Their contents must not decide
    /// either, or a verb would change its way after the first value.
    package func prefersTransactions(_ control: ControlClient) throws(Failure) -> Bool {
        guard takesTransactions, hasPools else { return false }
        guard let node = readyMembers.first(where: { $0.address != nil }),
            let url = node.address.flatMap({ try? WebSocketURL($0) }), url.scheme == .webSocket
        else { return true }
        return try WebSocketProbe.succeeds(at: url, token: try control.credentials(of: node.name)?.token)
    }

    package var holdsTransactions: Bool { nodes.contains { $0.transactions ?? 0 > 0 } }
}
