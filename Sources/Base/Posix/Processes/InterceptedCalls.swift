import CLinux
import Glibc

/// The suspended system calls of a process and its descendants (seccomp_unotify(2)).
///
/// Each call suspends its thread until it is answered, by whoever holds a duplicate of the descriptor. When nobody
/// holds one any more, all calls fail with ENOSYS.
package struct InterceptedCalls: ~Copyable {
    /// Readable while calls wait, hung up when the last process has exited.
    package let descriptor: FileDescriptor

    package init(_ descriptor: consuming FileDescriptor) {
        self.descriptor = descriptor
        linux_hasten_answers(self.descriptor.rawValue)
    }

    /// Suspends these kinds of call in this process and its descendants, from now on. The caller has to pass the
    /// descriptor to another process before it makes such a call.
    package init(ofThisProcess kinds: [InterceptedCall.Kind]) throws(SystemCallError) {
        let number = try systemCall("seccomp", "this process") { linux_install_own_filter(kinds.mask) }
        self.init(FileDescriptor(owning: number))
    }

    /// Returns the instructions with which another program can suspend its own calls (`struct sock_filter`).
    package static func filter(for kinds: [InterceptedCall.Kind]) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: Int(LINUX_FILTER_BYTES)) { buffer, count in
            count = linux_write_filter(kinds.mask, buffer.baseAddress)
        }
    }

    /// Whether a call that has been received stays suspended when its thread gets a signal, as it does since Linux 5.19.
    package static let outlastSignals: Bool = {
        let release = (try? File.read("/proc/sys/kernel/osrelease", limitInBytes: 256)) ?? []
        let numbers = String(decoding: release, as: UTF8.self).split { !$0.isNumber }.compactMap { Int($0) }
        return !numbers.lexicographicallyPrecedes([5, 19])
    }()

    /// Takes the next call; nil if its thread was killed meanwhile. Waits if there is none.
    package func next(notingIn first: FirstCall? = nil) throws(SystemCallError) -> InterceptedCall? {
        var call = linux_call()
        do {
            _ = try systemCall("seccomp", "next call") { linux_next_call(descriptor.rawValue, &call, first?.memory) }
        } catch let error where error.code == ENOENT {
            return nil
        }
        return InterceptedCall(call)
    }

    /// Lets the kernel carry the call out. Does nothing if its thread was killed meanwhile.
    package func proceed(_ id: UInt64) {
        _ = linux_continue_call(descriptor.rawValue, id)
    }

    /// Ends the call in place of the kernel. Does nothing if its thread was killed meanwhile.
    package func end(_ id: UInt64, _ result: InterceptedCall.Result) {
        switch result {
        case .value(let value): _ = linux_end_call(descriptor.rawValue, id, Int64(value), 0)
        case .failure(let code): _ = linux_end_call(descriptor.rawValue, id, 0, code)
        }
    }

    /// Whether the call has not been answered, and its thread still lives.
    package func isWaiting(_ call: InterceptedCall) -> Bool { isWaiting(id: call.id) }

    package func isWaiting(id: UInt64) -> Bool { linux_call_waits(descriptor.rawValue, id) != 0 }

    /// Returns a duplicate of the descriptor that the call is about.
    ///
    /// - Throws: EPERM if this process may not take descriptors of the caller.
    package func descriptor(of call: InterceptedCall) throws(SystemCallError) -> FileDescriptor {
        try descriptor(of: call, in: try call.openThread())
    }

    /// The same, but keeps the pidfd of the thread for its next call: opening one takes longer than sending a datagram.
    package func descriptor(of call: InterceptedCall, keeping known: inout CallingThread?) throws(SystemCallError)
        -> FileDescriptor
    {
        if let known, known.id == call.thread, let taken = try? descriptor(of: call, in: known.process) { return taken }
        let thread = CallingThread(id: call.thread, process: try call.openThread())
        known = thread
        return try descriptor(of: call, in: thread.process)
    }

    private func descriptor(of call: InterceptedCall, in process: borrowing FileDescriptor) throws(SystemCallError)
        -> FileDescriptor
    {
        let pidfd = process.rawValue
        let number = try systemCall("pidfd_getfd", "thread \(call.thread)") {
            linux_take_descriptor(pidfd, call.descriptor)
        }
        let taken = FileDescriptor(owning: number)
        // The thread may have exited, and another one may have its id.
        guard isWaiting(call) else { throw SystemCallError("pidfd_getfd", "thread \(call.thread)", code: ESRCH) }
        return taken
    }

    /// Ends a call that makes a descriptor, with a duplicate of this one under a number whose writes are intercepted.
    ///
    /// - Throws: EMFILE if the caller has no room for it there. The call is not answered then.
    package func end(_ call: InterceptedCall, giving given: borrowing FileDescriptor) throws(SystemCallError) {
        var raw = call.raw
        let (intercepted, given) = (descriptor.rawValue, given.rawValue)
        let number = try systemCall("seccomp", "a descriptor for thread \(call.thread)") {
            linux_give_watched_descriptor(intercepted, &raw, given, call.closesOnExec ? 1 : 0)
        }
        end(call.id, .value(Int(number)))
    }
}

