import Posix

/// One or more listening sockets that share a limit of connections, so that a flood at one listener leaves the others open.
package final class Listener {
    /// The most connections at a time. Further ones are answered with 503 and closed.
    package let maxConnections: Int
    /// See ``TransportLimits/reservedConnections``.
    let reservedConnections: Int
    var connections = 0
    /// Whether another connection has to be refused at once.
    var isFull: Bool { connections >= maxConnections + reservedConnections }
    /// Whether clients may take ``TransportLimits/keepAliveTimeout`` to begin each request, even the first, and as long
    /// again to finish it. Set this only if all clients are trusted, because a slow one keeps its place that long.
    package var isPatient = false
    /// Returns why a client gets 403 before its request is read; nil to accept it.
    package var refusal: (borrowing FileDescriptor) -> String? = { _ in nil }

    package init(maxConnections: Int, reservedConnections: Int = 0) {
        self.maxConnections = maxConnections
        self.reservedConnections = reservedConnections
    }
}
