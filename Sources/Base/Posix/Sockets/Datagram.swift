import CLinux
import Glibc

/// A UDP datagram that is about to be sent. It borrows its bytes.
package struct Datagram {
    /// The fields of the IP header that a sender can choose and a receiver can read.
    package struct Header: Codable, Equatable, Sendable {
        /// The TTL of IPv4.
        package let hopLimit: Int32
        /// The TOS of IPv4, with the two bits of ECN.
        package let trafficClass: Int32

        package init(hopLimit: Int32, trafficClass: Int32) {
            self.hopLimit = hopLimit
            self.trafficClass = trafficClass
        }
    }

    /// Where the sockets of ``socket(borrowing:)`` are bound. Nobody sends to these addresses, so such a socket takes no
    /// datagram from the one whose port it borrows. The second is from the block for discarding (RFC 6666).
    private static let unusedIPv4 = SocketAddress.ipv4(0x7FFF_FFFE, port: 0)
    private static let unusedIPv6 = SocketAddress.ipv6(high: 0x0100 << 48, low: 1, port: 0)

    var raw = linux_datagram()

    init() {}

    package init(_ payload: UnsafeRawBufferPointer, to address: SocketAddress) {
        self.payload = payload
        send(to: address)
    }

    package var payload: UnsafeRawBufferPointer {
        get { UnsafeRawBufferPointer(start: raw.payload, count: raw.payload_bytes) }
        set { (raw.payload, raw.payload_bytes) = (newValue.baseAddress, newValue.count) }
    }

    /// Whether the sender has given an address. Otherwise the datagram goes to the peer of a connected socket.
    package var isAddressed: Bool { raw.address_bytes > 0 }

    /// Whether these are the first bytes for a TCP socket, which the call also connects (TCP Fast Open).
    package var opensConnection: Bool { raw.flags & Int32(MSG_FASTOPEN) != 0 }

    /// Whether the sender's next call adds to this datagram (MSG_MORE).
    package var isUnfinished: Bool { raw.flags & Int32(MSG_MORE) != 0 }

    /// Whether the kernel may still read the payload after the call, and tells the sender when it has finished.
    package var isZeroCopy: Bool { raw.flags & Int32(MSG_ZEROCOPY) != 0 }

    /// Nil if there is none, or if it is of an unknown family.
    package var address: SocketAddress? { SocketAddress(raw.address, length: Int(raw.address_bytes)) }

    // MARK: Control messages

    /// The size of the datagrams into which a control message splits the payload; nil without such a message.
    package var segmentBytes: Int? { control(Int32(IPPROTO_UDP), LINUX_UDP_SEGMENT, UInt16(0)).map(Int.init) }

    /// Returns the datagrams into which UDP_SEGMENT splits the payload; without it, only the payload.
    package func segments(from socket: borrowing FileDescriptor) -> [UnsafeRawBufferPointer] {
        let size = segmentBytes ?? socket.segmentBytes
        guard size > 0, payload.count > size else { return [payload] }
        return stride(from: 0, to: payload.count, by: size).map { .init(rebasing: payload.dropFirst($0).prefix(size)) }
    }

    /// The source address that the sender has chosen with IP_PKTINFO or IPV6_PKTINFO, with port 0.
    package var chosenSource: SocketAddress? {
        let four = control(SOL_IP, IP_PKTINFO, in_pktinfo()).map { UInt32(bigEndian: $0.ipi_spec_dst.s_addr) }
        let six = control(SOL_IPV6, IPV6_PKTINFO, in6_addr()).map { SocketAddress.ipv6($0, port: 0).unmapped }
        let chosen = six ?? four.map { .ipv4($0, port: 0) }
        return chosen?.isAny == true ? nil : chosen
    }

    /// Returns the header that the datagram gets from its control messages, or else from the socket's options.
    package func header(
        from socket: borrowing FileDescriptor,
        over family: SocketAddress.IPFamily,
        isMulticast: Bool = false
    ) -> Header {
        let names = HeaderNames(family)
        let hopLimit = control(names.level, names.hopLimitMessage, Int32(0))
        let trafficClass = control(names.level, names.trafficClass, Int32(0))
        let usual = socket.option(names.level, isMulticast ? names.multicastHopLimit : names.hopLimit)
        return Header(
            // A multicast that stays on its host has the limit 0, which no other datagram may have.
            hopLimit: hopLimit ?? max(1, usual ?? 1),
            trafficClass: trafficClass ?? socket.option(names.level, names.trafficClass) ?? 0
        )
    }

    private func control<Value>(_ level: Int32, _ type: Int32, _ zero: Value) -> Value? {
        if raw.control_bytes == 0 { return nil }
        var raw = raw
        var value = zero
        let isFound = withUnsafeMutableBytes(of: &value) {
            linux_control_message(&raw, level, type, $0.baseAddress, $0.count)
        }
        return isFound == 0 ? nil : value
    }

    // MARK: Sending

    /// Changes the destination.
    package mutating func send(to address: SocketAddress) {
        // Only a Unix path can be too long.
        raw.address_bytes =
            (try? address.withSystemAddress { pointer, length in
                withUnsafeMutableBytes(of: &raw.address) {
                    $0.copyMemory(from: UnsafeRawBufferPointer(start: pointer, count: Int(length)))
                }
                return length
            }) ?? 0
    }

    /// Sends the datagram without waiting.
    ///
    /// - Parameter source: the address of this machine that it comes from, with the socket's port; nil for the usual one.
    package func send(from socket: borrowing FileDescriptor, as source: SocketAddress? = nil) throws(SystemCallError) {
        var (raw, number) = (raw, socket.rawValue)
        guard let source else {
            _ = try systemCall("sendmsg", "datagram") { linux_send_datagram(number, &raw, nil) }
            return
        }
        try source.withSystemAddress { pointer, _ throws(SystemCallError) in
            _ = try systemCall("sendmsg", "datagram") { linux_send_datagram(number, &raw, pointer) }
        }
    }

    /// Sends the datagram from an address and a port of this machine, without the socket that may be bound there.
    ///
    /// - Throws: as ``socket(borrowing:)`` does.
    package func send(as source: SocketAddress, with header: Header?) throws(SystemCallError) {
        let socket = try Self.socket(borrowing: source)
        if address?.isBroadcast == true { try socket.set(SOL_SOCKET, SO_BROADCAST, 1, "SO_BROADCAST") }
        if let header {
            let names = HeaderNames(source.ipFamily)
            try socket.set(names.level, names.hopLimit, header.hopLimit, "hop limit")
            try socket.set(names.level, names.trafficClass, header.trafficClass, "traffic class")
        }
        try send(from: socket, as: source)
    }

    /// Sends the datagram through a raw socket, from an IPv4 address of this machine whose port cannot be borrowed.
    ///
    /// - Throws: EPERM without CAP_NET_RAW.
    package func sendRaw(as source: SocketAddress) throws(SystemCallError) {
        let kind = Int32(SOCK_RAW.rawValue | SOCK_CLOEXEC.rawValue)
        let number = try systemCall("socket", "\(source)") { Glibc.socket(AF_INET, kind, Int32(IPPROTO_UDP)) }
        let socket = FileDescriptor(owning: number)
        // The header of RFC 768: two ports, the length, and 0 for no checksum.
        let fields = [source.port ?? 0, address?.port ?? 0, UInt16(clamping: 8 + payload.count), 0]
        let bytes = fields.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xFF)] } + payload
        try bytes.span.withUnsafeBytes { bytes throws(SystemCallError) in
            var packet = self
            packet.payload = bytes
            try packet.send(from: socket, as: source)
        }
    }

    /// Creates a socket that can send from an address's port, and receives nothing.
    ///
    /// - Throws: EADDRINUSE if a socket has the port on all addresses and does not share it; EACCES for a privileged port.
    package static func socket(borrowing source: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        let socket = try socket(for: source)
        try socket.allowSharingPort()
        if source.ipFamily == .ipv6 { try socket.set(SOL_IP, IP_FREEBIND, 1, "IP_FREEBIND") }
        try socket.bind(to: (source.ipFamily == .ipv4 ? unusedIPv4 : unusedIPv6).with(port: source.port ?? 0))
        return socket
    }

    package static func canBorrow(_ source: SocketAddress) -> Bool { (try? socket(borrowing: source)) != nil }

    /// Returns whether a socket of this machine would receive a datagram; nil if the kernel cannot tell.
    package static func hasReceiver(at destination: SocketAddress, from source: SocketAddress) -> Bool? {
        canFindReceivers ? findsReceiver(at: destination, from: source) : nil
    }

    /// Whether the kernel can look up UDP sockets. Without its module for that, it reports every socket as missing.
    package static let canFindReceivers: Bool = {
        let place = SocketAddress.loopbacks(port: 0)[0]
        guard let own = try? socket(for: place), (try? own.bind(to: place)) != nil,
            let address = try? own.localAddress()
        else { return false }
        return findsReceiver(at: address, from: address)
    }()

    private static func findsReceiver(at destination: SocketAddress, from source: SocketAddress) -> Bool {
        let result = try? source.withSystemAddress { source, _ throws(SystemCallError) in
            try destination.withSystemAddress { destination, _ in linux_find_udp_socket(source, destination) }
        }
        return result == 0
    }

    /// Creates a nonblocking UDP socket of the address's family.
    package static func socket(for address: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        try StreamSocket.make(for: address, flags: SOCK_NONBLOCK.rawValue, type: SOCK_DGRAM)
    }
}

