import CLinux
import Glibc

/// A thread of another process.
package struct ProcessThread {
    package let process: Int32
    package let id: Int32

    /// Returns the threads of a process.
    package static func all(of process: Int32) throws(SystemCallError) -> [ProcessThread] {
        try Directory.list("/proc/\(process)/task").compactMap { Int32($0) }.map {
            ProcessThread(process: process, id: $0)
        }
    }

    /// Returns the path of the executable that a thread runs; nil if it cannot be read.
    package static func executable(of id: Int32) -> String? { try? Directory.linkTarget("/proc/\(id)/exe") }

    /// Stops the process by way of this thread. Does nothing if the thread has exited.
    package func stopProcess() { _ = linux_stop_thread(process, id) }

    /// Undoes ``stopProcess()``. Does nothing if the thread has exited.
    package func resumeProcess() {
        if ThreadState(of: id) != nil { _ = kill(process, SIGCONT) }
    }

    /// Whether stopping the thread may have cut a blocking write short. /proc shows the number and the
    /// arguments of the call, but not its result (proc_pid_syscall(5)).
    package var mayHaveShortenedWrite: Bool {
        let line = (try? File.read("/proc/\(id)/syscall", limitInBytes: 256)) ?? []
        let words = String(decoding: line, as: UTF8.self).split(whereSeparator: \.isWhitespace)
        let values = words.dropFirst().compactMap { UInt64($0.dropFirst("0x".count), radix: 16) }
        guard values.count >= 6, let number = Int32(words[0]) else { return false }
        var call = linux_call()
        call.thread = id
        call.number = number
        call.arguments = (values[0], values[1], values[2], values[3], values[4], values[5])
        return linux_stop_may_shorten_write(&call) != 0
    }

    /// Writes to the process's memory as a debugger does, also where it is read-only. The thread has to be stopped.
    ///
    /// - Throws: EPERM if this process may not trace the thread, or if another one does.
    package func writeAsTracer(_ bytes: [UInt8], at address: Int64) throws(SystemCallError) {
        let isChild = try ProcessStat.read(pid: id)?.parent == CurrentProcess.pid && id == process
        _ = try systemCall("ptrace", "thread \(id)") {
            linux_write_as_tracer(id, isChild ? 1 : 0, UInt64(address), bytes, bytes.count)
        }
    }
}
