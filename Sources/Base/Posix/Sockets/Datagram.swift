import CLinux
import Glibc

/// A UDP datagram that is about to be sent. It borrows its bytes.
package struct Datagram {
    /// Where the sockets of ``send(as:)`` are bound. Nobody sends to these addresses, so such a socket takes no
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

    /// Nil if there is none, or if it is of an unknown family.
    package var address: SocketAddress? { SocketAddress(raw.address) }

    /// The size of the datagrams into which a control message splits the payload; 0 if none does.
    package var segmentBytes: Int { Int(raw.segment_bytes) }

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
    /// - Throws: EADDRINUSE if a socket has the port on all addresses and does not share it; EACCES for a privileged port.
    package func send(as source: SocketAddress) throws(SystemCallError) {
        let socket = try Self.socket(for: source)
        try socket.allowSharingPort()
        if source.ipFamily == .ipv6 { try socket.set(Int32(IPPROTO_IP), IP_FREEBIND, 1, "IP_FREEBIND") }
        try socket.bind(to: (source.ipFamily == .ipv4 ? Self.unusedIPv4 : Self.unusedIPv6).with(port: source.port ?? 0))
        try send(from: socket, as: source)
    }

    /// Creates a nonblocking UDP socket of the address's family.
    package static func socket(for address: SocketAddress) throws(SystemCallError) -> FileDescriptor {
        try StreamSocket.make(for: address, flags: SOCK_NONBLOCK.rawValue, type: SOCK_DGRAM)
    }
}
