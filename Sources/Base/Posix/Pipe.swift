import Glibc

/// The two ends of a pipe between this process and a child. Both are closed on exec.
package struct Pipe: ~Copyable {
    package enum End: Sendable { case reader, writer }

    package let reader: FileDescriptor
    package let writer: FileDescriptor

    /// - Parameter own: the end that this process keeps. Programs expect the other one to block.
    package init(nonblocking own: End) throws(SystemCallError) {
        var ends: [Int32] = [-1, -1]
        _ = try systemCall("pipe", "a new pipe") { pipe(&ends) }
        // None of these calls can fail for an open descriptor.
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        _ = fcntl(ends[own == .reader ? 0 : 1], F_SETFL, O_NONBLOCK)
        reader = FileDescriptor(owning: ends[0])
        writer = FileDescriptor(owning: ends[1])
    }
}
