import CLinux
import Glibc

/// The immediate result of a nonblocking `connect`.
package enum ConnectProgress: Equatable, Sendable {
    case connected
    /// When the socket becomes writable, ``FileDescriptor/pendingError(of:about:)`` returns the result.
    case inProgress
}

/// Creates stream sockets. All of them are closed on exec.
package enum StreamSocket {
    /// Creates a nonblocking, unconnected socket of the address's family.
    package static func make(for address: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        try make(for: address, flags: SOCK_NONBLOCK.rawValue)
    }

    /// Creates a nonblocking socket whose port others with SO_REUSEADDR or SO_REUSEPORT may have too.
    package static func makeSharing(for address: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        let socket = try make(for: address)
        try socket.allowSharingPort()
        try socket.set(SOL_SOCKET, SO_REUSEPORT, 1, "SO_REUSEPORT")
        return socket
    }

    /// Creates a nonblocking listener. A TCP port in TIME_WAIT can be bound again. An IPv6 listener accepts no IPv4
    /// connections, so that 127.0.0.1 and ::1 can have one listener each on the same port.
    ///
    /// For a Unix socket use ``listenPrivately(at:backlog:)``.
    /// - Parameter backlog: the number of connections that may wait to be accepted.
    /// - Throws: EADDRINUSE if the port is taken.
    package static func listen(
        on address: SocketAddress,
        backlog: Int32 = 1_024
    ) throws(SystemCallError) -> FileDescriptor {
        let listener = try make(for: address)
        try listener.allowSharingPort()
        if case .ipv6 = address { try listener.set(Int32(IPPROTO_IPV6), IPV6_V6ONLY, 1, "IPV6_V6ONLY") }
        try listener.bind(to: address)
        try start(listener, at: address, backlog: backlog)
        return listener
    }

    /// Returns whether an address cannot be bound although nobody listens there; false if the kernel cannot tell.
    ///
    /// The connections of a listener without SO_REUSEADDR block its port even for sockets that have the option.
    package static func isBlockedWithoutListener(at address: SocketAddress) -> Bool {
        do throws(SystemCallError) {
            guard try AcceptQueue.count(at: address) == nil else { return false }
            let socket = try make(for: address)
            try socket.allowSharingPort()
            try socket.bind(to: address)
            return false
        } catch {
            return error.isAddressInUse
        }
    }

    /// Returns a socket that holds an abstract name, and accepts nothing; nil if another socket holds it.
    ///
    /// Such names belong to a network namespace as ports do, and the kernel releases them when the process exits.
    package static func claim(abstractName name: String) throws(SystemCallError) -> FileDescriptor? {
        try claim(abstractName: name, type: SOCK_STREAM)
    }

    private static func claim(abstractName name: String, type: __socket_type) throws(SystemCallError) -> FileDescriptor?
    {
        let address = SocketAddress.unix(path: "\0\(name)")
        let socket = try make(for: address, flags: SOCK_NONBLOCK.rawValue, type: type)
        do {
            try socket.bind(to: address)
        } catch let error where error.isAddressInUse {
            return nil
        }
        return socket
    }

    /// The same for a name that ``isAnyMarked(abstractNames:)`` finds.
    package static func mark(abstractName name: String) throws(SystemCallError) -> FileDescriptor? {
        try claim(abstractName: name, type: SOCK_DGRAM)
    }

    /// Returns whether a socket holds one of these names. The holder does not notice the check.
    package static func isAnyMarked(abstractNames names: [String]) throws(SystemCallError) -> Bool {
        let socket = try make(for: .unix(path: ""), flags: 0, type: SOCK_DGRAM)
        for name in names where (try? socket.connect(to: .unix(path: "\0\(name)"))) != nil { return true }
        return false
    }

    /// Creates a nonblocking Unix listener that only this user can connect to.
    ///
    /// Linux gives the file the mode of the socket, which is set before `bind`: a `chmod` after `bind` would leave a
    /// moment with wider permissions, and a umask would affect all threads.
    /// - Throws: EADDRINUSE if the path exists, even if nobody listens there.
    /// - Parameter forPackets: whether clients connect with ``connectForPackets(toPath:)``.
    package static func listenPrivately(
        at path: String,
        backlog: Int32 = 128,
        forPackets: Bool = false
    ) throws(SystemCallError) -> FileDescriptor {
        let address = SocketAddress.unix(path: path)
        let type = forPackets ? SOCK_SEQPACKET : SOCK_STREAM
        let listener = try make(for: address, flags: SOCK_NONBLOCK.rawValue, type: type)
        _ = try systemCall("fchmod", path) { fchmod(listener.rawValue, 0o600) }
        try listener.bind(to: address)
        try start(listener, at: address, backlog: backlog)
        return listener
    }

    /// Connects to a Unix socket, and returns a blocking socket: for clients without an event loop.
    ///
    /// - Parameter pause: the longest wait for a place in the listener's queue, and for room in each later `send`; nil
    ///   for no limit.
    /// - Throws: ENOENT if there is no such file, ECONNREFUSED if nobody listens there, EAGAIN after the pause.
    package static func connectBlocking(
        toPath path: String,
        pausingAfter pause: Duration? = nil
    ) throws(SystemCallError) -> FileDescriptor {
        try connectBlocking(to: .unix(path: path), called: path, pausingAfter: pause)
    }

    /// Connects to a Unix socket that takes packets, for ``FileDescriptor/send(packet:with:)``.
    ///
    /// - Throws: ENOENT if there is no such file, ECONNREFUSED if nobody listens there.
    package static func connectForPackets(toPath path: String) throws(SystemCallError) -> FileDescriptor {
        let address = SocketAddress.unix(path: path)
        let socket = try make(for: address, flags: SOCK_NONBLOCK.rawValue, type: SOCK_SEQPACKET)
        try address.withSystemAddress { pointer, length throws(SystemCallError) in
            _ = try systemCall("connect", path) { Glibc.connect(socket.rawValue, pointer, length) }
        }
        return socket
    }

    /// Connects to any address, and returns a blocking socket.
    package static func connectBlocking(to address: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        try connectBlocking(to: address, called: "\(address)")
    }

    private static func connectBlocking(
        to address: SocketAddress,
        called name: String,
        pausingAfter pause: Duration? = nil
    ) throws(SystemCallError) -> FileDescriptor {
        let socket = try make(for: address, flags: 0)
        if let pause { try socket.setSendTimeout(pause) }
        try address.withSystemAddress { pointer, length throws(SystemCallError) in
            _ = try systemCall("connect", name) { Glibc.connect(socket.rawValue, pointer, length) }
        }
        return socket
    }

    /// Creates two connected nonblocking sockets.
    package static func pair() throws(SystemCallError) -> SocketPair {
        var numbers: [Int32] = [-1, -1]
        let kind = SOCK_STREAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        _ = try systemCall("socketpair", "AF_UNIX") { socketpair(AF_UNIX, Int32(kind), 0, &numbers) }
        return SocketPair(first: FileDescriptor(owning: numbers[0]), second: FileDescriptor(owning: numbers[1]))
    }

    static func make(
        for address: SocketAddress,
        flags: UInt32,
        type: __socket_type = SOCK_STREAM
    ) throws(SystemCallError) -> FileDescriptor {
        let kind = Int32(type.rawValue | SOCK_CLOEXEC.rawValue | flags)
        return FileDescriptor(owning: try systemCall("socket", "\(address)") { socket(address.family, kind, 0) })
    }

    private static func start(
        _ socket: borrowing FileDescriptor,
        at address: SocketAddress,
        backlog: Int32
    ) throws(SystemCallError) {
        _ = try systemCall("listen", "\(address)") { Glibc.listen(socket.rawValue, backlog) }
    }
}

