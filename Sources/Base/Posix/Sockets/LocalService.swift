import Basics
import Glibc

/// Exchanges packets between processes of one user, at a name among the abstract Unix sockets.
///
/// Such a name leaves no file behind, and does not depend on the length of TMPDIR. Any user can connect to it, so both
/// ends check the other.
package struct LocalService: ~Copyable {
    /// Enough for a datagram and its addresses.
    private static let maxPacketBytes = 68 << 10

    /// The listener, or one end of a connection.
    package let socket: FileDescriptor

    package init(listeningAt name: String) throws(SystemCallError) {
        socket = try StreamSocket.listenPrivately(at: "\0" + name, forPackets: true)
    }

    /// - Throws: ECONNREFUSED if nobody listens at the name, or another user does.
    package init(connectingTo name: String) throws(SystemCallError) {
        let socket = try StreamSocket.connectForPackets(toPath: "\0" + name)
        guard try socket.peerCredentials().uid == CurrentProcess.uid else {
            throw SystemCallError("connect", name, code: ECONNREFUSED)
        }
        self.socket = socket
    }

    private init(_ socket: consuming FileDescriptor) {
        self.socket = socket
    }

    /// Returns nil if no process of this user is waiting.
    package func accept() throws(SystemCallError) -> LocalService? {
        guard let connection = try socket.accept() else { return nil }
        return try connection.peerCredentials().uid == CurrentProcess.uid ? LocalService(connection) : nil
    }

    /// Sends a packet, which must not be empty, and waits if the peer has to read others first.
    package func send(_ packet: [UInt8], with descriptors: [Int32] = []) throws(SystemCallError) {
        var room = pollfd(fd: socket.rawValue, events: Int16(POLLOUT), revents: 0)
        while try !packet.span.withUnsafeBytes({ bytes throws(SystemCallError) in
            try socket.send(packet: bytes, with: descriptors)
        }) {
            poll(&room, 1, -1)
        }
    }

    /// Waits for a packet; nil if the peer has closed the connection. The caller owns the descriptor.
    package func receive() throws(SystemCallError) -> (packet: [UInt8], descriptor: Int32?)? {
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.maxPacketBytes, alignment: 8)
        defer { buffer.deallocate() }
        while true {
            switch try socket.receivePacket(into: buffer) {
            case .packet(let count, var descriptors): return (Array(buffer[..<count]), descriptors.take()?.take())
            case .wouldBlock: _ = try Readable.wait(for: [socket.rawValue], until: .distantFuture)
            case .endOfFile: return nil
            }
        }
    }
}
