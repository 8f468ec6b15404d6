import CLinux
import Glibc

extension File {
    /// Whether copies get the owners of their originals, which only root can give. As with `cp -p`, a copy stays root's if
    /// that fails, for example in a user namespace that lacks the owner.
    private static var keepsOwners: Bool { geteuid() == 0 }

    package static func setMode(of path: String, to mode: UInt32) throws(SystemCallError) {
        _ = try systemCall("chmod", path) { chmod(path.systemPath, mode) }
    }

    /// Copies a regular file with its permissions and its time, by which compilers know that their caches are still valid.
    ///
    /// - Throws: EEXIST if the target's name is taken.
    package static func copy(_ path: String, to target: String) throws(SystemCallError) {
        let source = try open(path, .reading)
        let copy = try open(target, .creating, mode: 0o600)
        let (input, output) = (source.rawValue, copy.rawValue)
        var status = stat()
        _ = try systemCall("fstat", path) { fstat(input, &status) }
        // sendfile(2) works between any two file systems. The size bounds the copy of a file that keeps growing.
        var rest = Int(status.st_size)
        while rest > 0 {
            let count = try systemCall("copy", "\(path) to \(target)") { linux_send_file(input, output, rest) }
            rest = count == 0 ? 0 : rest - count
        }
        if keepsOwners { _ = fchown(output, status.st_uid, status.st_gid) }
        _ = try systemCall("fchmod", target) { fchmod(output, status.st_mode & 0o777) }
        _ = try systemCall("futimens", target) { futimens(output, [status.st_atim, status.st_mtim]) }
        _ = consume source
        _ = consume copy
    }

    /// Gives a file a second name, or copies it if its file system cannot do that.
    package static func share(_ path: String, as target: String) throws(SystemCallError) {
        if link(path.systemPath, target.systemPath) != 0 { try copy(path, to: target) }
    }

    /// Gives a file or a folder the permissions and the time of another one.
    package static func setMetadata(of path: String, like info: FileInfo) throws(SystemCallError) {
        let milliseconds = Int(max(0, info.modifiedMilliseconds))
        let time = timespec(tv_sec: milliseconds / 1_000, tv_nsec: milliseconds % 1_000 * 1_000_000)
        if keepsOwners { _ = lchown(path.systemPath, info.uid, info.gid) }
        try setMode(of: path, to: info.mode)
        _ = try systemCall("utimensat", path) { utimensat(AT_FDCWD, path.systemPath, [time, time], 0) }
    }
}