/// The two ends of a connection within this process.
package struct SocketPair: ~Copyable {
    package let first: FileDescriptor
    package let second: FileDescriptor
}

/// The process at the other end of a Unix socket, recorded by the kernel when the sockets were connected.
package struct PeerCredentials: Equatable, Sendable {
    /// The process id, which may have been reused since.
    package let pid: Int32

    /// The effective user id.
    package let uid: UInt32
}

extension FileDescriptor {
    /// Whether the other side of a Unix socket has closed it, and so cannot read an answer. False if it has only ended
    /// its output.
    package var isHungUp: Bool {
        var state = pollfd(fd: rawValue, events: 0, revents: 0)
        return poll(&state, 1, 0) > 0 && state.revents & Int16(POLLHUP) != 0
    }

    /// Accepts a waiting connection as a nonblocking socket; nil if none waits. Skips connections that were aborted
    /// meanwhile.
    ///
    /// - Throws: EMFILE or ENFILE if no descriptors are left; the connection stays in the backlog.
    package func accept() throws(SystemCallError) -> FileDescriptor? {
        while true {
            let number = linux_accept_nonblocking(rawValue)
            if number >= 0 { return FileDescriptor(owning: number) }
            switch errno {
            case EINTR, ECONNABORTED: continue
            case EAGAIN: return nil
            case let code: throw SystemCallError("accept4", "descriptor \(rawValue)", code: code)
            }
        }
    }

