import Glibc

/// A Unix socket that has a name, from the kernel's table (proc_pid_net(5)).
package struct NamedUnixSocket: Equatable, Sendable {
    private static let maxTableBytes = 64 << 20
    private static let inodeColumn = 6

    /// The path as it was given to `bind`, which may be relative. An abstract name begins with `@`.
    package let name: String
    package let inode: UInt64

    /// Returns the sockets of this network namespace. One that a listener has accepted has the listener's name.
    package static func all() throws(SystemCallError) -> [NamedUnixSocket] {
        let table = try File.read("/proc/net/unix", limitInBytes: maxTableBytes)
        return table.split(separator: UInt8(ascii: "\n")).compactMap { line in
            let columns = line.split(separator: UInt8(ascii: " "), maxSplits: inodeColumn + 1)
            guard columns.count > inodeColumn + 1,
                let inode = UInt64(String(decoding: columns[inodeColumn], as: UTF8.self)), inode != 0
            else { return nil }
            return NamedUnixSocket(name: String(decoding: columns[inodeColumn + 1], as: UTF8.self), inode: inode)
        }
    }

    /// Returns whether a path leads to the file of a socket.
    package static func exists(at path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFSOCK
    }

    /// Returns the canonical path or the abstract name. A relative name begins where its holder works.
    package func path(heldBy pid: Int32) -> String {
        name.hasPrefix("@") ? name : Directory.resolved(name.hasPrefix("/") ? name : "/proc/\(pid)/cwd/\(name)")
    }
}
