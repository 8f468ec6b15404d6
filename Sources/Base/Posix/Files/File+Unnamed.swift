import CLinux
import Glibc

/// Files without a name. No other program stumbles on them, and they vanish with the process, however it ends.
extension File {
    /// Creates an unnamed file in the file system of a folder.
    package static func createUnnamed(in folder: String) throws(SystemCallError) -> FileDescriptor {
        do {
            return FileDescriptor(
                owning: try systemCall("open", "a new file in \(folder)") { linux_open_unnamed(folder) }
            )
        } catch let error where error.isUnsupported {
            let path = "\(folder)/.\(String(UInt64.random(in: .min ... .max), radix: 36)).tmp"
            let file = try open(path, .updating, mode: 0o600)
            try remove(path)
            return file
        }
    }

    /// Gives an unnamed file a name, or copies it there if its file system cannot do that.
    package static func name(_ file: borrowing FileDescriptor, _ path: String) throws(SystemCallError) {
        if linkat(AT_FDCWD, "/proc/self/fd/\(file.rawValue)", AT_FDCWD, path, AT_SYMLINK_FOLLOW) == 0 { return }
        let size = try FileInfo(of: file, path: path).sizeInBytes
        try open(path, .creating, mode: 0o600).write(first: size, of: file)
    }
}

extension FileDescriptor {
    /// Writes the first bytes of another file, which may be on another file system, to the same offsets of this one.
    package func write(first count: Int64, of source: borrowing FileDescriptor) throws(SystemCallError) {
        let pieceBytes: Int64 = 64 << 10
        for start in stride(from: 0, to: count, by: Int(pieceBytes)) {
            try writeAll(try source.read(start..<min(count, start + pieceBytes)), at: start)
        }
    }
}