extension FileDescriptor {
    /// Reads a datagram from a nonblocking socket; nil if none waits.
    package func receiveDatagram(
        into buffer: UnsafeMutableRawBufferPointer
    ) throws(SystemCallError) -> (payload: UnsafeRawBufferPointer, source: SocketAddress)? {
        var storage = sockaddr_storage()
        var length = socklen_t(MemoryLayout<sockaddr_storage>.size)
        do {
            let count = try systemCall("recvfrom", "descriptor \(rawValue)") {
                withUnsafeMutablePointer(to: &storage) { pointer in
                    pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                        recvfrom(rawValue, buffer.baseAddress, buffer.count, 0, $0, &length)
                    }
                }
            }
            return SocketAddress(storage).map { (UnsafeRawBufferPointer(rebasing: buffer[..<count]), $0) }
        } catch let error where error.wouldBlock {
            return nil
        }
    }
}

/// The options and control messages for a ``Datagram/Header`` (ip(7), RFC 3542).
private struct HeaderNames {
    let level: Int32
    let hopLimit: Int32
    let multicastHopLimit: Int32
    let hopLimitMessage: Int32
    let trafficClass: Int32

    init(_ family: SocketAddress.IPFamily) {
        (level, hopLimit, multicastHopLimit, hopLimitMessage, trafficClass) =
            family == .ipv4
            ? (SOL_IP, IP_TTL, IP_MULTICAST_TTL, IP_TTL, IP_TOS)
            : (SOL_IPV6, IPV6_UNICAST_HOPS, IPV6_MULTICAST_HOPS, IPV6_HOPLIMIT, IPV6_TCLASS)
    }
}
