import CLinux
import Glibc

/// Creates and lists folders, and resolves paths.
package enum Directory {
    /// Creates a folder in an existing one.
    ///
    /// - Throws: EEXIST if the name is taken.
    package static func create(_ path: String, mode: UInt32 = 0o755) throws(SystemCallError) {
        _ = try systemCall("mkdir", path) { mkdir(path.systemPath, mode) }
    }

    /// Creates the folders that are missing on the way to a file.
    package static func createParents(of path: String) throws(SystemCallError) {
        let parent = File.split(path).folder.droppingFinalSlashes
        guard parent != ".", try FileInfo.ifExists(at: parent) == nil else { return }
        try createParents(of: parent)
        do {
            try create(parent)
        } catch {
            // Another process may have been faster.
            guard error.isExistingPath else { throw error }
        }
    }

    /// Returns the path of an entry, without a double slash in the root folder.
    package static func path(of name: String, in folder: String) -> String {
        folder == "/" ? "/\(name)" : "\(folder)/\(name)"
    }

    /// Returns the names in a folder, sorted, without `.` and `..`.
    package static func list(_ path: String) throws(SystemCallError) -> [String] {
        try names(in: File.open(path, .folder), path: path).sorted()
    }

    /// Returns the absolute path of an existing file, without symbolic links and dots.
    ///
    /// - Throws: EILSEQ if that path is not UTF-8, because it could not be passed to a program.
    package static func canonicalPath(_ path: String) throws(SystemCallError) -> String {
        guard let resolved = realpath(path.systemPath, nil) else { throw SystemCallError("realpath", path) }
        defer { free(resolved) }
        guard let text = String(validatingCString: resolved) else {
            throw SystemCallError("realpath", String(cString: resolved), code: EILSEQ)
        }
        return text
    }

    /// Returns the absolute path that a write to `path` would reach. Unlike ``canonicalPath(_:)``, this function
    /// accepts paths that do not exist yet, and follows dangling links.
    package static func resolved(_ path: String) -> String { resolved(path, linksLeft: maxLinks) }

    /// The most symbolic links to follow: as many as the kernel does (path_resolution(7)).
    private static let maxLinks = 40

    private static func resolved(_ path: String, linksLeft: Int) -> String {
        if let whole = try? canonicalPath(path) { return whole }
        let (parent, name) = File.split(path.droppingFinalSlashes)
        guard parent != path else { return path }
        let folder = resolved(parent, linksLeft: linksLeft)
        if name == ".." { return File.split(folder).folder }
        let place = name == "." ? folder : Self.path(of: name, in: folder)
        guard linksLeft > 0, let target = try? linkTarget(place) else { return place }
        return resolved(target.hasPrefix("/") ? target : "\(folder)/\(target)", linksLeft: linksLeft - 1)
    }

    /// Gives the owner of a folder the right to change it. Does nothing to a link, or to a folder of another user.
    package static func makeWritable(_ path: String) {
        makeWritable(path.systemPath, in: AT_FDCWD)
    }

    fileprivate static func makeWritable(_ name: UnsafePointer<CChar>, in parent: Int32) {
        var status = stat()
        guard fstatat(parent, name, &status, AT_SYMLINK_NOFOLLOW) == 0, status.st_mode & S_IFMT == S_IFDIR,
            status.st_mode & S_IRWXU != S_IRWXU
        else { return }
        // If this fails, the change that needed the right reports the error.
        _ = fchmodat(parent, name, status.st_mode & 0o7777 | S_IRWXU, AT_SYMLINK_NOFOLLOW)
    }

    /// Creates a symbolic link.
    ///
    /// - Throws: EEXIST if the name is taken.
    package static func createLink(_ path: String, to target: String) throws(SystemCallError) {
        _ = try systemCall("symlink", path) { symlink(target.systemPath, path.systemPath) }
    }

    /// Returns the target of a symbolic link as the link has it.
    package static func linkTarget(_ path: String) throws(SystemCallError) -> String {
        var bytes = [UInt8](repeating: 0, count: Int(PATH_MAX))
        let count = try systemCall("readlink", path) {
            bytes.withUnsafeMutableBytes { buffer in
                guard let start = buffer.baseAddress else { return -1 }
                return readlink(path.systemPath, start.assumingMemoryBound(to: CChar.self), buffer.count)
            }
        }
        return String(systemPath: bytes[..<count])
    }

    /// Returns the names in an open folder, in the order of the file system, and closes the folder.
    static func names(in folder: consuming FileDescriptor, path: String) throws(SystemCallError) -> [String] {
        let number = folder.take()
        guard let stream = fdopendir(number) else {
            let error = SystemCallError("fdopendir", path)
            _ = FileDescriptor(owning: number)
            throw error
        }
        defer { closedir(stream) }
        var names: [String] = []
        while true {
            errno = 0
            guard let entry = readdir(stream) else { break }
            let name = withUnsafeBytes(of: &entry.pointee.d_name) { String(systemPath: $0.prefix { $0 != 0 }) }
            if name != ".", name != ".." { names.append(name) }
        }
        if errno != 0 { throw SystemCallError("readdir", path) }
        return names
    }
}

