import CLinux
import Glibc

/// A socket in the kernel's TCP tables, IPv4 or IPv6 (proc_pid_net(5)).
package struct TCPSocket: Equatable, Sendable {
    /// The states used here, with their numbers in the table.
    enum State: UInt8 {
        case established = 0x01
        case connecting = 0x02
        /// A UDP socket that takes datagrams from anybody; the UDP tables have the same format.
        case unconnected = 0x07
        case listening = 0x0A
    }

    /// The address at this end.
    package let local: SocketAddress
    /// The address at the other end; its port is 0 for a listener.
    package let remote: SocketAddress
    /// The socket's inode, which `/proc/<pid>/fd` shows for the process that holds it.
    package let inode: UInt64

    var localPort: UInt16 { local.port ?? 0 }

    /// Returns both ends of each open connection of this machine.
    package static func connected() throws(SystemCallError) -> [TCPSocket] { try all(.established) }

    /// Returns the sockets that listen, or that take datagrams.
    package static func serving(_ transport: IPProtocol) throws(SystemCallError) -> [TCPSocket] {
        try transport == .tcp ? all(.listening) : all(.unconnected, .established, of: .udp)
    }

    /// Returns the inode of the socket that gets what is sent to an address of this machine; nil if there is none.
    package static func inode(serving address: SocketAddress, _ transport: IPProtocol) throws(SystemCallError)
        -> UInt64?
    {
        if transport == .tcp, AcceptQueue.isSupported {
            return try AcceptQueue.find(address, nil).map { UInt64($0.inode) }
        }
        let sockets = try serving(transport).filter { $0.localPort == address.port }
        return (sockets.first { $0.local == address } ?? sockets.first(where: \.local.isAny))?.inode
    }

    /// Returns whether the listener at an address takes only what comes through the loopback device.
    package static func isTiedToLoopback(at address: SocketAddress) -> Bool {
        (try? AcceptQueue.find(address, nil))?.device == UInt32(LINUX_LOOPBACK_DEVICE)
    }

    /// Returns whether a socket that has begun to connect is still open, and has not given up.
    package static func isConnecting(
        _ inode: UInt64,
        from local: SocketAddress,
        to remote: SocketAddress
    ) throws(SystemCallError) -> Bool {
        guard AcceptQueue.isSupported else { return try all(.connecting).contains { $0.inode == inode } }
        return try AcceptQueue.find(local, remote).map { UInt64($0.inode) } == inode
    }

    /// Returns a socket's inode, which is the same in every process that holds it.
    package static func inode(of socket: borrowing FileDescriptor) throws(SystemCallError) -> UInt64 {
        let number = socket.rawValue
        var status = stat()
        _ = try systemCall("fstat", "descriptor \(number)") { fstat(number, &status) }
        return UInt64(status.st_ino)
    }

    /// Returns the addresses that the processes listen on.
    package static func addressesServed(
        by pids: [Int32]
    ) throws(SystemCallError) -> (tcp: [SocketAddress], udp: [SocketAddress]) {
        let inodes = pids.reduce(into: Set<UInt64>()) { $0.formUnion(Self.inodes(heldBy: $1)) }
        let held = { (sockets: [TCPSocket]) in sockets.filter { inodes.contains($0.inode) }.map(\.local) }
        return (held(try all(.listening)), held(try all(.unconnected, of: .udp)))
    }

    /// Returns the inodes of the sockets that a process holds; none if the process has exited or belongs to another
    /// user.
    package static func inodes(heldBy pid: Int32) -> Set<UInt64> { Set(sockets(heldBy: pid).map(\.inode)) }

    /// Resets those of the connections that a process holds, and returns how many there were.
    package static func end(_ inodes: Set<UInt64>, heldBy pid: Int32) -> Int {
        sockets(heldBy: pid).count { number, inode in
            guard inodes.contains(inode), let socket = try? FileDescriptor.taken(number, from: pid) else {
                return false
            }
            return (try? socket.abort()) != nil
        }
    }

    /// Calls ``FileDescriptor/limitUnsentBytes(_:)`` for those sockets of a process that this one may take.
    package static func limitUnsentBytes(_ isLimited: Bool, heldBy pid: Int32) {
        for (number, _) in sockets(heldBy: pid) {
            try? FileDescriptor.taken(number, from: pid).limitUnsentBytes(isLimited)
        }
    }

    /// Returns the numbers and inodes of a process's sockets.
    static func sockets(heldBy pid: Int32) -> [(number: Int32, inode: UInt64)] {
        let folder = "/proc/\(ProcessStat.livingThread(of: pid))/fd"
        return ((try? Directory.list(folder)) ?? []).compactMap { name in
            guard let number = Int32(name), let target = try? Directory.linkTarget("\(folder)/\(name)"),
                target.hasPrefix("socket:["), let inode = UInt64(target.dropFirst("socket:[".count).dropLast())
            else { return nil }
            return (number, inode)
        }
    }

    /// Returns the machine's sockets in the given states.
    ///
    /// The kernel lists listeners first, so a search for listeners stops reading at the first other socket.
    static func all(_ states: State..., of transport: IPProtocol = .tcp) throws(SystemCallError) -> [TCPSocket] {
        var rows: [TCPSocket] = []
        for table in ["/proc/net/\(transport)", "/proc/net/\(transport)6"] {
            do {
                let text = try File.read(table, limitInBytes: maxTableBytes) {
                    states == [.listening] && endsBehindListeners($0)
                }
                rows += states.flatMap { all($0, inTable: text) }
            } catch let error where error.code == ENOENT {
                // A kernel without IPv6 has no such table.
                continue
            }
        }
        return rows
    }

    private static let maxTableBytes = 64 << 20

    /// Parses a table in the format of `/proc/net/tcp`: `sl local_address rem_address st … inode`, with addresses as
    /// `0100007F:0FA1`, and every number but the inode in hexadecimal.
    ///
    /// The table has a line for every connection of the machine, so skipped lines allocate nothing.
    static func all(_ state: State, inTable table: [UInt8]) -> [TCPSocket] {
        table.withUnsafeBytes { table in
            var rows: [TCPSocket] = []
            var lines = Pieces(of: table, separator: "\n")
            while let line = lines.next() {
                if let row = TCPSocket(line: line, in: state) { rows.append(row) }
            }
            return rows
        }
    }

    /// Whether the part of a table read so far ends behind its listeners: its last whole line is another socket's.
    static func endsBehindListeners(_ table: [UInt8]) -> Bool {
        let lines = table[..<(table.lastIndex(of: UInt8(ascii: "\n")) ?? 0)]
        let last = lines[(lines.lastIndex(of: UInt8(ascii: "\n")).map { $0 + 1 } ?? 0)...]
        return last.withUnsafeBytes { line in
            var fields = Pieces(of: line, separator: " ")
            for _ in 0..<3 where fields.next() == nil { return false }
            return fields.next().flatMap(Self.state).map { $0 != State.listening.rawValue } ?? false
        }
    }

    /// Nil for the heading, a socket in another state, and a socket that no process holds any more.
    private init?(line: UnsafeRawBufferPointer, in state: State) {
        var fields = Pieces(of: line, separator: " ")
        guard
            fields.next() != nil, let local = fields.next(), let remote = fields.next(), let code = fields.next(),
            Self.state(code) == state.rawValue
        else { return nil }
        for _ in 4..<9 where fields.next() == nil { return nil }
        guard
            let inode = fields.next().flatMap({ UInt64(String(decoding: $0, as: UTF8.self)) }), inode != 0,
            let localPort = Self.port(local), let remotePort = Self.port(remote)
        else { return nil }
        self.local = Self.address(local, port: localPort)
        self.remote = Self.address(remote, port: remotePort)
        self.inode = inode
    }

    /// The number of a state; nil for the heading.
    private static func state(_ code: UnsafeRawBufferPointer) -> UInt8? {
        code.count == 2 ? UInt8(String(decoding: code, as: UTF8.self), radix: 16) : nil
    }

    /// Reads an address, which the kernel prints as one or four words of 32 bits in the machine's byte order.
    private static func address(_ text: UnsafeRawBufferPointer, port: UInt16) -> SocketAddress {
        let words = stride(from: 0, to: text.count - 8, by: 8).map { start in
            UInt32(bigEndian: UInt32(String(decoding: text[start..<start + 8], as: UTF8.self), radix: 16) ?? 0)
        }
        // Java listens on IPv4 addresses in their IPv6 form.
        guard words.count == 4, !words.starts(with: [0, 0, 0xFFFF]) else { return .ipv4(words.last ?? 0, port: port) }
        let wide = words.map { UInt64($0) }
        return .ipv6(high: wide[0] << 32 | wide[1], low: wide[2] << 32 | wide[3], port: port)
    }

    /// The port of an address, its last four digits.
    private static func port(_ address: UnsafeRawBufferPointer) -> UInt16? {
        UInt16(String(decoding: address.suffix(4), as: UTF8.self), radix: 16)
    }

    /// Splits a text at a separator, without copying it.
    private struct Pieces {
        private var rest: UnsafeRawBufferPointer
        private let separator: Int32

        init(of text: UnsafeRawBufferPointer, separator: Unicode.Scalar) {
            rest = text
            self.separator = Int32(separator.value)
        }

        /// The next piece that is not empty.
        mutating func next() -> UnsafeRawBufferPointer? {
            while let start = rest.baseAddress, !rest.isEmpty {
                var count = rest.count
                if let end = memchr(start, separator, count) { count = start.distance(to: UnsafeRawPointer(end)) }
                let taken = min(count + 1, rest.count)
                rest = UnsafeRawBufferPointer(start: start + taken, count: rest.count - taken)
                if count > 0 { return UnsafeRawBufferPointer(start: start, count: count) }
            }
            return nil
        }
    }
}

