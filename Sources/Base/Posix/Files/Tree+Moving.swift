import Glibc

extension Tree {
    /// Renames a file, or a folder with everything under it.
    ///
    /// - Throws: EBUSY if something is mounted in the folder. The mount would move along, and could not be deleted later.
    package static func move(_ path: String, to newPath: String) throws(SystemCallError) {
        let (parent, name) = File.split(path)
        if let mount = try MountPoints.first(under: "\(Directory.canonicalPath(parent))/\(name)") {
            throw .mounted(at: mount)
        }
        // Moving a folder changes its entry `..`.
        Directory.makeWritable(path)
        try File.rename(path, to: newPath)
    }

    /// Returns the disk usage of a file or a folder, as `du` does. Skips unreadable files and folders.
    package static func allocatedBytes(under path: String) -> Int {
        var total = 0
        var pending = [path]
        while let next = pending.popLast() {
            var status = stat()
            guard lstat(next.systemPath, &status) == 0 else { continue }
            total += Int(status.st_blocks) * 512
            guard status.st_mode & S_IFMT == S_IFDIR, let names = try? Directory.list(next) else { continue }
            pending += names.map { "\(next)/\($0)" }
        }
        return total
    }
}
