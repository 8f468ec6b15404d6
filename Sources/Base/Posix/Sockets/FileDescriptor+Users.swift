import CLinux
import Glibc

/// Who holds the TCP sockets of this machine. Each answer takes one exact look-up with sock_diag(7).
///
/// The look-ups use the addresses that the kernel has, which differ from those that a node sees behind the wire.
extension FileDescriptor {
    /// Whether the client of this accepted connection is a process of this user or of root, as at the control socket.
    ///
    /// False if the client has closed the connection, because the kernel then no longer knows its user.
    package var hasOwnClient: Bool { Self.isOwn(try? peerUser()) }

    /// Whether the server of this dialled connection is a process of this user or of root.
    package var hasOwnServer: Bool {
        // The server's end has no user until it is accepted, and a server may close its listener once it has accepted.
        Self.isOwn((try? Self.user(listeningOn: actualPeerAddress())) ?? (try? peerUser()))
    }

    /// Whether the kernel tells whose this listener is. Some sandboxes hide the users of all sockets.
    package var revealsUser: Bool { (try? Self.user(listeningOn: actualOwnAddress())) == CurrentProcess.uid }

    private static func isOwn(_ user: UInt32?) -> Bool { user == CurrentProcess.uid || user == 0 }

    private func actualOwnAddress() throws(SystemCallError) -> SocketAddress {
        try address("getsockname", linux_actual_own_address)
    }

    /// Returns the peer address as the kernel has it. Behind the wire, this is the relay's address and not the dialled
    /// one.
    package func actualPeerAddress() throws(SystemCallError) -> SocketAddress {
        try address("getpeername", linux_actual_peer_address)
    }

    /// Returns the uid that owns the other end of this local TCP connection; nil if that end is closed.
    package func peerUser() throws(SystemCallError) -> UInt32? {
        try Self.user(ofSocket: try actualPeerAddress(), connectedTo: try actualOwnAddress())
    }

    /// Returns the user who listens at this address; nil if nobody does, or if the kernel cannot tell whose a socket is.
    package static func user(listeningOn address: SocketAddress) throws(SystemCallError) -> UInt32? {
        let nowhere: SocketAddress =
            if case .ipv6 = address { .ipv6(high: 0, low: 0, port: 0) } else { .ipv4(0, port: 0) }
        return try user(ofSocket: address, connectedTo: nowhere)
    }

    private static func user(
        ofSocket own: SocketAddress,
        connectedTo other: SocketAddress
    ) throws(SystemCallError) -> UInt32? {
        try own.withSystemAddress { own, _ throws(SystemCallError) in
            try other.withSystemAddress { other, _ throws(SystemCallError) -> UInt32? in
                var user: uid_t = 0
                do throws(SystemCallError) {
                    _ = try systemCall("sock_diag", "TCP socket") { linux_tcp_user(own, other, &user) }
                } catch let error where error.code == ENOENT {
                    return nil
                }
                return user
            }
        }
    }
}
