/// Limits on the memory, work and time that a peer can cost.
package struct WebSocketLimits: Sendable {
    /// The largest message, in bytes of all fragments together. Beyond it the connection is closed with 1009.
    package var messageBytes = 1 << 20

    /// The most fragments of one message, empty ones included. Beyond it the connection is closed with 1008.
    package var fragments = 1_024

    /// The most pongs that wait to be written. Further ones replace the newest, which RFC 6455, section 5.5.3, allows.
    package var waitingPongs = 16

    /// The most pings of the peer within one ``pingInterval``. Beyond it the connection is closed with 1008.
    package var pings = 10_000

    /// How long a peer may be silent before it is pinged.
    package var pingInterval = Duration.seconds(10)

    /// The number of consecutive unanswered pings after which a peer is dead, one interval after the last.
    package var unansweredPings = 2

    /// How long the closing handshake may take, and after it the closing of the transport.
    package var closeTimeout = Duration.seconds(5)

    package init() {}
}

/// Limits shared by many sessions, each of which holds a pointer instead of a copy.
package final class SharedLimits: Sendable {
    package let values: WebSocketLimits

    package init(_ values: WebSocketLimits) {
        self.values = values
    }
}
