import Glibc

/// What a file system has to offer to new files.
package struct FreeSpace: Equatable, Sendable {
    /// ST_NOEXEC of statvfs(3), which the headers show only to GNU programs.
    private static let noExecution: UInt = 8

    package var bytes: Int64
    /// False on a file system that is mounted with `noexec`.
    package var allowsPrograms: Bool

    package init(bytes: Int64, allowsPrograms: Bool = true) {
        self.bytes = bytes
        self.allowsPrograms = allowsPrograms
    }

    package init(at path: String) throws(SystemCallError) {
        var status = statvfs()
        _ = try systemCall("statvfs", path) { statvfs(path, &status) }
        bytes = Int64(clamping: UInt128(status.f_bavail) * UInt128(status.f_frsize))
        allowsPrograms = status.f_flag & Self.noExecution == 0
    }
}
