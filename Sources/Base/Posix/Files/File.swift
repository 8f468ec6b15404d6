import CLinux
import Glibc

/// Opens, reads, replaces and removes files.
package enum File {
    /// How a file is opened. Every descriptor is closed on exec.
    package enum Access: Sendable {
        /// Reads an existing file. Opening a pipe does not wait for a writer.
        case reading
        /// Reads and writes a file, which is created if missing. Follows no link.
        case updating
        /// Appends to a file, which is created if missing. Follows no link, and opening a pipe does not wait for a
        /// reader.
        case appending
        /// Creates a file and writes to it; throws EEXIST if the name is taken.
        case creating
        /// Reads and writes a file or a pipe that is open already, and that a link in /proc may name.
        case reopening
        /// Appends to an existing file, pipe or device, and follows links. Opening a pipe without a reader throws ENXIO.
        case writingThrough
        /// Opens a folder.
        case folder

        var flags: Int32 {
            switch self {
            case .reading: O_RDONLY | O_NONBLOCK | O_CLOEXEC
            case .updating: O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC
            case .appending: O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC
            case .creating: O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC
            case .reopening: O_RDWR | O_CLOEXEC
            case .writingThrough: O_WRONLY | O_APPEND | O_NOCTTY | O_NONBLOCK | O_CLOEXEC
            case .folder: O_RDONLY | O_DIRECTORY | O_CLOEXEC
            }
        }
    }

    /// Opens a file.
    ///
    /// - Parameter mode: the permissions of a new file, less the umask.
    /// - Throws: ELOOP for a link that is not followed: it could redirect what we write to another file.
    package static func open(
        _ path: String,
        _ access: Access,
        mode: UInt32 = 0o644
    ) throws(SystemCallError) -> FileDescriptor {
        let flags = access.flags
        let file: FileDescriptor
        do {
            file = FileDescriptor(owning: try systemCall("open", path) { Glibc.open(path.systemPath, flags, mode) })
        } catch let error where error.code == ELOOP && flags & O_NOFOLLOW != 0 {
            throw error.about("\(path), which is a symbolic link but must not be one")
        }
        // Clear O_NONBLOCK, which was only meant for opening. Programs get such files as their output, and expect
        // writes to block.
        let number = file.rawValue
        if flags & O_APPEND != 0 { _ = try systemCall("fcntl", path) { fcntl(number, F_SETFL, O_APPEND) } }
        return file
    }

    /// Reads a whole file.
    ///
    /// - Parameters:
    ///   - limit: the largest size that is accepted.
    ///   - isEnough: called with the bytes read so far; returns whether to stop reading.
    /// - Throws: EFBIG if the file is larger; EINVAL for a pipe or a device, which may never end.
    package static func read(
        _ path: String,
        limitInBytes limit: Int,
        until isEnough: ([UInt8]) -> Bool = { _ in false }
    ) throws(SystemCallError) -> [UInt8] {
        let file = try open(path, .reading)
        let info = try FileInfo(of: file, path: path)
        guard info.kind != .special else {
            throw SystemCallError("read", "\(path), which is a pipe or a device", code: EINVAL)
        }
        // Files under /proc report a size of 0 and are read a page at a time, so the size is only a hint.
        let expected = min(max(Int(info.sizeInBytes), 4_095), limit) + 1
        let piece = UnsafeMutableRawBufferPointer.allocate(byteCount: min(expected, 64 << 10), alignment: 1)
        defer { piece.deallocate() }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(expected)
        while true {
            let count = try systemCall("read", path) { Glibc.read(file.rawValue, piece.baseAddress, piece.count) }
            if count == 0 { return bytes }
            bytes += UnsafeRawBufferPointer(rebasing: piece[..<count])
            if bytes.count > limit {
                throw SystemCallError("read", "\(path), which is larger than the limit of \(limit) bytes", code: EFBIG)
            }
            if isEnough(bytes) { return bytes }
        }
    }

    /// Returns whether a file begins like a script or a binary. Its permissions would mislead, because data files are
    /// executable too on a Windows drive or after `chmod -R 777`.
    package static func beginsLikeProgram(_ path: String) -> Bool {
        let start = (try? open(path, .reading).read(0..<4)) ?? []
        return start.starts(with: "#!".utf8) || start.starts(with: "\u{7F}ELF".utf8)
    }

    /// Removes a file or a symbolic link; false if there was none.
    @discardableResult
    package static func remove(_ path: String) throws(SystemCallError) -> Bool {
        do {
            _ = try systemCall("unlink", path) { unlink(path.systemPath) }
            return true
        } catch let error where error.code == ENOENT {
            return false
        }
    }

    /// Renames a file within its file system, and atomically replaces any file that has the new name.
    package static func rename(_ path: String, to newPath: String) throws(SystemCallError) {
        _ = try systemCall("rename", "\(path) to \(newPath)") { Glibc.rename(path.systemPath, newPath.systemPath) }
    }
}

