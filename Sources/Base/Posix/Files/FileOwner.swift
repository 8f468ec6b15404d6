import CLinux
import Glibc

/// The user and the group of a file.
package struct FileOwner: Equatable, Sendable {
    /// O_PATH and AT_EMPTY_PATH, which Swift's Glibc module lacks.
    private static let pathOnly: Int32 = 0o10_000_000
    private static let emptyPath: Int32 = 0x1000

    package let uid: UInt32
    private let gid: UInt32

    /// Reads the owner of a file; of a symbolic link, that of the link.
    package init(of path: String) throws(SystemCallError) {
        var status = stat()
        _ = try systemCall("lstat", path) { lstat(path, &status) }
        (uid, gid) = (status.st_uid, status.st_gid)
    }

    /// Gives root's files in a tree to this owner, the top folder last.
    ///
    /// The walk skips symbolic links and mounts. It also skips files with hard links, which may belong to another
    /// folder.
    /// - Parameters:
    ///   - isWanted: called with the path of each file and folder of root.
    ///   - report: called for each file that cannot be given; the others are given all the same.
    package func takeFromRoot(
        _ path: String,
        where isWanted: (String) -> Bool,
        report: (SystemCallError) -> Void
    ) throws(SystemCallError) {
        let (folder, name) = File.split(path)
        let parent = try File.open(folder, .folder)
        try take(name, in: parent, path: path, level: 0, isWanted, report)
    }

    private func take(
        _ name: String,
        in parent: borrowing FileDescriptor,
        path: String,
        level: Int,
        _ isWanted: (String) -> Bool,
        _ report: (SystemCallError) -> Void
    ) throws(SystemCallError) {
        let folder = parent.rawValue
        var status = stat()
        _ = try systemCall("lstat", path) { fstatat(folder, name.systemPath, &status, AT_SYMLINK_NOFOLLOW) }
        let isFolder = status.st_mode & S_IFMT == S_IFDIR
        guard isFolder || status.st_uid == 0 else { return }
        guard level <= Tree.maxDepth else { throw SystemCallError("open", path, code: ELOOP) }
        // The check and the change use one descriptor, so that nobody can swap the file between them.
        let number = try systemCall("open", path) {
            isFolder
                ? linux_open_folder(folder, name.systemPath)
                : openat(folder, name.systemPath, Self.pathOnly | O_NOFOLLOW | O_CLOEXEC)
        }
        let file = FileDescriptor(owning: number)
        for child in isFolder ? try Directory.names(in: file.duplicate(), path: path) : [] {
            do {
                try take(child, in: file, path: "\(path)/\(child)", level: level + 1, isWanted, report)
            } catch {
                report(error)
            }
        }
        _ = try systemCall("fstat", path) { fstat(file.rawValue, &status) }
        guard status.st_uid == 0, isFolder || status.st_nlink == 1, isWanted(path) else { return }
        _ = try systemCall("chown", path) { fchownat(file.rawValue, "", uid, gid, Self.emptyPath) }
    }
}
