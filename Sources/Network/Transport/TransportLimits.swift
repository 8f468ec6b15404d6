import HTTP1
import WebSocket

/// The limits of a process's connections.
package struct TransportLimits: Sendable {
    /// The most accepted connections at a time. Further ones are answered with 503 and closed.
    package var acceptedConnections = 1024
    /// Additional connections for the most important requests. The delegate has to refuse all other requests on them
    /// (``Connection/isSurplus``).
    package var reservedConnections = 0
    /// The most connections over these limits that are being answered at a time. Further ones are closed without an
    /// answer.
    package var refusedConnections = 64
    /// From accepting to the end of the first request's head, and from each later request's first byte to the end of its
    /// head. Also the longest silence within a body. After this time the client gets 408.
    package var requestTimeout: Duration = .seconds(5)
    /// Between two requests on one connection.
    package var keepAliveTimeout: Duration = .seconds(60)
    /// From dialling to the answered opening handshake, or to the connection that carries requests.
    package var dialTimeout: Duration = .seconds(5)
    /// How long a dial waits for one address of a host before it also tries the next (RFC 8305, section 5).
    package var connectionAttemptDelay: Duration = .milliseconds(250)
    /// From sending a request to its response. The time starts again while either body is still moving.
    package var responseTimeout: Duration = .seconds(10)
    /// How long to wait for the other side to close once all output is written.
    package var lingerTimeout: Duration = .seconds(2)
    /// How long an HTTP client may stop reading its answer.
    package var stallTimeout: Duration = .seconds(30)
    /// The amount of waiting output, in bytes, from which on no more payload is queued, and nothing is read from a
    /// client.
    package var highMark = 1 << 20
    /// The amount of waiting output, in bytes, below which payload is queued again.
    package var lowMark = 1 << 18
    /// The most waiting output, in bytes. A peer that exceeds it for ``overdueTimeout`` is closed with 1013, the reader
    /// of a stream at once.
    package var hardLimit = 8 << 20
    /// How long ``hardLimit`` may be exceeded.
    package var overdueTimeout: Duration = .seconds(10)
    package var http = HTTPLimits()
    package var webSocket = WebSocketLimits()

    package init() {}
}
