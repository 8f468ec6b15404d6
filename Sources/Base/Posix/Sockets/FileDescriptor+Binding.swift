import CLinux
import Glibc

/// The protocol of a socket on an IP address.
package enum IPProtocol: String, Codable, Sendable {
    case tcp, udp
}

extension SystemCallError {
    /// How the kernel refuses a broadcast from a socket without SO_BROADCAST.
    package static var noBroadcast: Self { Self("sendmsg", "broadcast", code: EACCES) }
}

/// Binds and inspects sockets, also those that another process has made.
extension FileDescriptor {
    /// Multipath TCP, with which Go listens from version 1.24 on. Older headers lack the number.
    private static let multipathTCP: Int32 = 262
    /// IP_LOCAL_PORT_RANGE, since Linux 6.3.
    private static let localPortRange: Int32 = 51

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
    package var sharesPort: Bool { reusesAddress || option(SOL_SOCKET, SO_REUSEPORT) == 1 }

    package var reusesAddress: Bool { option(SOL_SOCKET, SO_REUSEADDR) == 1 }

    /// Whether the socket has asked for the errors of ICMP, which otherwise only a connected one gets.
    package var receivesErrors: Bool { option(SOL_IP, IP_RECVERR) == 1 || option(SOL_IPV6, IPV6_RECVERR) == 1 }

    package var mayBroadcast: Bool { option(SOL_SOCKET, SO_BROADCAST) == 1 }

    /// Whether the sender's own host receives what this socket sends to a multicast group.
    package var loopsMulticast: Bool { option(Int32(IPPROTO_IP), IP_MULTICAST_LOOP) != 0 }

    /// The size of the datagrams into which the kernel splits what this socket sends; 0 if it does not.
    package var segmentBytes: Int { Int(option(Int32(IPPROTO_UDP), LINUX_UDP_SEGMENT) ?? 0) }

    package var isBlocking: Bool { fcntl(rawValue, F_GETFL) & O_NONBLOCK == 0 }

    /// Returns whether the family of a TCP socket allows it to dial an address.
    package func canReach(_ address: SocketAddress, from local: SocketAddress) -> Bool {
        address.family == local.family && (address == address.unmapped || option(SOL_IPV6, IPV6_V6ONLY) == 0)
    }

    package func bind(to address: SocketAddress) throws(SystemCallError) {
        try address.withSystemAddress { pointer, length throws(SystemCallError) in
            _ = try systemCall("bind", "\(address)") { Glibc.bind(rawValue, pointer, length) }
        }
    }

    /// Sets the source address of a TCP socket, but leaves the choice of its port to `connect`.
    ///
    /// A plain `bind` would reserve a port for this socket alone, so a busy node would run out of ports sooner.
    package func bind(source: SocketAddress) throws(SystemCallError) {
        try with(SOL_IP, IP_BIND_ADDRESS_NO_PORT, 1) { () throws(SystemCallError) in try bind(to: source.with(port: 0))
        }
    }

    /// Binds with or without SO_REUSEADDR, and leaves that option as it was.
    package func bind(to address: SocketAddress, reusingAddress: Bool) throws(SystemCallError) {
        try with(SOL_SOCKET, SO_REUSEADDR, reusingAddress ? 1 : 0) { () throws(SystemCallError) in try bind(to: address)
        }
    }

    /// Lets ``StreamSocket/makeSharing(for:)`` have the port of this socket for the time of `body`.
    package func sharingPort(
        if isNeeded: Bool,
        _ body: () throws(SystemCallError) -> FileDescriptor
    ) throws(SystemCallError) -> FileDescriptor {
        try isNeeded ? with(SOL_SOCKET, SO_REUSEADDR, 1, body) : body()
    }

    /// Whether the socket has limited the ports that the kernel may choose for it.
    package var hasOwnPortRange: Bool { option(SOL_IP, Self.localPortRange) ?? 0 != 0 }

