import CLinux
import Glibc

/// Keeps other users from reading what is in a folder.
extension Directory {
    private static let defaultList = "system.posix_acl_default"
    /// The default ACL `u::rwx,g::--x,o::--x` (acl(5)) as the kernel stores it: a version, and then a tag, the
    /// permissions and an unused id for each entry.
    private static let onlyOwnerReads: [UInt8] =
        [2, 0, 0, 0]
        + [(0x01, 7), (0x04, 1), (0x20, 1)].flatMap { (tag: UInt8, permissions: UInt8) -> [UInt8] in
            [tag, 0, permissions, 0, 0xFF, 0xFF, 0xFF, 0xFF]
        }

    /// Makes the files that are created in a folder from now on readable only for their owners, whatever the umask.
    /// New subfolders inherit the rule, and other users can pass through them.
    ///
    /// - Throws: EOPNOTSUPP if the file system has no ACLs.
    package static func hideNewFiles(in path: String) throws(SystemCallError) {
        _ = try systemCall("lsetxattr", path) {
            lsetxattr(path.systemPath, defaultList, onlyOwnerReads, onlyOwnerReads.count, 0)
        }
    }

    /// Returns whether ``hideNewFiles(in:)`` would change anything.
    package static func couldHideNewFiles(in path: String) -> Bool {
        var list = [UInt8](repeating: 0, count: onlyOwnerReads.count)
        guard lgetxattr(path.systemPath, defaultList, &list, list.count) >= 0 else { return errno != EOPNOTSUPP }
        return list != onlyOwnerReads
    }
}

extension File {
    /// Sets the permissions of a file or folder, and fails for a symbolic link.
    package static func setMode(ofEntry path: String, to mode: UInt32) throws(SystemCallError) {
        _ = try systemCall("chmod", path) { fchmodat(AT_FDCWD, path.systemPath, mode, AT_SYMLINK_NOFOLLOW) }
    }
}
