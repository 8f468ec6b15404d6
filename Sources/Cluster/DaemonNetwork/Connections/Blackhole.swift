import Posix

/// A listener that never accepts and whose queue is full, so that the kernel ignores every further attempt to connect.
final class Blackhole {
    let address: SocketAddress
    private let listener: FileDescriptor
    private let first: FileDescriptor
    private let second: FileDescriptor

    init(_ family: SocketAddress.IPFamily) throws(SystemCallError) {
        listener = try StreamSocket.makeSharing(for: family.loopback)
        try listener.bind(to: family.loopback)
        try listener.listen(backlog: 0)
        address = try listener.localAddress()
        first = try StreamSocket.make(for: address)
        second = try StreamSocket.make(for: address)
        _ = try first.connect(to: address)
        _ = try second.connect(to: address)
    }

    /// Completes an attempt that hangs here, and returns this process's end of the connection.
    ///
    /// Accepting would have to wait until the kernel repeats the SYN. Dialling back from the same port takes no time,
    /// because the two attempts meet in a simultaneous open (RFC 9293, section 3.5).
    func complete(attemptFrom source: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        let socket = try StreamSocket.makeSharing(for: address)
        try socket.bind(to: address)
        _ = try socket.connect(to: source)
        return socket
    }
}
