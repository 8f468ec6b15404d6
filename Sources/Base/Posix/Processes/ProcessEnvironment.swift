import Glibc

/// Reads the environment of another process, even one that is replacing its program.
package enum ProcessEnvironment {
    /// The most bytes to read, which is more than the kernel passes to a program (execve(2)).
    static let limitInBytes = 8 << 20
    /// ``File/read(_:limitInBytes:until:)`` reads a file of /proc in pieces of this size.
    private static let pieceBytes = 4_096
    /// How often a read is repeated. If `execve` takes longer, as on a hanging disk, the last read counts.
    private static let maxRetries = 200
    private static let pauseInMicroseconds: UInt32 = 500

    /// Returns the zero-terminated entries, such as `NAME=value`.
    ///
    /// While a process is in `execve`, /proc shows its environment as empty, or ends it after the piece that was read
    /// last. A search for a variable would miss such a process, so this function waits for the new program.
    /// It cannot tell an `execve` in a thread other than the first from an exit, and may then return nothing.
    package static func bytes(of pid: Int32) throws(SystemCallError) -> [UInt8] {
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
