/// A socket among the descriptors of another process.
package struct HeldSocket: Sendable {
    package let inode: UInt64
    private let pid: Int32
    private let number: Int32

    /// Returns the sockets of a process; none if it has exited or may not be inspected.
    package static func all(of pid: Int32) -> [HeldSocket] {
        TCPSocket.sockets(heldBy: pid).map { HeldSocket(inode: $0.inode, pid: pid, number: $0.number) }
    }

    /// Returns a duplicate, which keeps the connection open for as long as it exists. Returns nil if the process has closed
    /// the descriptor, or if this one may not trace it.
    package func duplicate() -> FileDescriptor? {
        guard let socket = try? FileDescriptor.taken(number, from: pid) else { return nil }
        guard (try? TCPSocket.inode(of: socket)) == inode else { return nil }
        return socket
    }
}