    /// Starts to connect a nonblocking socket.
    ///
    /// - Throws: errors that are known at once, as ECONNREFUSED usually is on the loopback.
    package func connect(to address: SocketAddress) throws(SystemCallError) -> ConnectProgress {
        return try address.withSystemAddress { pointer, length throws(SystemCallError) in
            if Glibc.connect(rawValue, pointer, length) == 0 { return .connected }
            switch errno {
            // An interrupted connect continues in the background.
            case EINPROGRESS, EINTR: return .inProgress
            case let code: throw SystemCallError("connect", "\(address)", code: code)
            }
        }
    }

    /// Whether a nonblocking `connect` has ended without an error. Reading this clears the error.
    package var hasConnected: Bool {
        do {
            return try pendingError(about: "socket") == nil
        } catch {
            return false
        }
    }

    /// Returns and clears the pending error of the socket (SO_ERROR); nil if there is none.
    ///
    /// - Parameters:
    ///   - call: the call that the error names.
    ///   - subject: the subject that the error names.
    package func pendingError(
        of call: String = "connect",
        about subject: String
    ) throws(SystemCallError) -> SystemCallError? {
        var code: Int32 = 0
        var length = socklen_t(MemoryLayout<Int32>.size)
        _ = try systemCall("getsockopt", "SO_ERROR") { getsockopt(rawValue, SOL_SOCKET, SO_ERROR, &code, &length) }
        return code == 0 ? nil : SystemCallError(call, subject, code: code)
    }

    /// Sends small writes at once, without collecting them first (TCP_NODELAY).
    package func setNoDelay() throws(SystemCallError) {
        try set(Int32(IPPROTO_TCP), TCP_NODELAY, 1, "TCP_NODELAY")
    }

    /// Makes the socket refuse further writes while it holds this many bytes that it has not sent yet
    /// (TCP_NOTSENT_LOWAT). Bytes that are on their way to the peer do not count.
    package func limitUnsentBytes(to count: Int) throws(SystemCallError) {
        try set(Int32(IPPROTO_TCP), TCP_NOTSENT_LOWAT, Int32(count), "TCP_NOTSENT_LOWAT")
    }

    /// Limits how long connecting and each send may wait (SO_SNDTIMEO); after that they throw EAGAIN.
    func setSendTimeout(_ timeout: Duration) throws(SystemCallError) {
        let microseconds = Int(timeout.nanoseconds / 1_000)
        var time = timeval(tv_sec: microseconds / 1_000_000, tv_usec: microseconds % 1_000_000)
        let size = socklen_t(MemoryLayout<timeval>.size)
        _ = try systemCall("setsockopt", "SO_SNDTIMEO") { setsockopt(rawValue, SOL_SOCKET, SO_SNDTIMEO, &time, size) }
    }

