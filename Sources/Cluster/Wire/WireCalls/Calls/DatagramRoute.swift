import Posix
import Supervision

/// The way of a datagram from one node to another.
package struct DatagramRoute: Codable, Equatable, Sendable {
    package let from: NodeName
    /// The sender itself if the datagram leaves its NAT for a program that is no node.
    package let to: NodeName
    /// The address that the receiver has to see the datagram come from.
    var source: SocketAddress
    /// The address that it would come from if the sender's own socket sent it.
    var actualSource: SocketAddress
    /// The actual address of the receiver.
    private(set) var destination: SocketAddress
    /// Whether the receiver has a socket there.
    package private(set) var hasReceiver: Bool
    /// Whether the sender's own socket has already sent the datagram. The wire then only reports it.
    var isSent = false
    /// The header for the duplicate; nil with ``isSent``.
    var header: Datagram.Header?
    /// Nil if no NAT or firewall is on the way.
    package var crossing: Crossing?

    var staysOnHost: Bool { to == from && crossing == nil }

    /// Leads the datagram to a socket whose address is translated.
    mutating func redirect(to receiver: SocketBook.Destination) {
        destination = receiver.address
        hasReceiver = receiver.binding != nil
        // A socket that is connected to the sender's actual port receives from no other.
        if let peer = receiver.binding?.peer, isSender(peer) { source = peer }
    }

    private func isSender(_ peer: SocketAddress) -> Bool {
        peer == source || peer == actualSource || peer == source.with(port: actualSource.port ?? 0)
    }

    /// Leads the datagram to another socket of the receiver's ``SharedPort``, if a kernel would choose that.
    mutating func chooseAmongSharers(of receiver: SocketBook.Destination, _ book: SocketBook) {
        guard let binding = receiver.binding, let port = SharedPort(of: binding, book) else { return }
        destination = port.receiver(from: source, isSender: isSender)
    }

    /// Sends a datagram without the sender's socket, which may be closed by now. Keeping a duplicate of that socket
    /// instead would keep its port from the node's next process.
    package func send(_ payload: UnsafeRawBufferPointer, noting book: SocketBook) throws(SystemCallError) {
        if isSent { return }
        let datagram = Datagram(payload, to: destination)
        do {
            return try datagram.send(as: source, with: header)
        } catch let error where error.isAddressInUse || error.isPermissionDenied {
            let reason =
                error.isAddressInUse
                ? "another program has bound that port on all addresses" : "only root may use that port"
            let text =
                "datagrams that are sent from UDP port \(source.port ?? 0) arrive with a different source port, "
                + "because \(reason)"
            book.remark(text, on: [from], limitsFaults: false)
        }
        try datagram.send(as: actualSource == source ? source.with(port: 0) : actualSource, with: header)
    }
}

extension DatagramRoute {
    /// - Parameter chosen: the source address that the sender has chosen for this datagram.
    init(from sender: Binding, as chosen: SocketAddress?, to destination: SocketBook.Destination, _ loopback: Loopback)
    {
        let target = destination.address
        let actual = (chosen?.with(port: sender.actual.port ?? 0) ?? sender.actual).asSource(towards: target)
        var source = actual
        if !loopback.isPlain {
            let asked = chosen?.with(port: sender.asked.port ?? 0) ?? sender.asked
            source = loopback.published(asked, by: sender.node).asSource(towards: target)
        }
        self.init(
            from: sender.node,
            to: destination.node ?? sender.node,
            source: source,
            actualSource: actual,
            destination: target,
            hasReceiver: destination.binding != nil
        )
        if !loopback.isPlain { redirect(to: destination) }
        // The client's variables name the actual ports, so it expects its answers from there.
        if to == .client, destination.binding?.peer == nil { self.source = actual }
    }
}
