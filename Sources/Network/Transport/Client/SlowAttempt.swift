import EventLoop
import Posix

/// A socket that goes on connecting while its connection tries the host's next address.
final class SlowAttempt: EventSource {
    let address: SocketAddress
    var socket: FileDescriptor?
    /// The connection deregisters its attempts before it ends.
    private unowned let connection: Connection

    init(_ socket: consuming FileDescriptor, to address: SocketAddress, for connection: Connection)
        throws(SystemCallError)
    {
        let number = socket.rawValue
        self.socket = consume socket
        self.address = address
        self.connection = connection
        super.init()
        try connection.transport.loop.register(number, source: self, interest: .writable)
    }

    override func ready(_ readiness: Readiness) {
        connection.finishConnecting(self)
    }
}