extension InterceptedCall {
    /// Returns a pidfd of the calling thread.
    func openThread() throws(SystemCallError) -> FileDescriptor {
        FileDescriptor(owning: try systemCall("pidfd_open", "thread \(thread)") { linux_open_thread(thread) })
    }

    /// The calling thread; nil if it has exited.
    package var caller: ProcessThread? {
        statusNumber("Tgid:", of: thread).map { ProcessThread(process: $0, id: thread) }
    }
}

extension [InterceptedCall.Kind] {
    /// The kinds as the filter takes them, a bit for each.
    var mask: UInt32 { reduce(0) { $0 | 1 << $1.rawValue } }
}

/// A thread that has made an intercepted call.
package final class CallingThread {
    fileprivate let id: Int32
    fileprivate let process: FileDescriptor

    fileprivate init(id: Int32, process: consuming FileDescriptor) {
        self.id = id
        self.process = process
    }
}

extension FileDescriptor {
    /// Returns a duplicate of another process's descriptor.
    ///
    /// - Throws: EPERM if this process may not trace the other one.
    static func taken(_ number: Int32, from pid: Int32) throws(SystemCallError) -> FileDescriptor {
        let process = FileDescriptor(owning: try systemCall("pidfd_open", "process \(pid)") { linux_open_process(pid) })
        return FileDescriptor(
            owning: try systemCall("pidfd_getfd", "process \(pid)") { linux_take_descriptor(process.rawValue, number) }
        )
    }

    /// Starts to connect a socket that another process has passed in, to another address than it wanted.
    ///
    /// - Returns: how the other process's own call has to be answered; nil if the kernel has to carry it out, so that
    ///   it waits for the connection.
    package func connectInstead(to address: SocketAddress) throws(SystemCallError) -> InterceptedCall.Result? {
        let flags = try systemCall("fcntl", "descriptor \(rawValue)") { fcntl(rawValue, F_GETFL) }
        if flags & O_NONBLOCK != 0 { return try connect(to: address) == .connected ? .success : .inProgress }
        // The flags belong to the socket, not to the descriptor, so the other process has them, too.
        _ = fcntl(rawValue, F_SETFL, flags | O_NONBLOCK)
        defer { _ = fcntl(rawValue, F_SETFL, flags) }
        return try connect(to: address) == .connected ? .success : nil
    }
}

/// The filters on system calls that a process has (seccomp(2)).
package enum SystemCallFilters {
    /// Returns how many filters the process has; nil if it has exited, or before Linux 5.9.
    package static func count(of pid: Int32) -> Int? {
        statusNumber("Seccomp_filters:", of: pid).map(Int.init)
    }
}

/// Returns the number behind a label in the status of a thread (proc_pid_status(5)); nil if it cannot be read.
func statusNumber(_ label: String, of thread: Int32) -> Int32? {
    let number = linux_status_number(thread, label, 10)
    return number < 0 ? nil : Int32(exactly: number)
}
