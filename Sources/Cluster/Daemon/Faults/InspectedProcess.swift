import Glibc
import Posix

/// The threads and the memory of a process, as /proc shows them.
struct InspectedProcess {
    /// How far above a thread's stack pointer to look for the frame of a signal.
    private static let searchedStackBytes = 32 << 10
    private static let maxFileBytes = 16 << 20

    let pid: Int32

    /// Returns the addresses of the vDSO; nil if the process has none.
    func vdso() throws(SystemCallError) -> Range<Int64>? {
        let maps = try File.read("/proc/\(pid)/maps", limitInBytes: Self.maxFileBytes)
        let lines = maps.split(separator: UInt8(ascii: "\n"))
        guard let line = lines.last(where: { $0.suffix(7).elementsEqual(" [vdso]".utf8) }) else { return nil }
        let ends = String(decoding: line, as: UTF8.self).prefix { $0 != " " }.split(separator: "-")
        guard ends.count == 2, let start = Int64(ends[0], radix: 16), let end = Int64(ends[1], radix: 16) else {
            return nil
        }
        return start..<end
    }

    func memory() throws(SystemCallError) -> FileDescriptor { try File.open("/proc/\(pid)/mem", .updating) }

    /// Returns the children of all threads.
    func children() throws(SystemCallError) -> [Int32] {
        try words(inEachThread: "children").joined().compactMap { Int32($0) }
    }

    /// Whether every thread has stopped.
    ///
    /// - Parameter suspended: threads that wait in an intercepted call. They stop before they run any code again.
    func isStopped(apartFrom suspended: [Int32]) throws(SystemCallError) -> Bool {
        let threads = try Directory.list("/proc/\(pid)/task")
        for thread in threads.compactMap({ Int32($0) }) {
            guard let stat = try ProcessStat.read(pid: thread),
                stat.state == "T" || stat.hasThreadEnded || stat.state == "D" && suspended.contains(thread)
            else { return false }
        }
        return try Directory.list("/proc/\(pid)/task") == threads
    }

    /// Returns any thread that has stopped.
    func stoppedThread() throws(SystemCallError) -> ProcessThread? {
        for thread in try ProcessThread.all(of: pid) where try ProcessStat.read(pid: thread.id)?.state == "T" {
            return thread
        }
        return nil
    }

    /// Whether a stopped thread may continue at such an address: at once, or when its signal handler returns.
    func mayContinue(in range: Range<Int64>, where matches: (Int64) -> Bool) throws(SystemCallError) -> Bool {
        let memory = try memory()
        for words in try words(inEachThread: "syscall") {
            // The line ends with the stack pointer and the program counter.
            let registers = words.suffix(2).compactMap { Int64($0.dropFirst("0x".count), radix: 16) }
            guard registers.count == 2, !matches(registers[1]) else { return true }
            var stack = [Int64](repeating: 0, count: Self.searchedStackBytes / 8)
            // Beyond the end of the stack the zeros remain.
            _ = pread(memory.rawValue, &stack, Self.searchedStackBytes, off_t(registers[0] & ~7))
            if stack.contains(where: { range.contains($0) && matches($0) }) { return true }
        }
        return false
    }

    /// Returns the words in a file of each thread.
    private func words(inEachThread file: String) throws(SystemCallError) -> [[Substring]] {
        var found: [[Substring]] = []
        for thread in try Directory.list("/proc/\(pid)/task") {
            let bytes = try File.read("/proc/\(pid)/task/\(thread)/\(file)", limitInBytes: Self.maxFileBytes)
            found.append(String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isWhitespace))
        }
        return found
    }
}
