import Glibc

/// Makes TCP sockets on the loopback behave as they would on a slow line.
extension FileDescriptor {
    /// An odd number, to tell our limit from one that the program has set.
    private static let unsentBytes: Int32 = 16_381
    /// The kernel doubles this. A smaller buffer would drop the loopback's segments of 64 KiB.
    private static let receiveBufferBytes: Int32 = 64 << 10
    /// SO_BUF_LOCK, since Linux 5.15.
    private static let bufferLock: Int32 = 72

    /// Lets writes block once a few bytes wait, or ends that. Linux sizes a send buffer by the segments in the window, which
    /// makes megabytes on the loopback. A listener passes the limit on. Other sockets than TCP's stay as they are.
    package func limitUnsentBytes(_ isLimited: Bool = true) {
        guard option(Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT) == (isLimited ? 0 : Self.unsentBytes) else { return }
        // A socket that has the option takes any value.
        try? set(Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT, isLimited ? Self.unsentBytes : 0, "TCP_NOTSENT_LOWAT")
    }

    /// Keeps the receive buffer at its first size, or lets it grow again if the kernel can.
    package func limitReceiveBuffer(_ isLimited: Bool) {
        try? set(SOL_SOCKET, isLimited ? SO_RCVBUF : Self.bufferLock, isLimited ? Self.receiveBufferBytes : 0, "buffer")
    }

    /// Sets the TTL of the packets that the socket sends.
    package func setHopLimit(_ hops: Int32, over family: SocketAddress.IPFamily) throws(SystemCallError) {
        try family == .ipv4
            ? set(SOL_IP, IP_TTL, hops, "IP_TTL") : set(SOL_IPV6, IPV6_UNICAST_HOPS, hops, "IPV6_UNICAST_HOPS")
    }

    /// Lets the socket ignore packets with a lower TTL (RFC 5082).
    package func requireHopLimit(_ hops: Int32, over family: SocketAddress.IPFamily) throws(SystemCallError) {
        try family == .ipv4
            ? set(SOL_IP, IP_MINTTL, hops, "IP_MINTTL") : set(SOL_IPV6, IPV6_MINHOPCOUNT, hops, "IPV6_MINHOPCOUNT")
    }
}