/// The connections that the kernel has completed for a listener and that its program has not accepted yet.
///
/// The kernel looks single sockets up in microseconds, while its table of all connections takes tens of milliseconds to
/// read on a machine with much memory.
package enum AcceptQueue {
    /// Returns how many connections wait at a loopback address; nil if nobody listens there. Of several listeners
    /// with SO_REUSEPORT, only one is asked.
    ///
    /// - Throws: if the kernel cannot tell (before Linux 4.2, and in some sandboxes).
    package static func count(at address: SocketAddress) throws(SystemCallError) -> Int? {
        if let listener = try find(address, nil) { return Int(listener.waiting) }
        guard isSupported else { throw SystemCallError("sock_diag", "\(address)", code: ENOENT) }
        return nil
    }

    /// Returns whether the connection from one address to another waits to be accepted.
    package static func holds(
        connectionFrom client: SocketAddress,
        to address: SocketAddress
    ) throws(SystemCallError) -> Bool {
        try find(address, client)?.inode == 0
    }

    /// Whether the kernel can look up TCP sockets. Without its module for that, it reports every socket as missing.
    package static let isSupported: Bool = {
        guard let own = try? StreamSocket.listen(on: SocketAddress.loopbacks(port: 0)[0]),
            let address = try? own.localAddress()
        else { return false }
        return ((try? find(address, nil)) ?? nil) != nil
    }()

    static func find(
        _ local: SocketAddress,
        _ remote: SocketAddress?
    ) throws(SystemCallError) -> linux_tcp_socket? {
        var found = linux_tcp_socket()
        do {
            _ = try local.withSystemAddress { local, _ throws(SystemCallError) in
                guard let remote else {
                    return try systemCall("sock_diag", "TCP") { linux_find_tcp_socket(local, nil, &found) }
                }
                return try remote.withSystemAddress { remote, _ throws(SystemCallError) in
                    try systemCall("sock_diag", "TCP") { linux_find_tcp_socket(local, remote, &found) }
                }
            }
            return found
        } catch let error where error.code == ENOENT {
            return nil
        }
    }
}

