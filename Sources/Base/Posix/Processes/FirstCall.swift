import CLinux
import Glibc

/// Shared memory into which the kernel writes the first intercepted call of a process.
///
/// Answering a call requires its id, and the kernel chooses the first id of each process at random. If the daemon is
/// killed just after receiving that call, the wire process reads the id from here. Otherwise the caller would hang.
package final class FirstCall {
    package let descriptor: FileDescriptor
    let memory: UnsafeMutablePointer<linux_first_call>?

    package init() throws(SystemCallError) {
        var shared: UnsafeMutablePointer<linux_first_call>?
        descriptor = FileDescriptor(
            owning: try systemCall("memfd_create", "a call") { linux_share_first_call(&shared) }
        )
        memory = shared
    }

    deinit { munmap(memory, MemoryLayout<linux_first_call>.size) }

    /// Records the process whose call the daemon is about to receive.
    package func expect(from pid: Int32) { memory?.pointee.process = pid }

    /// Returns the latest call that another process has received, from a duplicate of its ``descriptor``.
    package static func read(from descriptor: borrowing FileDescriptor) -> (pid: Int32, id: UInt64)? {
        var call = linux_first_call()
        let count = pread(descriptor.rawValue, &call, MemoryLayout<linux_first_call>.size, 0)
        return count > 0 && call.id != 0 ? (call.process, call.id) : nil
    }
}
