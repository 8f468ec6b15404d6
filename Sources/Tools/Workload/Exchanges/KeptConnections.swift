import Posix
import Transport

/// The idle connections of a burst, which its next requests use again.
///
/// Many simple servers silently close a connection after one answer. A request on such a connection gets an unknown
/// outcome, so we stop keeping connections if the first reuse fails.
package final class KeptConnections {
    private final class Idle {
        var socket: FileDescriptor?
        let port: [SocketAddress]

        init(_ socket: consuming FileDescriptor?, port: [SocketAddress]) {
            self.socket = socket
            self.port = port
        }

        /// A node that still reads gets the end of the stream before the reset: simple servers crash if reading fails.
        deinit { try? socket?.shutdownWriting() }
    }

    private final class IdleWebSocket {
        var connection: Connection?
        let url: String

        init(_ connection: Connection, url: String) {
            self.connection = connection
            self.url = url
        }

        deinit { connection?.hangUp() }
    }

    private var idle: [Idle] = []
    private var webSockets: [IdleWebSocket] = []
    /// Whether the servers answer several requests on one connection; nil until a request has shown it.
    private var areReusable: Bool?

    package init() {}

    var keepsMore: Bool { areReusable != false }

    func keep(_ socket: consuming FileDescriptor?, to port: NodePort) {
        idle.append(Idle(socket, port: port.addresses))
    }

    func take(to port: NodePort) -> FileDescriptor? {
        // Connections to other nodes would stay idle, and block a server that serves one client at a time.
        idle.removeAll { $0.port != port.addresses }
        return idle.popLast()?.socket.take()
    }

    func keep(_ connection: Connection, to url: String) {
        connection.owner = nil
        webSockets.append(IdleWebSocket(connection, url: url))
    }

    func take(webSocketTo url: String) -> Connection? {
        webSockets.removeAll { $0.url != url || $0.connection?.canSend != true }
        return webSockets.popLast()?.connection.take()
    }

    /// Notes whether a connection that was used again has brought an answer.
    func reused(successfully: Bool) {
        if areReusable == nil { areReusable = successfully }
        if !successfully { (idle, webSockets) = ([], []) }
    }
}
