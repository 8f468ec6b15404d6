import Basics
import EventLoop
import Posix

/// A port that a page uses only until a node needs it.
///
/// The page's port is `base_port`, which is also the last port of a cluster with the next lower range. So the daemon
/// listens at an abstract socket that is named after the port, and moves its page when somebody connects there. Such a
/// socket is visible exactly where the port is, also to the clusters of other users.
package final class BorrowedPort: EventSource {
    /// How long the other daemon may take to move its page.
    private static let timeout: Duration = .seconds(2)

    private var listener: FileDescriptor?
    private let loop: EventLoop
    private let release: () -> Void

    /// - Parameter release: stops listening on the port.
    package init(_ port: UInt16, loop: EventLoop, release: @escaping () -> Void) throws(SystemCallError) {
        let socket = try StreamSocket.listen(on: .unix(path: Self.name(of: Int(port))))
        let number = socket.rawValue
        listener = consume socket
        self.loop = loop
        self.release = release
        super.init()
        try loop.register(number, source: self, interest: .readable)
    }

    package override func ready(_ readiness: Readiness) {
        loop.deregister(self)
        release()
        // This ends the connections in its queue, which tells their clients that the port is free.
        listener = nil
    }

    package func cancel() {
        if listener == nil { return }
        loop.deregister(self)
        listener = nil
    }

    /// Asks the page of another cluster to leave a port. Returns whether a page has left it.
    @discardableResult
    package static func claim(_ port: Int) -> Bool {
        guard let socket = try? StreamSocket.connectBlocking(toPath: name(of: port), pausingAfter: timeout) else {
            return false
        }
        return (try? Readable.wait(for: [socket.rawValue], until: MonotonicClock.now() + timeout)) == true
    }

    private static func name(of port: Int) -> String { "\0supervisor-page-\(port)" }
}
