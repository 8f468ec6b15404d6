import CLinux
import Glibc

/// A suspended system call that waits for an answer from ``InterceptedCalls``.
///
/// Whatever reads the caller's memory throws EPERM or EACCES if this process may not trace the caller.
package struct InterceptedCall {
    /// What a call does, in the order of `linux_call_kind`.
    package enum Kind: UInt32, CaseIterable, Sendable {
        /// Makes a datagram socket.
        case socket
        /// `dup` or `fcntl` of a watched descriptor.
        case duplicate
        /// `dup2` of a watched descriptor, or `sendfile` to one.
        case renumber
        case bind, listen, connect
        /// Sends to an address, or writes to a watched descriptor.
        case send
        /// `getsockname`.
        case ownAddress
        /// `getpeername`.
        case peerAddress
        /// Waits for the disk, as `fsync` does.
        case sync
        /// Opens a file for writing, sizes, renames or deletes one, makes a folder, or sets up asynchronous I/O.
        case file
        /// `io_uring_setup`.
        case ringSetup
        /// Writes to a descriptor that is not watched.
        case write
        /// Sets whether standard output or standard error blocks, with `ioctl`.
        case outputMode
        /// `uname`, on which `gethostname` rests.
        case hostName
        /// Handles the signals of the caller's own children, descriptors or timers; sets a timer; or attaches a debugger.
        case signals
        /// Handles another signal after which a program goes on, such as SIGUSR1.
        case allSignals
        /// Only the calls of ``signals`` that attach a debugger. They still arrive as that kind.
        case tracing
        /// Sends another process a signal that usually ends or stops it.
        case kill
        case other
    }

    /// How ``InterceptedCalls/end(_:_:)`` ends a call.
    package enum Result: Codable, Equatable, Sendable {
        case value(Int)
        case failure(code: Int32)

        package static let success = value(0)
        /// The connection is being established in the background, as for every nonblocking socket.
        package static let inProgress = failure(code: EINPROGRESS)
        package static let refused = failure(code: ECONNREFUSED)
        package static let addressNotAvailable = failure(code: EADDRNOTAVAIL)
        package static let interrupted = failure(code: EINTR)
        package static let noNetwork = failure(code: ENETUNREACH)
        package static let noSuchProcess = failure(code: ESRCH)
        package static let diskFull = failure(code: ENOSPC)
        package static let diskBroken = failure(code: EIO)
        /// The kernel has the feature switched off.
        package static let switchedOff = failure(code: EOPNOTSUPP)
        /// The kernel seems to lack the call.
        package static let unsupported = failure(code: ENOSYS)
    }

    /// The descriptors on which every write is intercepted.
    package static let watchedDescriptors = Int32(LINUX_FIRST_WATCHED_DESCRIPTOR)...Int32(LINUX_LAST_WATCHED_DESCRIPTOR)

    let raw: linux_call
    package let kind: Kind

    init(_ raw: linux_call) {
        self.raw = raw
        kind = withUnsafePointer(to: raw) { Kind(rawValue: linux_kind_of_call($0).rawValue) } ?? .other
    }

    /// Reads what ``bytes`` has written; nil for anything else.
    package init?(bytes: [UInt8]) {
        guard bytes.count == MemoryLayout<linux_call>.size else { return nil }
        self.init(bytes.withUnsafeBytes { $0.loadUnaligned(as: linux_call.self) })
    }

    /// The call in a form in which another process can take it over.
    package var bytes: [UInt8] { withUnsafeBytes(of: raw, Array.init) }

    /// The number with which the call is answered.
    package var id: UInt64 { raw.id }

    package var thread: Int32 { raw.thread }

    /// The caller's number of the descriptor that the call is about.
    package var descriptor: Int32 { Int32(truncatingIfNeeded: raw.arguments.0) }

    /// The backlog of `listen`, or the new number of `dup2`.
    package var number: Int32 { Int32(truncatingIfNeeded: raw.arguments.1) }

    /// The path of the caller's executable; nil if it cannot be read.
    package var executable: String? { ProcessThread.executable(of: thread) }

    /// Whether the caller of `io_uring_setup` may depend on a ring. Some releases of Node ask at every start, and do without.
    package var mayNeedRing: Bool { executable.map { !["node", "nodejs"].contains(File.split($0).name) } ?? true }

    /// The target of a ``Kind/kill`` call: a process, the leader of a group, or -1 for all processes. Nil for the caller's
    /// own group, and if the caller has pids of its own, as in a container.
    package var signalledProcess: Int32? {
        guard (try? Directory.linkTarget("/proc/\(thread)/ns/pid")) == Self.pidNamespace else { return nil }
        var raw = raw
        let pid = linux_signalled_process(&raw)
        return pid == 0 ? nil : pid
    }

    private static let pidNamespace = try? Directory.linkTarget("/proc/self/ns/pid")

    // MARK: Descriptors

    /// Whether an ``Kind/outputMode`` call would make the pipe to a node's log nonblocking.
    package var unblocksLog: Bool {
        var isOn: Int32 = 0
        // The kernel judges an argument that cannot be read.
        try? withUnsafeMutableBytes(of: &isOn) { bytes throws(SystemCallError) in try read(raw.arguments.2, into: bytes)
        }
        return isOn != 0 && OutputChannel.isPipe(at: "/proc/\(thread)/fd/\(descriptor)")
    }

    /// The lowest number that a duplicate may have.
    package var lowestDuplicate: Int32 { withUnsafePointer(to: raw, linux_lowest_duplicate) }

    var closesOnExec: Bool {
        kind == .socket
            ? number & Int32(SOCK_CLOEXEC.rawValue) != 0
            : withUnsafePointer(to: raw, linux_duplicate_closes_on_exec) != 0
    }

    /// Makes the socket that the caller asks for; nil if it is no UDP socket, or if the caller has a network of its own.
    package func makeSocket() throws(SystemCallError) -> FileDescriptor? {
        let (family, wanted) = (descriptor, Int32(truncatingIfNeeded: raw.arguments.2))
        guard wanted == 0 || wanted == IPPROTO_UDP, try Directory.linkTarget("/proc/\(thread)/ns/net") == Self.network
        else { return nil }
        let type = number | Int32(SOCK_CLOEXEC.rawValue)
        return FileDescriptor(owning: try systemCall("socket", "UDP") { socket(family, type, wanted) })
    }

    private static let network = try? Directory.linkTarget("/proc/self/ns/net")

    // MARK: Addresses

    /// Returns the address of `bind` or `connect`; nil if it is of an unknown family, or too short.
    package func address() throws(SystemCallError) -> SocketAddress? {
        var storage = sockaddr_storage()
        let count = min(Int(UInt32(truncatingIfNeeded: raw.arguments.2)), MemoryLayout<sockaddr_storage>.size)
        try withUnsafeMutableBytes(of: &storage) { bytes throws(SystemCallError) in
            try read(raw.arguments.1, into: UnsafeMutableRawBufferPointer(rebasing: bytes[..<count]))
        }
        return SocketAddress(storage, length: count)
    }

    /// Stores the result of `getsockname` or `getpeername` in the caller's memory.
    package func store(_ address: SocketAddress) throws(SystemCallError) {
        var room: socklen_t = 0
        try withUnsafeMutableBytes(of: &room) { bytes throws(SystemCallError) in try read(raw.arguments.2, into: bytes)
        }
        try address.withSystemAddress { pointer, length throws(SystemCallError) in
            try write(UnsafeRawBufferPointer(start: pointer, count: Int(min(room, length))), at: raw.arguments.1)
            try withUnsafeBytes(of: length) { bytes throws(SystemCallError) in try write(bytes, at: raw.arguments.2) }
        }
    }

    /// Stores the result of `uname` in the caller's memory, with another host name. Returns false if the caller has a
    /// namespace of its own for that name, as a container has.
    package func store(hostName: String) throws(SystemCallError) -> Bool {
        guard (try? Directory.linkTarget("/proc/\(thread)/ns/uts")) == Self.hostNamespace else { return false }
        var names = utsname()
        _ = try systemCall("uname", "this machine") { uname(&names) }
        withUnsafeMutableBytes(of: &names.nodename) { field in
            field.initializeMemory(as: UInt8.self, repeating: 0)
            field.copyBytes(from: hostName.utf8.prefix(field.count - 1))
        }
        try withUnsafeBytes(of: names) { bytes throws(SystemCallError) in try write(bytes, at: raw.arguments.0) }
        return true
    }

    private static let hostNamespace = try? Directory.linkTarget("/proc/self/ns/uts")

    private func read(_ place: UInt64, into bytes: UnsafeMutableRawBufferPointer) throws(SystemCallError) {
        _ = try systemCall("process_vm_readv", "thread \(thread)") {
            linux_read_memory(thread, place, bytes.baseAddress, bytes.count)
        }
    }

    private func write(_ bytes: UnsafeRawBufferPointer, at place: UInt64) throws(SystemCallError) {
        _ = try systemCall("process_vm_writev", "thread \(thread)") {
            linux_write_memory(thread, place, bytes.baseAddress, bytes.count)
        }
    }

    // MARK: Datagrams

    /// The size of the buffer that ``datagram(_:into:)`` needs.
    package static let datagramBufferBytes = Int(LINUX_DATAGRAM_BUFFER_BYTES)

    package var datagramCount: Int { Int(withUnsafePointer(to: raw, linux_datagram_count)) }

    /// Reads one of the datagrams that the call sends.
    package func datagram(_ index: Int, into buffer: UnsafeMutableRawBufferPointer) throws(SystemCallError) -> Datagram
    {
        precondition(buffer.count >= Self.datagramBufferBytes)
        var (raw, datagram) = (raw, Datagram())
        _ = try systemCall("process_vm_readv", "thread \(thread)") {
            linux_read_datagram(&raw, Int32(index), buffer.baseAddress, &datagram.raw)
        }
        return datagram
    }

    /// Notes that a datagram was sent, and returns the result of the call if that was the last one.
    package func sent(_ datagram: Datagram, _ index: Int) throws(SystemCallError) -> Result {
        var raw = raw
        guard linux_is_batch(&raw) != 0 else { return .value(datagram.payload.count) }
        _ = try systemCall("process_vm_writev", "thread \(thread)") {
            linux_note_sent_bytes(&raw, Int32(index), UInt32(datagram.payload.count))
        }
        return .value(index + 1)
    }
}
