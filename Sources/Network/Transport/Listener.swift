import EventLoop
import Posix

/// Counts the accepted connections of some listeners, so that a flood at one door leaves the others open.
package final class Door {
    /// The most connections at a time. Further ones are answered with 503 and closed.
    package let mostConnections: Int
    /// See ``TransportLimits/reservedConnections``.
    let reservedConnections: Int
    var connections = 0
    /// Whether another connection has to be refused at once.
    var isFull: Bool { connections >= mostConnections + reservedConnections }
    /// Returns why a client gets 403 before its request is read; nil to accept it.
    package var refusal: (borrowing FileDescriptor) -> String? = { _ in nil }

    package init(mostConnections: Int, reservedConnections: Int = 0) {
        self.mostConnections = mostConnections
        self.reservedConnections = reservedConnections
    }
}

/// Accepts the connections that come to one address.
final class Listener: EventSource {
    private let socket: FileDescriptor
    private unowned let transport: Transport
    private let isTCP: Bool
    let door: Door
    private var isStopped = false
    /// Whether an error was reported since the last connection was accepted; further ones are not.
    private var hasReported = false

    /// The most connections accepted in one turn, so that a flood of them does not block other sources.
    private static let acceptedPerTurn = 64
    /// How long to wait before accepting again once descriptors have run out.
    private static let pause: Duration = .milliseconds(100)

    init(
        _ socket: consuming FileDescriptor,
        isTCP: Bool,
        door: Door,
        transport: Transport
    ) throws(SystemCallError) {
        self.socket = socket
        self.isTCP = isTCP
        self.door = door
        self.transport = transport
        super.init()
        try transport.loop.register(self.socket.rawValue, source: self, interest: .readable)
    }

    override func ready(_ readiness: Readiness) {
        var accepted = 0
        do {
            // A callback of a connection may stop the listener.
            while isRegistered, accepted < Self.acceptedPerTurn, let socket = try socket.accept() {
                transport.adopt(socket, isTCP: isTCP, at: door)
                accepted += 1
            }
            // Reset only here: without free descriptors accepting fails even when no connection waits.
            hasReported = false
        } catch {
            if !hasReported { transport.report("cannot accept connections: \(error)") }
            hasReported = true
            pauseAccepting()
        }
    }

    func localAddress() throws(SystemCallError) -> SocketAddress {
        try socket.localAddress()
    }

    /// Without free descriptors the listener stays ready and would keep the loop spinning.
    private func pauseAccepting() {
        transport.loop.deregister(self)
        transport.loop.schedule(after: Self.pause) { [weak self] in self?.resumeAccepting() }
    }

    private func resumeAccepting() {
        guard !isStopped else { return }
        do {
            try transport.loop.register(socket.rawValue, source: self, interest: .readable)
        } catch {
            transport.report("cannot watch a listener: \(error)")
            pauseAccepting()
        }
    }

    func stop() {
        isStopped = true
        transport.loop.deregister(self)
    }
}