/// The process that listens on a TCP port.
package struct PortHolder: Equatable, Sendable {
    /// Its process id.
    package let pid: Int32

    /// The name of the executable, cut to 15 bytes.
    package let command: String

    package enum Answer: Equatable, Sendable {
        case nobody
        case process(PortHolder)
        /// A process whose descriptors we may not read: another user's.
        case hidden
    }

    /// Finds who listens on the port, on any address of either family.
    package static func find(port: UInt16) throws(SystemCallError) -> Answer {
        try find(ports: [port])[port] ?? .nobody
    }

    /// Finds who holds a socket; nil if it is another user, or if the socket is closed.
    package static func find(inode: UInt64) throws(SystemCallError) -> PortHolder? {
        find(inode: inode, among: try ProcessStat.all())
    }

    /// Returns the first of these processes that holds a socket.
    package static func find(inode: UInt64, among processes: [ProcessStat]) -> PortHolder? {
        let holder = processes.first { TCPSocket.inodes(heldBy: $0.pid).contains(inode) }
        return holder.map { PortHolder(pid: $0.pid, command: $0.command) }
    }

    /// Finds who listens on each of the ports, on any address of either family. Free ports are left out of the result.
    ///
    /// Reads the kernel's tables and the descriptors of all processes once, however many ports there are.
    package static func find(ports: Set<UInt16>) throws(SystemCallError) -> [UInt16: Answer] {
        let listeners = try TCPSocket.all(.listening).filter { ports.contains($0.localPort) }
        // A table that changes while it is read may name a socket twice.
        let portOfSocket = Dictionary(listeners.map { ($0.inode, $0.localPort) }) { first, _ in first }
        var unknown = Set(listeners.map(\.localPort))
        var answers = Dictionary(uniqueKeysWithValues: unknown.map { ($0, Answer.hidden) })
        for stat in unknown.isEmpty ? [] : try ProcessStat.all() {
            let held = TCPSocket.inodes(heldBy: stat.pid).compactMap { portOfSocket[$0] }
            for port in unknown.intersection(held) {
                answers[port] = .process(PortHolder(pid: stat.pid, command: stat.command))
            }
            unknown.subtract(held)
            if unknown.isEmpty { break }
        }
        return answers
    }
}
