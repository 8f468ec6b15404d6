import Glibc

/// Reads the environment of another process, even one that is replacing its program.
package enum ProcessEnvironment {
    /// The most bytes to read, which is more than the kernel passes to a program (execve(2)).
    static let limitInBytes = 8 << 20
    /// The buffer size with which `File.read` reads a file in /proc. When `execve` truncates a read, the
    /// result's length is a multiple of this size.
    private static let pieceBytes = 4_096
    /// How often to read the environment again while the process is in `execve`. If that call outlasts the retries, as
    /// on a hanging disk, the caller gets an empty or truncated environment.
    private static let maxRetries = 200
    private static let pauseInMicroseconds: UInt32 = 500

    /// Returns the zero-terminated entries, such as `NAME=value`.
    ///
    /// Reading `/proc/PID/environ` races with `execve`: the result may be empty or truncated. A caller that looks for
    /// processes with a certain variable would then overlook this one. So this function retries until the kernel has
    /// loaded the new program.
    ///
    /// One race remains. If a thread other than the main thread calls `execve`, the process briefly looks as if it had
    /// exited, and the result may be empty.
    package static func bytes(of pid: Int32) throws(SystemCallError) -> [UInt8] {
        let first = Result { () throws(SystemCallError) in try bytes(ofThread: pid) }
        if case .success(let bytes) = first, !bytes.isEmpty { return bytes }
        let thread = ProcessStat.livingThread(of: pid)
        return thread == pid ? try first.get() : try bytes(ofThread: thread)
    }

    private static func bytes(ofThread pid: Int32) throws(SystemCallError) -> [UInt8] {
        var retries = 0
        while true {
            let bytes = try File.read("/proc/\(pid)/environ", limitInBytes: limitInBytes)
            let mayBeCut = bytes.count.isMultiple(of: pieceBytes)
            guard mayBeCut, retries < maxRetries, let stat = try ProcessStat.read(pid: pid),
                stat.environmentBytes != bytes.count
            else { return bytes }
            retries += 1
            usleep(pauseInMicroseconds)
        }
    }
}
