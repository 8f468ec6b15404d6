import ClusterFiles
import EventLoop
import Posix
import WireCalls

/// Connects the sockets of programs to the daemon, instead of to the address that they have dialled.
///
/// The daemon connects the program's own socket. Replacing the socket breaks programs that have already added it to an
/// epoll set, and overwriting the address in the program's memory crashes the JVM.
final class Redirection {
    /// How long to wait for a redirected connection. On the loopback it normally arrives at once.
    private static let timeout: Duration = .seconds(2)
    /// The pause after accepting has failed.
    private static let pause: Duration = .milliseconds(100)

    /// How many listeners or blackholes are kept. Programs that listen on ports of the kernel's choice need ever new ones.
    private static let maxListeners = 2_048

    /// What to do with a connection.
    fileprivate final class Expected {
        let accepted: (consuming FileDescriptor) -> Void

        init(_ accepted: @escaping (consuming FileDescriptor) -> Void) {
            self.accepted = accepted
        }
    }

    /// A listener on the loopback for redirected sockets.
    private final class RedirectListener: EventSource {
        let address: SocketAddress
        private let socket: FileDescriptor
        private let loop: EventLoop
        /// The next connections, by the address that they come from. Others are closed.
        private(set) var expected: [SocketAddress: Expected] = [:]

        init(at address: SocketAddress, loop: EventLoop) throws(SystemCallError) {
            socket = try StreamSocket.listen(on: address, backlog: 4_096)
            self.address = try socket.localAddress()
            self.loop = loop
            super.init()
            try loop.register(socket.rawValue, source: self, interest: .readable)
        }

        /// Accepts the connection from an address, now or as soon as it arrives.
        func accept(from source: SocketAddress, _ accepted: @escaping (consuming FileDescriptor) -> Void) {
            let connection = Expected(accepted)
            expected[source] = connection
            ready(.readable)
            guard expected[source] === connection else { return }
            // It never arrives if the program has closed its socket already.
            loop.schedule(after: Redirection.timeout) { [weak self] in
                if self?.expected[source] === connection { self?.expected[source] = nil }
            }
        }

        override func ready(_ readiness: Readiness) {
            do throws(SystemCallError) {
                while let connection = try socket.accept() {
                    guard let source = try? connection.peerAddress() else { continue }
                    expected.removeValue(forKey: source)?.accepted(connection)
                }
            } catch {
                DaemonLog.write("cannot accept a redirected connection: \(error)")
                // Without free descriptors the listener stays ready and would keep the loop spinning.
                try? loop.modify(self, interest: [])
                loop.schedule(after: Redirection.pause) { [weak self] in
                    if let self { try? loop.modify(self, interest: .readable) }
                }
            }
        }
    }

    private let loop: EventLoop
    private let book: SocketBook
    /// One for each address that is dialled. Some programs dial all peers from the port at which they listen themselves,
    /// and can do so only if the peers' addresses differ.
    private var listeners: [SocketAddress: RedirectListener] = [:]
    /// Where connections hang, by the address that the program wanted to connect to.
    private var blackholes: [SocketAddress: Blackhole] = [:]

    init(_ loop: EventLoop, _ book: SocketBook) {
        self.loop = loop
        self.book = book
    }

    /// Connects the program's socket to this process.
    ///
    /// - Parameters:
    ///   - wanted: where the program wanted to connect.
    ///   - port: the port from which an unbound socket should connect.
    ///   - answer: called with the result of the program's own call.
    ///   - accepted: called with this process's end of the connection.
    func redirect(
        _ socket: borrowing FileDescriptor,
        insteadOf wanted: SocketAddress,
        from port: UInt16? = nil,
        answer: (InterceptedCall.Result?) -> Void,
        accepted: @escaping (consuming FileDescriptor) -> Void
    ) throws(SystemCallError) {
        let listener = try listener(for: wanted)
        let result = try socket.preferring(port: port) { () throws(SystemCallError) in
            try socket.connectInstead(to: listener.address.mapped(like: wanted))
        }
        let source = try socket.localAddress().unmapped
        answer(result)
        // The kernel wakes the program on this processor. Yielding lets it run before the daemon's remaining work.
        CurrentProcess.yieldProcessor()
        listener.accept(from: source, accepted)
        try book.note(socket, dialled: wanted, actual: listener.address)
    }

    private func listener(for wanted: SocketAddress) throws(SystemCallError) -> RedirectListener {
        if let known = listeners[wanted.unmapped] { return known }
        if listeners.count >= Self.maxListeners {
            for idle in listeners.values where idle.expected.isEmpty { loop.deregister(idle) }
            listeners = listeners.filter(\.value.isRegistered)
        }
        // Only the port differs from what the program has dialled, so the kernel chooses the same source address.
        let place = wanted.asPeer.with(port: 0)
        let listener = try RedirectListener(at: place, loop: loop)
        listeners[wanted.unmapped] = listener
        return listener
    }

    // MARK: Connections that hang

    /// Lets the program wait for a connection that never comes, as behind a cut cable.
    func hang(
        _ socket: borrowing FileDescriptor,
        insteadOf wanted: SocketAddress,
        answer: (InterceptedCall.Result?) -> Void
    ) throws(SystemCallError) {
        answer(try socket.connectInstead(to: blackhole(for: wanted).address.mapped(like: wanted)))
    }

    func blackhole(for wanted: SocketAddress) throws(SystemCallError) -> Blackhole {
        if let known = blackholes[wanted.unmapped] { return known }
        // Beyond the limit, addresses share a blackhole. Closing an old one would refuse the attempts that hang there.
        if blackholes.count >= Self.maxListeners,
            let other = blackholes.first(where: { $0.key.ipFamily == wanted.ipFamily })
        {
            return other.value
        }
        let blackhole = try Blackhole(insteadOf: wanted)
        blackholes[wanted.unmapped] = blackhole
        return blackhole
    }
}