/// Deletes folders with everything under them. Symbolic links are deleted, never followed, and mounted file systems are
/// left alone. Read-only folders, such as those of Go's module cache, are made writable first.
///
/// Folders are opened one by one, by name (O_NOFOLLOW, RESOLVE_NO_XDEV), never by a whole path: whoever replaces a folder
/// by a link meanwhile, or mounts something on it, cannot redirect the deletion.
package enum Tree {
    /// The deepest nesting that is deleted: each level holds a descriptor and a stack frame.
    package static let maxDepth = 128

    /// Deletes a folder and everything under it; false if there was none.
    ///
    /// - Parameter last: the name of a file in the folder that is deleted after everything else.
    /// - Throws: EBUSY, before anything is deleted, if something is mounted in the folder. ENOTDIR when the path is no
    ///   folder, ELOOP or ENOTDIR when it is a link; ENOTEMPTY when somebody adds files meanwhile. Whatever was deleted
    ///   before these errors stays deleted.
    @discardableResult
    package static func delete(_ path: String, last: String? = nil) throws(SystemCallError) -> Bool {
        guard try FileInfo.ifExists(at: path) != nil else { return false }
        let (parentPath, name) = File.split(path.droppingFinalSlashes)
        if let mount = try MountPoints.first(under: "\(Directory.canonicalPath(parentPath))/\(name)") {
            throw .mounted(at: mount)
        }
        let parent = try File.open(parentPath, .folder)
        try deleteFolder(name.systemPath, in: parent.rawValue, path: path, level: 0, last: last)
        return true
    }

    /// Deletes the entries of a folder, with everything under them, except those whose names pass the test.
    package static func empty(_ path: String, except stays: (String) -> Bool) throws(SystemCallError) {
        Directory.makeWritable(path)
        let (parentPath, name) = File.split(path)
        let parent = try File.open(parentPath, .folder)
        let folder = try openFolder(name.systemPath, in: parent.rawValue, path: path)
        _ = consume parent
        try deleteContent(of: folder, path: path, level: 0, last: nil, except: stays)
    }

    /// Deletes whatever has this path: a folder with everything under it, a file or a link.
    package static func deleteAny(_ path: String) throws(SystemCallError) {
        if try FileInfo.ifExists(at: path)?.kind == .folder { try delete(path) } else { try File.remove(path) }
    }

    /// Deletes a folder and the folders under it, as far as they contain no files. Does nothing to a file or a link.
    package static func deleteEmptyFolders(at path: String) throws(SystemCallError) {
        guard try FileInfo.ifExists(at: path)?.kind == .folder else { return }
        for name in try Directory.list(path) { try deleteEmptyFolders(at: "\(path)/\(name)") }
        _ = try systemCall("rmdir", path) { rmdir(path.systemPath) == 0 || errno == ENOTEMPTY ? 0 : -1 }
    }

    /// Waits until a folder and everything under it is on the disk. Files that vanish meanwhile are passed over.
    package static func synchronise(_ path: String) throws(SystemCallError) {
        do {
            for name in try Directory.list(path) {
                let child = "\(path)/\(name)"
                switch try FileInfo.ifExists(at: child)?.kind {
                case .folder: try synchronise(child)
                case .regular: try File.open(child, .reading).synchronise()
                case .symbolicLink, .special, nil: continue
                }
            }
            try File.open(path, .folder).synchronise()
        } catch let error where error.isNoSuchPath {
            return
        }
    }

    private static func deleteFolder(
        _ name: UnsafePointer<CChar>,
        in parent: Int32,
        path: String,
        level: Int,
        last: String? = nil
    ) throws(SystemCallError) {
        if level > maxDepth { throw SystemCallError("open", path, code: ELOOP) }
        Directory.makeWritable(name, in: parent)
        try deleteContent(of: openFolder(name, in: parent, path: path), path: path, level: level, last: last)
        _ = try systemCall("rmdir", path) { unlinkat(parent, name, AT_REMOVEDIR) }
    }

    private static func deleteContent(
        of folder: consuming FileDescriptor,
        path: String,
        level: Int,
        last: String?,
        except stays: (String) -> Bool = { _ in false }
    ) throws(SystemCallError) {
        let number = folder.rawValue
        // Reading names moves the position of an open folder and closes it, so they are read through another
        // descriptor.
        var names = try Directory.names(in: openFolder(".", in: number, path: path), path: path)
        if let last, let index = names.firstIndex(of: last) { names.append(names.remove(at: index)) }
        for name in names where !stays(name) {
            // unlinkat fails with EISDIR for a folder. Asking lstat first would leave a gap between question and
            // deletion.
            if unlinkat(number, name.systemPath, 0) == 0 || errno == ENOENT { continue }
            let code = errno
            let child = "\(path)/\(name)"
            if code == EBUSY { throw .mounted(at: child) }
            guard code == EISDIR else { throw SystemCallError("unlink", child, code: code) }
            try deleteFolder(name.systemPath, in: number, path: child, level: level + 1)
        }
    }

    private static func openFolder(
        _ name: UnsafePointer<CChar>,
        in parent: Int32,
        path: String
    ) throws(SystemCallError) -> FileDescriptor {
        do {
            return FileDescriptor(owning: try systemCall("open", path) { linux_open_folder(parent, name) })
        } catch let error where error.code == EXDEV {
            throw .mounted(at: path)
        }
    }
}