extension File {
    /// Creates a file with this content.
    ///
    /// - Parameter mode: its permissions, less the umask.
    /// - Throws: EEXIST if the name is taken.
    package static func create(_ path: String, with bytes: [UInt8], mode: UInt32 = 0o644) throws(SystemCallError) {
        let file = try open(path, .creating, mode: mode)
        do {
            try file.writeAll(bytes)
        } catch {
            throw error.about(path)
        }
    }

    /// Replaces the content of a file atomically, or creates the file: readers find the old or the new content, even
    /// after a power cut.
    ///
    /// Writes to `.<name>.<random>.tmp` in the same folder, synchronises it, renames it, and synchronises the folder.
    /// Only a power cut or `kill -9` leaves the temporary file behind.
    /// - Parameters:
    ///   - mode: the permissions of the new file, whatever the umask.
    ///   - isDurable: whether to synchronise; without that a power cut may lose both contents.
    ///   - temporaryName: another name for the temporary file, by which the caller can find one that was left behind.
    package static func replace(
        _ path: String,
        with bytes: [UInt8],
        mode: UInt32 = 0o644,
        isDurable: Bool = true,
        through temporaryName: String? = nil
    ) throws(SystemCallError) {
        let (folder, name) = split(path)
        let temporary =
            "\(folder)/" + (temporaryName ?? ".\(name).\(String(UInt64.random(in: 0 ... .max), radix: 36)).tmp")
        do {
            try write(bytes, to: temporary, mode: mode, isDurable: isDurable)
            try rename(temporary, to: path)
        } catch {
            _ = unlink(temporary.systemPath)
            throw error.about(path)
        }
        if isDurable { try open(folder, .folder).synchronise() }
    }

    private static func write(
        _ bytes: [UInt8],
        to path: String,
        mode: UInt32,
        isDurable: Bool
    ) throws(SystemCallError) {
        let file = try open(path, .creating, mode: 0o600)
        let number = file.rawValue
        do throws(SystemCallError) {
            _ = try systemCall("fchmod", path) { fchmod(number, mode) }
        } catch let error where error.isUnsupported {
            // Ignore this error: on FAT and on shared folders, all files have the mode that the mount gives them.
        }
        try file.writeAll(bytes)
        if isDurable { try file.synchronise() }
    }

    /// Returns the password in a file, without the white space at its end.
    package static func readPassword(_ path: String) throws(SystemCallError) -> [UInt8] {
        var password = try read(path, limitInBytes: 4096)
        while let last = password.last, last <= 0x20 { password.removeLast() }
        return password
    }

    /// Returns an absolute path and each folder above it, up to the root.
    package static func ancestry(of path: String) -> [String] {
        Array(sequence(first: path) { $0.count > 1 ? split($0).folder : nil })
    }

    /// Removes `.` and `..` from an absolute path, without following links.
    package static func normalised(_ path: String) -> String {
        var parts: [Substring.UTF8View] = []
        for part in path[...].utf8.split(separator: UInt8(ascii: "/")) where !part.elementsEqual(".".utf8) {
            if part.elementsEqual("..".utf8) { _ = parts.popLast() } else { parts.append(part) }
        }
        return "/" + String(decoding: Array(parts.joined(separator: "/".utf8)), as: UTF8.self)
    }

    /// Resolves `path` against an absolute folder, and normalises the result.
    package static func absolutePath(of path: String, in folder: String) -> String {
        normalised(path.hasPrefix("/") ? path : "\(folder)/\(path)")
    }

    /// Splits a path into its folder and the name in it.
    package static func split(_ path: String) -> (folder: String, name: String) {
        guard let slash = path.utf8.lastIndex(of: UInt8(ascii: "/")) else { return (".", path) }
        let folder = path[..<slash]
        return (folder.isEmpty ? "/" : String(folder), String(path[path.utf8.index(after: slash)...]))
    }
}

