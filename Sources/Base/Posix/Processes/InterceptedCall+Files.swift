import CLinux
import Glibc

extension InterceptedCall {
    /// The effect of a `sync` or `file` call. The supervisor can open each path to reach the caller's file.
    package enum FileEffect: Equatable, Sendable {
        /// `fsync` or `fdatasync`.
        case sync(path: String)
        /// `sync`, `syncfs` or `msync`.
        case syncAll
        /// Opens a file for writing, or writes to it with `RWF_SYNC`. Synchronous writes are on the disk when they return.
        case write(path: String, isSynchronous: Bool, mayCreate: Bool)
        /// `rename` or `link`.
        case newName
        /// `io_setup`, after which a program can synchronise files without any further call that a filter could read.
        case asynchronous
    }

    /// Returns what the call does to files; nil if it only reads one.
    package func fileEffect() throws(SystemCallError) -> FileEffect? {
        let path = "/proc/\(thread)/fd/\(descriptor)"
        return switch withUnsafePointer(to: raw, linux_effect_on_files) {
        case LINUX_FILE_SYNC_ONE: .sync(path: path)
        case LINUX_FILE_SYNC_ALL: .syncAll
        case LINUX_FILE_SYNCHRONOUS_WRITE: .write(path: path, isSynchronous: true, mayCreate: false)
        case LINUX_FILE_OPEN: try opening()
        case LINUX_FILE_ASYNCHRONOUS: .asynchronous
        default: .newName
        }
    }

    private func opening() throws(SystemCallError) -> FileEffect? {
        var (raw, opening) = (raw, linux_opening())
        _ = try systemCall("process_vm_readv", "thread \(thread)") { linux_read_opening(&raw, &opening) }
        guard opening.writes != 0 else { return nil }
        guard
            var path = withUnsafeBytes(of: &opening.path, { String(validating: $0.prefix { $0 != 0 }, as: UTF8.self) })
        else { throw SystemCallError("open", "a path that is not UTF-8", code: EILSEQ) }
        if !path.hasPrefix("/") {
            let folder = opening.folder == AT_FDCWD ? "cwd" : "fd/\(opening.folder)"
            path = Directory.path(of: path, in: try Directory.linkTarget("/proc/\(thread)/\(folder)"))
        } else if let own = ["/proc/self/fd/", "/dev/fd/"].first(where: path.hasPrefix) {
            path = "/proc/\(thread)/fd/\(path.dropFirst(own.count))"
        }
        return .write(path: path, isSynchronous: opening.is_synchronous != 0, mayCreate: opening.creates != 0)
    }
}
