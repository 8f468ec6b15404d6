import Posix
import WireCalls

/// A listener that never accepts and whose queue is full, so that the kernel ignores every further attempt to connect.
final class Blackhole {
    let address: SocketAddress
    private let listener: FileDescriptor
    private let first: FileDescriptor
    private let second: FileDescriptor

    /// - Parameter dialled: only the port differs from this address, so the kernel chooses the same source address.
    init(insteadOf dialled: SocketAddress) throws(SystemCallError) {
        listener = try StreamSocket.makeSharing(for: dialled.asPeer)
        try listener.bind(to: dialled.asPeer.with(port: 0))
        try listener.listen(backlog: 0)
        address = try listener.localAddress()
        // These two fill the queue. Linux may give their source ports to connections of programs too, and a program must
        // still be able to listen on the port of its own connection, as for hole punching.
        first = try StreamSocket.makeSharing(for: address)
        second = try StreamSocket.makeSharing(for: address)
        _ = try first.connect(to: address)
        _ = try second.connect(to: address)
    }

    /// A program's socket that hangs here until it is completed.
    struct Attempt {
        let inode: UInt64
        /// The answer to the program's call; nil if the kernel has to finish it.
        let result: InterceptedCall.Result?
        private let blackhole: Blackhole
        private let source: SocketAddress

        /// - Parameter port: the port from which an unbound socket should connect.
        init(
            _ socket: borrowing FileDescriptor,
            _ dial: Dial,
            from port: UInt16? = nil,
            at blackhole: Blackhole,
            _ book: SocketBook
        ) throws(SystemCallError) {
            self.blackhole = blackhole
            result = try socket.preferring(port: port) { () throws(SystemCallError) in
                try socket.connectInstead(to: blackhole.address.mapped(like: dial.dialled))
            }
            inode = try TCPSocket.inode(of: socket)
            source = try socket.localAddress().unmapped
            try book.note(socket, dialled: dial.dialled, actual: blackhole.address)
        }

        func isWaiting() throws(SystemCallError) -> Bool {
            try TCPSocket.isConnecting(inode, from: source, to: blackhole.address)
        }

        /// Returns this process's end of the connection.
        ///
        /// Accepting would have to wait until the kernel repeats the SYN. Dialling back from the same port takes no time,
        /// because the two attempts meet in a simultaneous open (RFC 9293, section 3.5).
        func complete() throws(SystemCallError) -> FileDescriptor {
            let socket = try StreamSocket.makeSharing(for: blackhole.address)
            try socket.bind(to: blackhole.address)
            _ = try socket.connect(to: source)
            return socket
        }
    }
}
