/// A lock that one process at a time can hold: a file with the holder's process id in it.
///
/// The kernel releases the lock (flock) when its holder exits, however that happens; the file stays. Children do not
/// inherit the lock.
package struct LockFile: ~Copyable {
    package enum Attempt: ~Copyable {
        case acquired(LockFile)
        /// Another process holds the lock; nil if its id is not in the file, as on a full disk.
        case held(by: Int32?)
    }

    package let path: String
    private let file: FileDescriptor

    /// Tries to take the lock, without waiting.
    package static func acquire(_ path: String) throws(SystemCallError) -> Attempt {
        let file = try File.open(path, .updating, mode: 0o600)
        do {
            guard try file.tryLocking() else { return .held(by: try holder(of: path)) }
            try writeHolder(to: file)
        } catch {
            throw error.about(path)
        }
        return .acquired(LockFile(path: path, file: file))
    }

    /// Writes this process's id, which is only for messages. A full disk is no error, so that the user can still take
    /// the lock to clean up.
    private static func writeHolder(to file: borrowing FileDescriptor) throws(SystemCallError) {
        try file.truncate(toBytes: 0)
        do {
            try file.writeAll(Array("\(CurrentProcess.pid)\n".utf8), at: 0)
        } catch let error where error.isDiskFull {
            return
        }
    }

    /// Whether the path still names the locked file. If somebody has deleted it, others can lock a new one.
    package func isInPlace() throws(SystemCallError) -> Bool {
        try FileInfo.ifExists(at: path)?.identity == FileInfo(of: file, path: path).identity
    }

    private init(path: String, file: consuming FileDescriptor) {
        self.path = path
        self.file = file
    }

    /// Returns the process id in the file; nil if the holder has not written it yet.
    package static func holder(of path: String) throws(SystemCallError) -> Int32? {
        let digits = try File.read(path, limitInBytes: 64).prefix { (0x30...0x39).contains($0) }
        return Int32(String(decoding: digits, as: UTF8.self))
    }
}
