import CLinux
import Glibc

/// The protocol of a socket on an IP address.
package enum IPProtocol: String, Sendable {
    case tcp, udp
}

/// Binds and inspects sockets, also those that another process has made.
extension FileDescriptor {
    /// Multipath TCP, with which Go listens from version 1.24 on. Older headers lack the number.
    private static let multipathTCP: Int32 = 262

    /// Nil for any other socket, and for what is no socket.
    package var ipProtocol: IPProtocol? {
        switch option(SOL_SOCKET, SO_PROTOCOL) {
        case Int32(IPPROTO_TCP), Self.multipathTCP: .tcp
        case Int32(IPPROTO_UDP): .udp
        default: nil
        }
    }

    /// Whether this is a TCP socket that is neither connected nor listening.
    package var isUnusedTCP: Bool { linux_is_unused_tcp(rawValue) != 0 }

    /// Whether the socket has asked to share its port with others.
    package var sharesPort: Bool { option(SOL_SOCKET, SO_REUSEADDR) == 1 || option(SOL_SOCKET, SO_REUSEPORT) == 1 }

    package var mayBroadcast: Bool { option(SOL_SOCKET, SO_BROADCAST) == 1 }

    /// Whether the sender's own host receives what this socket sends to a multicast group.
    package var loopsMulticast: Bool { option(Int32(IPPROTO_IP), IP_MULTICAST_LOOP) != 0 }

    /// The size of the datagrams into which the kernel splits what this socket sends; 0 if it does not.
    package var segmentBytes: Int { Int(option(Int32(IPPROTO_UDP), LINUX_UDP_SEGMENT) ?? 0) }

    package func bind(to address: SocketAddress) throws(SystemCallError) {
        try address.withSystemAddress { pointer, length throws(SystemCallError) in
            _ = try systemCall("bind", "\(address)") { Glibc.bind(rawValue, pointer, length) }
        }
    }

    /// Gives a TCP socket the address from which it will connect. The kernel chooses the port only then, so that the
    /// ports last as long as without this call.
    package func bind(source: SocketAddress) throws(SystemCallError) {
        try set(Int32(IPPROTO_IP), IP_BIND_ADDRESS_NO_PORT, 1, "IP_BIND_ADDRESS_NO_PORT")
        try bind(to: source.with(port: 0))
    }

    package func listen(backlog: Int32) throws(SystemCallError) {
        _ = try systemCall("listen", "descriptor \(rawValue)") { Glibc.listen(rawValue, backlog) }
    }

    /// Sets SO_REUSEADDR.
    package func allowSharingPort() throws(SystemCallError) {
        try set(SOL_SOCKET, SO_REUSEADDR, 1, "SO_REUSEADDR")
    }

    /// Lets an IPv6 socket use IPv4 addresses in IPv6 form. Does nothing to other sockets, or to bound ones.
    package func allowMappedAddresses() {
        try? set(Int32(IPPROTO_IPV6), IPV6_V6ONLY, 0, "IPV6_V6ONLY")
    }

    private func option(_ level: Int32, _ name: Int32) -> Int32? {
        var value: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        return getsockopt(rawValue, level, name, &value, &length) == 0 ? value : nil
    }
}
