import CLinux
import Glibc

/// Writes a file's content from the system's cache to the disk (fdatasync). Runs on another thread, because the disk can
/// be slow.
package struct FileSynchronisation: ~Copyable {
    /// Readable when the thread is done.
    private let result: FileDescriptor

    package init(of file: borrowing FileDescriptor) throws(SystemCallError) {
        let number = file.rawValue
        result = FileDescriptor(
            owning: try systemCall("fdatasync", "descriptor \(number)") { linux_synchronise(number) }
        )
    }

    package var isDone: Bool {
        var request = pollfd(fd: result.rawValue, events: Int16(POLLIN), revents: 0)
        return poll(&request, 1, 0) > 0
    }

    /// Waits until the thread is done.
    package consuming func finish() throws(SystemCallError) {
        var code: Int32 = 0
        _ = try systemCall("read", "the result of fdatasync") {
            read(result.rawValue, &code, MemoryLayout<Int32>.size)
        }
        if code != 0 { throw SystemCallError("fdatasync", "in the background", code: code) }
    }
}