    /// Runs `connect` on an unbound socket, and asks the kernel to use `port` as the source port. We avoid `bind`,
    /// because no other connection could use a bound TCP port until a minute after the socket has closed.
    package func preferring<Result>(
        port: UInt16?,
        _ connect: () throws(SystemCallError) -> Result
    ) throws(SystemCallError) -> Result {
        guard let port = port.map(UInt32.init) else { return try connect() }
        do {
            return try with(SOL_IP, Self.localPortRange, Int32(bitPattern: port << 16 | port), connect)
        } catch let error where error.code == EADDRNOTAVAIL {
            return try connect()
        }
    }

    /// Changes the peer of a UDP socket for a moment. A socket without a peer stays as it is.
    package func withPeer(_ other: SocketAddress, _ body: () throws(SystemCallError) -> Void) throws(SystemCallError) {
        guard let peer = try? peerAddress(), peer.unmapped != other else { return try body() }
        do {
            _ = try connect(to: other.mapped(like: peer))
        } catch let error where error.code == ENETUNREACH {
            // The kernel needs no route if the socket names a device. The loopback is always the first.
            _ = try with(SOL_IP, IP_UNICAST_IF, Int32(1).bigEndian) { () throws(SystemCallError) in
                try connect(to: other.mapped(like: peer))
            }
        }
        // The socket was connected there a moment ago, so this fails only if the route has just gone.
        defer { _ = try? connect(to: peer) }
        try body()
    }

    /// Gives a UDP socket another address. Only one that has bound port 0 can leave its port, by disconnecting.
    ///
    /// - Throws: as `bind` does. The socket then has no port.
    package func move(to address: SocketAddress) throws(SystemCallError) {
        var nobody = sockaddr()
        nobody.sa_family = sa_family_t(AF_UNSPEC)
        _ = try systemCall("connect", "descriptor \(rawValue)") {
            Glibc.connect(rawValue, &nobody, socklen_t(MemoryLayout<sockaddr>.size))
        }
        try bind(to: address)
    }

    /// Ties a TCP socket to the loopback device. Other machines cannot reach a listener then, and a connection to another
    /// IPv4 address of this machine gets through only if its socket is tied as well.
    package func tieToLoopback() throws(SystemCallError) {
        let device = Int32(LINUX_LOOPBACK_DEVICE)
        // Only root may set this option twice.
        if option(SOL_SOCKET, SO_BINDTOIFINDEX) == device { return }
        try set(SOL_SOCKET, SO_BINDTOIFINDEX, device, "SO_BINDTOIFINDEX")
    }

    /// Makes a UDP socket drop what other machines send to it.
    package func dropForeignDatagrams() throws(SystemCallError) {
        _ = try systemCall("setsockopt", "SO_ATTACH_FILTER") { linux_drop_foreign_datagrams(rawValue) }
    }

    /// Undoes ``dropForeignDatagrams()``.
    package func takeForeignDatagrams() throws(SystemCallError) {
        do {
            try set(SOL_SOCKET, SO_DETACH_FILTER, 0, "SO_DETACH_FILTER")
        } catch let error where error.code == ENOENT {
            // The socket takes them already.
        }
    }

    /// Undoes IP_MULTICAST_IF.
    package func forgetMulticastDevice() throws(SystemCallError) {
        try set(SOL_IP, IP_MULTICAST_IF, 0, "IP_MULTICAST_IF")
    }

    /// Lets the socket send from the address of another machine.
    ///
    /// - Throws: EPERM without CAP_NET_RAW or CAP_NET_ADMIN.
    package func allowForeignSource() throws(SystemCallError) { try set(SOL_IP, IP_TRANSPARENT, 1, "IP_TRANSPARENT") }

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

    /// Sets an option for the time of `body`, unless the kernel lacks it.
    private func with<Result: ~Copyable>(
        _ level: Int32,
        _ name: Int32,
        _ value: Int32,
        _ body: () throws(SystemCallError) -> Result
    ) throws(SystemCallError) -> Result {
        guard let old = option(level, name), old != value else { return try body() }
        try set(level, name, value, "option \(name)")
        // The kernel takes back any value that it has returned.
        defer { try? set(level, name, old, "option \(name)") }
        return try body()
    }

    func option(_ level: Int32, _ name: Int32) -> Int32? {
        var value: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        return getsockopt(rawValue, level, name, &value, &length) == 0 ? value : nil
    }
}
