import Basics
import ControlAPI
import Posix

/// A dial or a datagram of the client, which a ``ClientLink`` sends to the daemon.
package struct ClientLinkRequest {
    /// The daemon answers nil if the target belongs to no node.
    package struct Answer: Codable {
        /// The result of `connect`; nil if the kernel has to finish the call.
        package var result: InterceptedCall.Result?
        /// Where the daemon has connected the socket.
        package var peer: SocketAddress?

        package init() {}
    }

    let dialled: SocketAddress
    /// The actual address.
    let target: SocketAddress
    /// Nil for a dial.
    package internal(set) var payload: [UInt8]?

    /// Returns the abstract name at which a copy's daemon takes requests.
    package static func service(ofCopyIn directory: String) -> String {
        "supervisor-client-" + String(directory.stableHash, radix: 36)
    }

    /// Returns nil if the target belongs to no node.
    package func dial(from socket: borrowing FileDescriptor, _ book: SocketBook) throws(SystemCallError) -> Dial? {
        guard let node = book.node(.tcp, actuallyAt: target) else { return nil }
        let source = try socket.localAddress().unmapped
        return Dial(from: .client, to: node, dialled: dialled, target: target, source: source)
    }

    /// Enters the socket in the book, so that the answers take the client's link too, and returns the datagram's way.
    /// Returns nil if the target belongs to no node.
    package func enterRoute(from socket: borrowing FileDescriptor, _ book: SocketBook) throws(SystemCallError)
        -> DatagramRoute?
    {
        guard let node = book.node(.udp, actuallyAt: target) else { return nil }
        let local = try socket.localAddress().unmapped
        let inode = try TCPSocket.inode(of: socket)
        var sender = Binding(
            node: .client,
            .udp,
            asked: local,
            actual: local,
            origin: .sending,
            inode: inode
        )
        sender.peer = try? socket.peerAddress().unmapped
        // The wire sends the datagram from a second socket with the same port.
        if local.isAny { try socket.allowSharingPort() }
        if book.socket(.udp, at: local) != sender { book.record(.bound(sender)) }
        let receiver = SocketBook.Destination(node: node, address: target, binding: book.socket(.udp, at: target))
        return DatagramRoute(from: sender, as: nil, to: receiver, book.loopback)
    }
}

/// The addresses travel as JSON. A zero byte and the payload follow for a datagram.
extension ClientLinkRequest: Codable {
    private enum CodingKeys: CodingKey { case dialled, target }

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        try self.init(decodingText: bytes.prefix { $0 != 0 })
        payload = bytes.firstIndex(of: 0).map { Array(bytes[($0 + 1)...]) }
    }

    var bytes: [UInt8] { encoded.bytes() + (payload.map { [0] + $0 } ?? []) }
}
