import CLinux
import Glibc

/// A thread that writes files from the system's cache to the disk (fdatasync), so that an event loop need not wait for
/// the disk. It takes one request at a time.
package final class FileSynchroniser {
    /// What to bring to the disk. The descriptors have to stay open until that is done.
    package struct Request {
        fileprivate let raw: linux_synchronisation

        /// - Parameter folder: the descriptor of a folder to synchronise too, with its name and the files directly in it.
        package init(_ file: borrowing FileDescriptor, folder: Int32?) {
            raw = linux_synchronisation(file: file.rawValue, folder: folder ?? -1)
        }

        /// Does the work on the caller's thread.
        package func perform() throws(SystemCallError) { try check(linux_synchronise(raw)) }
    }

    private let requests: FileDescriptor
    private let results: FileDescriptor

    package init() throws(SystemCallError) {
        var writer: Int32 = -1
        var reader: Int32 = -1
        _ = try systemCall("pthread_create", "a thread for fdatasync") { linux_start_synchroniser(&writer, &reader) }
        requests = FileDescriptor(owning: writer)
        results = FileDescriptor(owning: reader)
    }

    /// The descriptor that is readable from the end of the work until ``finish()``.
    package var resultDescriptor: Int32 { results.rawValue }

    package func begin(_ request: Request) throws(SystemCallError) {
        var raw = request.raw
        _ = try systemCall("write", "a request for fdatasync") {
            write(requests.rawValue, &raw, MemoryLayout<linux_synchronisation>.size)
        }
    }

    package var isDone: Bool {
        var request = pollfd(fd: results.rawValue, events: Int16(POLLIN), revents: 0)
        return poll(&request, 1, 0) > 0
    }

    /// Waits until the work is done.
    package func finish() throws(SystemCallError) {
        var code: Int32 = 0
        _ = try systemCall("read", "the result of fdatasync") {
            read(results.rawValue, &code, MemoryLayout<Int32>.size)
        }
        try check(code)
    }
}

private func check(_ code: Int32) throws(SystemCallError) {
    if code != 0 { throw SystemCallError("fdatasync", "the file", code: code) }
}
