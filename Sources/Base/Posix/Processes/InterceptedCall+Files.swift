import CLinux
import Glibc

extension InterceptedCall {
    /// The effect of a `sync`, `file` or `write` call. The supervisor can open each path to reach the caller's file.
    package enum FileEffect: Equatable, Sendable {
        /// `fsync` or `fdatasync`.
        case sync(path: String)
        /// `sync` or `syncfs`.
        case syncAll
        /// `msync`. The paths are those that the kernel shows, so a file that has lost its name cannot be opened.
        case syncMapped(paths: [String])
        /// Opens a file for writing. If it is synchronous, each write through it reaches the disk before it returns.
        case open(path: String, isSynchronous: Bool, mayCreate: Bool, truncates: Bool)
        /// Writes to a descriptor, which need not be that of a file.
        case write
        /// `truncate`, `ftruncate` or `fallocate`, of which the last never shrinks a file.
        case resize(path: String, bytes: Int, mayShrink: Bool)
        /// The path is the old name.
        case rename(path: String)
        case unlink(path: String)
        case link
        case makeFolder(path: String)
        /// `io_setup`, after which a program can synchronise files without any further call that a filter could read.
        case asynchronous
    }

    private typealias Opening = (arguments: linux_opening, path: [CChar])

    /// FALLOC_FL_KEEP_SIZE.
    private static let keepSize: UInt64 = 1

    /// Returns what the call does to files; nil if it only reads one, or reserves space behind its end.
    package func fileEffect() throws(SystemCallError) -> FileEffect? {
        func namedPath() throws(SystemCallError) -> String { try self.path(in: readOpening()) }
        let path = "/proc/\(thread)/fd/\(descriptor)"
        let (_, second, third, fourth, _, _) = raw.arguments
        return switch withUnsafePointer(to: raw, linux_effect_on_files) {
        case LINUX_FILE_SYNC_ONE: .sync(path: path)
        case LINUX_FILE_SYNC_ALL: .syncAll
        case LINUX_FILE_SYNC_MAPPED: .syncMapped(paths: synchronisedMappings())
        case LINUX_FILE_WRITE: .write
        case LINUX_FILE_RENAME: .rename(path: try namedPath())
        case LINUX_FILE_UNLINK: .unlink(path: try namedPath())
        case LINUX_FILE_MAKE_FOLDER: .makeFolder(path: try namedPath())
        case LINUX_FILE_OPEN: try opening()
        case LINUX_FILE_TRUNCATE: .resize(path: path, bytes: Int(clamping: second), mayShrink: true)
        case LINUX_FILE_TRUNCATE_BY_NAME:
            .resize(path: try namedPath(), bytes: Int(clamping: second), mayShrink: true)
        case LINUX_FILE_ALLOCATE:
            second & Self.keepSize != 0
                ? nil : .resize(path: path, bytes: Int(clamping: third &+ fourth), mayShrink: false)
        case LINUX_FILE_ASYNCHRONOUS: .asynchronous
        default: .link
        }
    }

    package func newPathOfRename() throws(SystemCallError) -> String {
        try path(in: readOpening(ofNewName: true))
    }

    private func opening() throws(SystemCallError) -> FileEffect? {
        let opening = try readOpening()
        guard opening.arguments.writes != 0 else { return nil }
        return .open(
            path: try path(in: opening),
            isSynchronous: opening.arguments.is_synchronous != 0,
            mayCreate: opening.arguments.creates != 0,
            truncates: opening.arguments.truncates != 0
        )
    }

    private func readOpening(ofNewName: Bool = false) throws(SystemCallError) -> Opening {
        var (raw, arguments) = (raw, linux_opening())
        var path = [CChar](repeating: 0, count: Int(PATH_MAX))
        _ = try systemCall("process_vm_readv", "thread \(thread)") {
            ofNewName
                ? linux_read_new_name(&raw, &arguments, &path, path.count)
                : linux_read_opening(&raw, &arguments, &path, path.count)
        }
        return (arguments, path)
    }

    private func path(in opening: Opening) throws(SystemCallError) -> String {
        var path = opening.path.prefix { $0 != 0 }.withUnsafeBytes { String(systemPath: $0) }
        if !path.hasPrefix("/") {
            let folder = opening.arguments.folder == AT_FDCWD ? "cwd" : "fd/\(opening.arguments.folder)"
            path = Directory.path(of: path, in: try Directory.linkTarget("/proc/\(thread)/\(folder)"))
        } else if let own = ["/proc/self/fd/", "/dev/fd/"].first(where: path.hasPrefix) {
            path = "/proc/\(thread)/fd/\(path.dropFirst(own.count))"
        }
        return path
    }
}
