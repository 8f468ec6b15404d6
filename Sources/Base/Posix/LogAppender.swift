import Glibc

/// Appends a program's output to its log. Output that cannot be written is dropped, so that the program keeps running,
/// and a line at the gap says so.
struct LogAppender {
    private var lostBytes = 0
    private var lostLines = 0
    private var reason = ""
    private var endsInLine = false

    /// Whether output was lost, and the log does not say so yet.
    var hasUnmarkedGap: Bool { lostBytes > 0 }

    mutating func append(_ output: UnsafeRawBufferPointer, to log: borrowing FileDescriptor) {
        markGap(in: log)
        let lost = output[(hasUnmarkedGap ? 0 : write(output, to: log))...]
        lostBytes += lost.count
        lostLines += lost.count { $0 == UInt8(ascii: "\n") }
    }

    /// Writes the line about lost output, if there is any and the disk has room again.
    mutating func markGap(in log: borrowing FileDescriptor) {
        guard hasUnmarkedGap else { return }
        let amount = "\(max(1, lostLines)) line\(lostLines > 1 ? "s" : "") of output (\(lostBytes) bytes)"
        let note = Array("\(endsInLine ? "\n" : "")supervisor: this log has lost \(amount) here: \(reason)\n".utf8)
        guard note.withUnsafeBytes({ write($0, to: log) }) == note.count else { return }
        lostBytes = 0
        lostLines = 0
    }

    /// Marks a gap for the last time. If the disk is still full, the mark replaces the log's last bytes, which needs no room.
    mutating func finish(_ log: borrowing FileDescriptor) {
        markGap(in: log)
        guard hasUnmarkedGap else { return }
        let note = Array("\nsupervisor: this log has lost output here: \(reason)\n".utf8)
        // The log's own descriptor can only append. If this fails too, there is no place left to report it.
        guard let file = try? File.open("/proc/self/fd/\(log.rawValue)", .reopening) else { return }
        if lseek(file.rawValue, -note.count, SEEK_END) >= 0 { _ = note.withUnsafeBytes { write($0, to: file) } }
    }

    /// Returns how many bytes were written.
    private mutating func write(_ bytes: UnsafeRawBufferPointer, to log: borrowing FileDescriptor) -> Int {
        var written = 0
        while written < bytes.count {
            let count = Glibc.write(log.rawValue, bytes.baseAddress?.advanced(by: written), bytes.count - written)
            if count < 0, errno == EINTR { continue }
            guard count > 0 else {
                reason = String(cString: strerror(errno))
                break
            }
            written += count
            endsInLine = bytes[written - 1] != UInt8(ascii: "\n")
        }
        return written
    }
}
