import ControlAPI
import EventLoop
import Posix
import Supervision
import WireModel

/// Leads datagrams through NATs and firewalls.
///
/// Datagrams between nodes only get other addresses. But nobody intercepts a server outside the cluster, so each mapped
/// port has a socket at which such a server's answers arrive.
package final class DatagramGateways {
    package typealias DropObserver = (UnsafeRawBufferPointer, LinkDirection, DropReason) -> Void

    private let book: SocketBook
    private let loop: EventLoop
    private let dropped: DropObserver
    private let input = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 16)
    package private(set) lazy var tables = Gateways(book, .udp) {
        [unowned self] node, gateway throws(SystemCallError) in
        try MappedPort(at: gateway, loop) { [unowned self] socket, address in
            receive(from: socket, at: address, for: node)
        }
    }

    package init(_ book: SocketBook, _ loop: EventLoop, dropped: @escaping DropObserver) {
        self.book = book
        self.loop = loop
        self.dropped = dropped
    }

    deinit {
        input.deallocate()
    }

    /// Leads a datagram out of its sender's table.
    ///
    /// - Returns: its further way to another node; nil if it was dropped, or was for no other node and has been sent.
    package func leave(_ payload: UnsafeRawBufferPointer, _ route: DatagramRoute) -> DatagramRoute? {
        guard var crossing = route.crossing else { return route }
        var route = route
        do throws(DropReason) {
            try tables.leave(&crossing, now: loop.now)
            route.crossing = crossing
            if crossing.source != crossing.inner {
                route.source = crossing.source.asSource(towards: route.destination)
                route.actualSource = route.source
            }
            if route.to != route.from { return route }
            // A node that sends to its own gateway meets the filter like anybody else (RFC 4787, section 6).
            let admitted = try admit(route)
            noteFailure(of: route.from) { () throws(SystemCallError) in try admitted.send(payload, noting: book) }
        } catch {
            let receiver = crossing.to?.text ?? "\(crossing.target)"
            dropped(payload, LinkDirection(atGatewayOf: route.from, from: route.from.text, to: receiver), error)
        }
        return nil
    }

    /// Returns the way into the receiver's socket, for a datagram that arrives now.
    package func admit(_ route: DatagramRoute) throws(DropReason) -> DatagramRoute {
        guard var crossing = route.crossing else { return route }
        try tables.admit(&crossing, now: loop.now)
        if crossing.innerTarget == crossing.target { return route }
        var route = route
        route.redirect(to: book.destination(crossing.innerTarget, .udp, from: nil))
        return route
    }

    // MARK: Programs outside the cluster

    private func receive(from socket: borrowing FileDescriptor, at address: SocketAddress, for node: NodeName) {
        noteFailure(of: node) { () throws(SystemCallError) in
            guard let (payload, actual) = try socket.receiveDatagram(into: input) else { return }
            let source = book.loopback.asked(for: actual)
            let inner: SocketAddress
            do throws(DropReason) {
                inner = try tables.admit(from: source, to: address, of: node, now: loop.now)
            } catch {
                return dropped(payload, LinkDirection(atGatewayOf: node, from: "\(source)", to: node.text), error)
            }
            let receiver = book.destination(inner, .udp, from: nil)
            var shown = source
            if let binding = receiver.binding, let peer = binding.peer,
                book.detours.dialled(by: binding.inode, connectedTo: peer) == source
            {
                // The wire has connected the socket elsewhere, and it receives only from there.
                shown = peer
            }
            try send(Datagram(payload, to: receiver.address), as: shown, to: node)
        }
    }

    private func send(_ datagram: Datagram, as source: SocketAddress, to node: NodeName) throws(SystemCallError) {
        do {
            try datagram.send(as: source, with: nil)
        } catch let error where error.isAddressInUse || error.isPermissionDenied {
            // Only root has raw sockets. Other users get the remark.
            if (try? datagram.sendRaw(as: source)) != nil { return }
            let cure = error.isAddressInUse ? "bind \(source.host) instead of all addresses" : "use a port above 1023"
            book.remark(
                "datagrams from \(source) arrive at nodes behind a NAT with a different source port. "
                    + "To prevent that, make that server \(cure)",
                on: [node],
                limitsFaults: false
            )
            try datagram.send(as: source.with(port: 0), with: nil)
        }
    }

    private func noteFailure(of node: NodeName, _ body: () throws(SystemCallError) -> Void) {
        do {
            try body()
        } catch {
            tables.remark(on: node, "has lost a datagram: \(error)")
        }
    }
}

/// A port of a gateway. One for datagrams has a socket for as long as this object lives.
final class MappedPort {
    typealias Reader = (borrowing FileDescriptor, _ address: SocketAddress) -> Void

    private final class Socket: EventSource {
        let descriptor: FileDescriptor
        let address: SocketAddress
        let loop: EventLoop
        private let read: Reader

        init(at gateway: SocketAddress, _ loop: EventLoop, _ read: @escaping Reader) throws(SystemCallError) {
            let socket = try Datagram.socket(for: gateway)
            try socket.bind(to: gateway)
            address = try socket.localAddress()
            descriptor = socket
            self.loop = loop
            self.read = read
        }

        override func ready(_ readiness: Readiness) { read(descriptor, address) }
    }

    let number: UInt16
    private var socket: Socket?

    init(_ number: UInt16) {
        self.number = number
    }

    /// - Parameter read: called when a datagram waits.
    init(at gateway: SocketAddress, _ loop: EventLoop, read: @escaping Reader) throws(SystemCallError) {
        let socket = try Socket(at: gateway, loop, read)
        try loop.register(socket.descriptor.rawValue, source: socket, interest: .readable)
        number = socket.address.port ?? 0
        self.socket = socket
    }

    deinit {
        if let socket { socket.loop.deregister(socket) }
    }
}
