import EventLoop
import Posix

/// Accepts the connections that come to one address of a ``Listener``.
final class Acceptor: EventSource {
    private let socket: FileDescriptor
    private unowned let transport: Transport
    let isTCP: Bool
    let listener: Listener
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
        listener: Listener,
        transport: Transport
    ) throws(SystemCallError) {
        self.socket = socket
        self.isTCP = isTCP
        self.listener = listener
        self.transport = transport
        super.init()
        try transport.loop.register(self.socket.rawValue, source: self, interest: .readable)
    }

    override func ready(_ readiness: Readiness) {
        var accepted = 0
        do {
            // A callback of a connection may stop the acceptor.
            while isRegistered, accepted < Self.acceptedPerTurn, let socket = try socket.accept() {
                transport.adopt(socket, isTCP: isTCP, at: listener)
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

    var revealsUser: Bool { socket.revealsUser }

    func localAddress() throws(SystemCallError) -> SocketAddress {
        try socket.localAddress()
    }

    /// Stops accepting for ``pause``. Without free descriptors the socket stays readable, and would keep the loop
    /// spinning.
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