    /// Ends the output, which the peer reads as the end of the stream. Reading continues.
    package func shutdownWriting() throws(SystemCallError) {
        _ = try systemCall("shutdown", "descriptor \(rawValue)") { shutdown(rawValue, Int32(SHUT_WR)) }
    }

    /// Returns the number of bytes that the peer's system has not acknowledged (SIOCOUTQ). For a Unix socket, the bytes
    /// that the peer has not read, including the kernel's overhead.
    package func unacknowledgedBytes() throws(SystemCallError) -> Int {
        return Int(try systemCall("ioctl", "SIOCOUTQ") { linux_unacknowledged_bytes(rawValue) })
    }

    /// Returns the process at the other end of this Unix socket (SO_PEERCRED).
    package func peerCredentials() throws(SystemCallError) -> PeerCredentials {
        var (pid, uid): (pid_t, uid_t) = (0, 0)
        _ = try systemCall("getsockopt", "SO_PEERCRED") { linux_peer_credentials(rawValue, &pid, &uid) }
        return PeerCredentials(pid: pid, uid: uid)
    }

    /// Returns the address that the socket is bound to, with the port that the system chose for port 0.
    package func localAddress() throws(SystemCallError) -> SocketAddress {
        try address("getsockname", getsockname)
    }

    /// Returns the address that the socket is connected to.
    package func peerAddress() throws(SystemCallError) -> SocketAddress {
        try address("getpeername", getpeername)
    }

    func address(
        _ name: StaticString,
        _ call: (Int32, UnsafeMutablePointer<sockaddr>, UnsafeMutablePointer<socklen_t>) -> Int32
    ) throws(SystemCallError) -> SocketAddress {
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        _ = try systemCall(name, "descriptor \(rawValue)") {
            withUnsafeMutablePointer(to: &storage) { pointer in
                pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) { call(rawValue, $0, &length) }
            }
        }
        guard let address = SocketAddress(storage) else {
            throw SystemCallError(name.description, "descriptor \(rawValue)", code: EAFNOSUPPORT)
        }
        return address
    }

    /// Makes closing the socket reset the connection, as when a program crashes, instead of ending it.
    package func resetWhenClosed(_ resets: Bool = true) throws(SystemCallError) {
        var option = linger(l_onoff: resets ? 1 : 0, l_linger: 0)
        let size = socklen_t(MemoryLayout<linger>.size)
        _ = try systemCall("setsockopt", "SO_LINGER") { setsockopt(rawValue, SOL_SOCKET, SO_LINGER, &option, size) }
    }

    /// Resets the connection now. Every process that has the socket gets ECONNRESET, and so does the peer.
    func abort() throws(SystemCallError) {
        var nowhere = sockaddr()
        if Glibc.connect(rawValue, &nowhere, socklen_t(MemoryLayout<sockaddr>.size)) == 0 { return }
        // Some kernels refuse that while a thread waits on the socket.
        _ = try systemCall("shutdown", "descriptor \(rawValue)") { shutdown(rawValue, Int32(SHUT_RDWR)) }
    }

    /// Resets a connection within this machine if no process holds its other end, and returns whether it did.
    ///
    /// Call it only after the end of the stream was read: no process holds a connection that waits to be accepted either.
    package func resetIfAbandoned() throws(SystemCallError) -> Bool {
        guard try AcceptQueue.find(peerAddress(), localAddress())?.inode == 0 else { return false }
        // The kernel answers data for a closed socket with a reset, and forgets the socket (RFC 1122, 4.2.2.13).
        _ = try withUnsafeBytes(of: UInt8(0)) { byte throws(SystemCallError) in try send(byte) }
        return true
    }

    func set(_ level: Int32, _ option: Int32, _ value: Int32, _ name: String) throws(SystemCallError) {
        var value = value
        let size = socklen_t(MemoryLayout<Int32>.size)
        _ = try systemCall("setsockopt", name) { setsockopt(rawValue, level, option, &value, size) }
    }
}