extension SystemCallError {
    /// A folder cannot be deleted or moved, because something is mounted on it: a disk, or another folder with
    /// `mount --bind`.
    package static func mounted(at path: String) -> SystemCallError {
        SystemCallError("unlink", "\(path), where something is mounted; unmount it first", code: EBUSY)
    }
}

/// Where file systems and folders are mounted.
enum MountPoints {
    /// The largest `mountinfo` that is read. A line takes about 100 bytes, and the kernel allows 100,000 mounts.
    private static let limitInBytes = 64 << 20

    /// Returns the first mount point at a canonical path or below it, or nil if there is none.
    static func first(under path: String) throws(SystemCallError) -> String? {
        let places = parse(try File.read("/proc/self/mountinfo", limitInBytes: limitInBytes))
        return places.first { $0 == path || $0.hasPrefix("\(path)/") }
    }

    /// Returns the paths in `mountinfo`: the fifth field of each line (proc_pid_mountinfo(5)).
    static func parse(_ text: [UInt8]) -> [String] {
        text.split(separator: UInt8(ascii: "\n")).compactMap { line in
            let fields = line.split(separator: UInt8(ascii: " "), maxSplits: 5)
            return fields.count > 4 ? unescaped(fields[4]) : nil
        }
    }

    /// Blanks and backslashes are written as three octal digits: `\040`.
    private static func unescaped(_ field: ArraySlice<UInt8>) -> String {
        var bytes: [UInt8] = []
        var rest = field
        while let byte = rest.popFirst() {
            let digits = byte == UInt8(ascii: "\\") ? String(decoding: rest.prefix(3), as: UTF8.self) : ""
            guard let blank = UInt8(digits, radix: 8) else {
                bytes.append(byte)
                continue
            }
            bytes.append(blank)
            rest = rest.dropFirst(3)
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

extension String {
    /// Whether this path is the folder or lies below it. Compares the texts, so both have to be canonical.
    package func isWithin(_ folder: String) -> Bool {
        guard utf8.starts(with: folder.utf8) else { return false }
        let next = utf8.dropFirst(folder.utf8.count).first
        return next == nil || next == UInt8(ascii: "/") || folder == "/"
    }

    /// Whether this path lies below the folder, and is not the folder itself.
    package func isBelow(_ folder: String) -> Bool { utf8.count > folder.utf8.count && isWithin(folder) }

    /// `a/b//` as `a/b`; `/` stays.
    fileprivate var droppingFinalSlashes: String {
        var text = self[...]
        while text.count > 1, text.hasSuffix("/") { text.removeLast() }
        return String(text)
    }
}
