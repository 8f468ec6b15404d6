import Posix

/// The UDP sockets that a node has on one port of its separate host, as SO_REUSEADDR and SO_REUSEPORT allow.
///
/// The wire turns a broadcast into one unicast for each socket, so sockets without a peer need different actual ports:
/// the first is at the port's ``home``, and each further one anywhere. Connected sockets hear no broadcasts. They all are
/// at the home, where the kernel gives each the datagrams of its peer, also of one outside the cluster.
struct SharedPort {
    /// Where programs outside the cluster reach the port.
    let home: SocketAddress
    /// The socket that the book has for the port: the last one that has bound or connected.
    private let latest: Binding
    private let book: SocketBook

    /// Returns nil if the socket simply gets all that is sent to its port, which is the usual case.
    init?(of socket: Binding, _ book: SocketBook) {
        guard book.loopback.hosts != nil, socket.origin == .program, !socket.asked.isGroup else { return nil }
        let isAlone = socket.peer == nil && !book.hasSharers(socket)
        if isAlone, socket.actual.port == socket.asked.port { return nil }
        let published = book.loopback.published(socket.asked, by: socket.node)
        // A copy does not translate a port that the kernel has chosen.
        home = socket.actual == published ? published : book.loopback.actual(published)
        if isAlone && socket.actual == home || book.loopback.node(at: home) != socket.node { return nil }
        latest = socket
        self.book = book
    }

    /// Returns the actual address of the socket that Linux would choose: one that is connected to the sender, or else
    /// the newest without a peer. The book does not know which sockets are closed, so this asks the kernel.
    func receiver(from source: SocketAddress, isSender: (SocketAddress) -> Bool) -> SocketAddress {
        if latest.peer.map(isSender) == true { return latest.actual }
        let sockets = book.sockets(of: latest.node).filter {
            $0.transport == .udp && $0.origin == .program && $0.asked.port == latest.asked.port
        }
        let isAwaited = sockets.contains { $0.peer.map(isSender) == true }
        let listeners = sockets.reversed().filter { $0.peer == nil && $0.asked == latest.asked }.map(\.actual)
        let candidates = (isAwaited ? [home] : []) + listeners
        return candidates.first { Datagram.hasReceiver(at: $0, from: source) != false } ?? home
    }
}