/// The metadata of a file (stat(2)).
package struct FileInfo: Equatable, Sendable {
    package enum Kind: Equatable, Sendable {
        case regular
        case folder
        case symbolicLink
        /// A socket, a pipe or a device.
        case special
    }

    package let kind: Kind

    /// Whether it is a pipe, with or without a name.
    let isPipe: Bool

    /// The permission bits: 0o644.
    package let mode: UInt32

    /// The size of its content in bytes.
    package let sizeInBytes: Int64

    /// The last change of the content, in milliseconds since 1970.
    package let modifiedMilliseconds: Int64

    /// The last change of the content or the metadata. No program can set it back, so two values of this type also differ
    /// after an edit that has kept the size and the time, as `cp -p` may.
    package let changedNanoseconds: Int64
    package var changedMilliseconds: Int64 { changedNanoseconds / 1_000_000 }

    /// Whether the file has no name any more, and is only open.
    package let isDeleted: Bool

    /// The owner.
    package let uid: UInt32
    let gid: UInt32

    /// Device and inode. Two paths with equal identities name the same file.
    package let identity: Identity

    /// Identifies a file whatever its name.
    package struct Identity: Hashable, Sendable {
        package let device: UInt64

        package let inode: UInt64

        package init(device: UInt64, inode: UInt64) {
            self.device = device
            self.inode = inode
        }
    }

    /// Reads the metadata of the file at a path.
    ///
    /// - Parameter followingLinks: false to describe a symbolic link there itself.
    package init(at path: String, followingLinks: Bool = false) throws(SystemCallError) {
        var status = stat()
        if followingLinks {
            _ = try systemCall("stat", path) { stat(path.systemPath, &status) }
        } else {
            _ = try systemCall("lstat", path) { lstat(path.systemPath, &status) }
        }
        self.init(status)
    }

    /// Reads the metadata of the file at a path, or returns nil if there is none.
    package static func ifExists(
        at path: String,
        followingLinks: Bool = false
    ) throws(SystemCallError) -> FileInfo? {
        do {
            return try FileInfo(at: path, followingLinks: followingLinks)
        } catch let error where error.code == ENOENT || error.code == ENOTDIR {
            return nil
        }
    }

    /// A file whose time is not later than this gets another time with its next change. The kernel's clock for files is
    /// coarse, so two changes within a few milliseconds may get the same time.
    package static var latestSettledMilliseconds: Int64 { Timestamp.now().milliseconds - 20 }

    /// Returns the metadata of the file that a path leads to; nil if that is missing or out of reach.
    package static func ofTarget(at path: String) -> FileInfo? { try? FileInfo(at: path, followingLinks: true) }

    /// Returns a file's ctime in milliseconds since 1970; nil if the file does not exist. A write, a rename and a chmod
    /// all update the ctime. Unlike the mtime, `cp -p` and `tar` cannot set it to an earlier time.
    package static func changeMilliseconds(of path: String, followingLinks: Bool = true) -> Int64? {
        (try? FileInfo(at: path, followingLinks: followingLinks))?.changedMilliseconds
    }

    /// Returns when a file was made, in milliseconds since 1970; nil if its file system does not tell.
    package static func birthMilliseconds(of path: String) -> Int64? {
        let milliseconds = linux_birth_milliseconds(path)
        return milliseconds < 0 ? nil : milliseconds
    }

    /// Reads the metadata of an open file.
    ///
    /// - Parameter path: named in errors.
    package init(of descriptor: borrowing FileDescriptor, path: String) throws(SystemCallError) {
        let number = descriptor.rawValue
        var status = stat()
        _ = try systemCall("fstat", path) { fstat(number, &status) }
        self.init(status)
    }

    private init(_ status: stat) {
        isPipe = status.st_mode & S_IFMT == S_IFIFO
        kind =
            switch status.st_mode & S_IFMT {
            case S_IFREG: .regular
            case S_IFDIR: .folder
            case S_IFLNK: .symbolicLink
            default: .special
            }
        mode = status.st_mode & 0o7777
        sizeInBytes = Int64(status.st_size)
        modifiedMilliseconds = Int64(status.st_mtim.tv_sec) * 1_000 + Int64(status.st_mtim.tv_nsec) / 1_000_000
        changedNanoseconds = Int64(status.st_ctim.tv_sec) &* 1_000_000_000 &+ Int64(status.st_ctim.tv_nsec)
        isDeleted = status.st_nlink == 0
        uid = status.st_uid
        gid = status.st_gid
        identity = Identity(device: UInt64(status.st_dev), inode: UInt64(status.st_ino))
    }
}
