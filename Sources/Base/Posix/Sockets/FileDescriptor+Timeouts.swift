import Glibc

/// Reads and triggers the timeouts of a TCP socket (tcp(7)). An established socket takes all these options, so errors mean
/// that the connection has ended, and are ignored.
extension FileDescriptor {
    private static let tcp = Int32(IPPROTO_TCP)

    /// TCP_USER_TIMEOUT; nil if it is not set.
    package var userTimeout: Duration? {
        option(Self.tcp, TCP_USER_TIMEOUT).flatMap { $0 > 0 ? .milliseconds($0) : nil }
    }

    package func setUserTimeout(_ timeout: Duration) {
        try? set(Self.tcp, TCP_USER_TIMEOUT, Int32(clamping: timeout.nanoseconds / 1_000_000), "TCP_USER_TIMEOUT")
    }

    /// Makes the system probe the other end of a silent connection, and end the connection if it does not answer.
    /// Other sockets than TCP's have no such options, and stay as they are.
    package func probePeer(every interval: Duration, attempts: Int) {
        let seconds = Int32(clamping: interval.components.seconds)
        try? set(Self.tcp, TCP_KEEPIDLE, seconds, "TCP_KEEPIDLE")
        try? set(Self.tcp, TCP_KEEPINTVL, seconds, "TCP_KEEPINTVL")
        try? set(Self.tcp, TCP_KEEPCNT, Int32(clamping: attempts), "TCP_KEEPCNT")
        try? set(SOL_SOCKET, SO_KEEPALIVE, 1, "SO_KEEPALIVE")
    }

    /// The settings of keep-alive, which default to the machine's; nil without SO_KEEPALIVE.
    package var keepAlive: (idle: Duration, interval: Duration, probes: Int)? {
        guard option(SOL_SOCKET, SO_KEEPALIVE) == 1, let idle = option(Self.tcp, TCP_KEEPIDLE),
            let interval = option(Self.tcp, TCP_KEEPINTVL), let probes = option(Self.tcp, TCP_KEEPCNT)
        else { return nil }
        return (.seconds(idle), .seconds(interval), Int(probes))
    }

    /// Turns keep-alive on with the shortest possible times, or turns it off.
    package func probeEverySecond(_ probes: Bool = true) {
        try? set(SOL_SOCKET, SO_KEEPALIVE, probes ? 1 : 0, "SO_KEEPALIVE")
        try? set(Self.tcp, TCP_KEEPINTVL, 1, "TCP_KEEPINTVL")
        try? set(Self.tcp, TCP_KEEPIDLE, 1, "TCP_KEEPIDLE")
    }

    /// How long ago the socket last sent data, received data, and received an acknowledgement.
    package var idleTimes: (sent: Duration, received: Duration, acknowledged: Duration) {
        var info = tcp_info()
        var length = socklen_t(MemoryLayout<tcp_info>.size)
        getsockopt(rawValue, Self.tcp, TCP_INFO, &info, &length)
        return (
            .milliseconds(info.tcpi_last_data_sent), .milliseconds(info.tcpi_last_data_recv),
            .milliseconds(info.tcpi_last_ack_recv)
        )
    }

    /// The number of bytes that wait to be read.
    package var unreadBytes: Int {
        var count: Int32 = 0
        return ioctl(rawValue, UInt(FIONREAD), &count) == 0 ? Int(count) : 0
    }

    /// Lets the socket drop all packets without an answer, or ends that.
    package func ignorePackets(_ ignores: Bool = true) {
        guard let family = try? localAddress().unmapped.ipFamily else { return }
        try? requireHopLimit(ignores ? 255 : 0, over: family)
    }

    /// Makes the kernel end the connection with ETIMEDOUT as soon as it can. The peer has to ignore all packets.
    ///
    /// An unacknowledged byte takes under half a second. After `shutdown` only keep-alive is left, which takes up to two.
    package func provokeTimeout() {
        setUserTimeout(.milliseconds(1))
        probeEverySecond()
        _ = Glibc.send(rawValue, "\0", 1, Int32(MSG_DONTWAIT | MSG_NOSIGNAL))
    }

    /// Returns the inode of the peer's socket, for a connection between two sockets on this machine. Returns nil if no
    /// process has the peer's socket open.
    ///
    /// - Throws: if the kernel cannot tell.
    package func peerInode() throws(SystemCallError) -> UInt64? {
        guard AcceptQueue.isSupported else { throw SystemCallError("sock_diag", "TCP", code: ENOENT) }
        guard let peer = try? peerAddress(), try peerUser() != nil else { return nil }
        return try AcceptQueue.find(peer, localAddress()).map { UInt64($0.inode) }
    }
}
