import Basics
import CLinux
import Glibc

/// The fields of `/proc/<pid>/stat` that are used here.
package struct ProcessStat: Equatable, Sendable {
    package let pid: Int32

    /// The name of the executable, cut to 15 bytes, or the name that the process has set.
    package let command: String

    /// `R`, `S`, `D`, `T`, `Z` … as in proc_pid_stat(5). The stops that a ``GuardThread`` causes do not show.
    package private(set) var state: Character

    package let parent: Int32

    package let group: Int32

    package let session: Int32

    /// Clock ticks from boot to its start.
    package let startTicks: UInt64

    /// Clock ticks for which its reaped children have computed.
    let childTicks: Int

    /// The size of its environment; nil while `execve` sets up a new program, and 0 if we may not inspect it.
    let environmentBytes: Int?

    /// The number of threads, which includes a first thread that has exited.
    private let threadCount: Int

    /// A bit for each signal from 1 to 31 that has a handler.
    private let caughtSignals: Int

    /// Why a traced thread has stopped, as its tracer is told.
    private let stopStatus: Int32

    package func catches(_ signal: Signal) -> Bool { caughtSignals >> (signal.rawValue - 1) & 1 == 1 }

    /// Whether the thread with this id has exited. After `pthread_exit` in `main`, the other threads run on.
    package var hasThreadEnded: Bool { state == "Z" || state == "X" }

    /// Whether all threads have exited, and the parent has not reaped the process yet.
    package var hasEnded: Bool { hasThreadEnded && threadCount <= 1 }

    /// Returns the id under which /proc shows a process's memory, environment and descriptors. That is the id of another
    /// thread once the first has exited.
    package static func livingThread(of pid: Int32) -> Int32 {
        // An error is ignored here, because the caller reads /proc next and gets the same error.
        guard let stat = try? read(pid: pid), stat.hasThreadEnded, !stat.hasEnded else { return pid }
        return (try? Directory.list("/proc/\(pid)/task"))?.compactMap { Int32($0) }.first { $0 != pid } ?? pid
    }

    /// Reads the fields of a process; nil if there is none.
    package static func read(pid: Int32) throws(SystemCallError) -> ProcessStat? {
        var stat = try read(at: "/proc/\(pid)/stat")
        guard stat?.state == "t", GuardThread.traces(pid) else { return stat }
        // Only the file of a thread has the reason for its stop.
        guard let thread = try read(at: "/proc/\(pid)/task/\(pid)/stat") else { return nil }
        stat?.state = linux_is_group_stop(thread.stopStatus) != 0 ? "T" : "R"
        return stat
    }

    private static func read(at path: String) throws(SystemCallError) -> ProcessStat? {
        do {
            return ProcessStat(line: try File.read(path, limitInBytes: 4_096))
        } catch let error where error.code == ENOENT || error.code == ESRCH {
            return nil
        }
    }

    /// Returns every visible process, in the order of their ids.
    package static func all() throws(SystemCallError) -> [ProcessStat] {
        var found: [ProcessStat] = []
        for pid in try Directory.list("/proc").compactMap({ Int32($0) }).sorted() {
            do {
                if let stat = try read(pid: pid) { found.append(stat) }
            } catch let error where error.isPermissionDenied {
                // With hidepid=1, /proc lists the processes of other users, but does not describe them (proc(5)).
                continue
            }
        }
        return found
    }

    /// Parses the line. The command is in parentheses and may contain spaces and parentheses, even `) S 1`, so it ends
    /// at the last parenthesis of the line.
    init?(line: [UInt8]) {
        guard
            let opening = line.firstIndex(of: UInt8(ascii: "(")),
            let closing = line.lastIndex(of: UInt8(ascii: ")")), opening < closing
        else { return nil }
        let fields = line[(closing + 1)...].split { $0 <= UInt8(ascii: " ") }.map {
            String(decoding: $0, as: UTF8.self)
        }
        // The manual counts from 1 and calls the state field 3, so field n stands at n - 3 here.
        guard
            fields.count >= 20,
            let pid = Int32(String(decoding: line[..<opening], as: UTF8.self).prefix { $0 != " " }),
            let state = fields[0].first, let parent = Int32(fields[1]),
            let group = Int32(fields[2]), let session = Int32(fields[3]), let startTicks = UInt64(fields[19])
        else { return nil }
        self.pid = pid
        self.command = String(decoding: line[(opening + 1)..<closing], as: UTF8.self)
        self.state = state
        self.parent = parent
        self.group = group
        self.session = session
        self.startTicks = startTicks
        threadCount = Int(fields[17]) ?? 1
        caughtSignals = fields.count > 31 ? Int(fields[31]) ?? 0 : 0
        stopStatus = fields.count > 49 ? Int32(fields[49]) ?? 0 : 0
        childTicks = fields[13...14].compactMap { Int($0) }.reduce(0, +)
        environmentBytes = Self.environmentBytes(in: fields)
    }

    /// The kernel sets `startcode` last, after the new program's environment. An exiting process and a kernel thread
    /// have no memory, and so no environment.
    private static func environmentBytes(in fields: [String]) -> Int? {
        guard fields.count > 48 else { return nil }
        let (memoryBytes, startOfCode) = (fields[20], fields[23])
        if memoryBytes == "0" { return 0 }
        guard startOfCode != "0", let start = Int(fields[47]), let end = Int(fields[48]) else { return nil }
        return end - start
    }
}

/// What a process is doing according to the kernel: for a message about a process that does not answer.
package struct ProcessActivity: Equatable, Sendable {
    /// `R`, `S`, `D`, `T` … as in proc_pid_stat(5).
    package let state: Character
    /// The kernel function that the main thread waits in; nil if there is none, or we may not read it.
    package let waitsIn: String?

    package init(state: Character, waitsIn: String?) {
        self.state = state
        self.waitsIn = waitsIn
    }

    /// Reads what a process is doing; nil if it has exited.
    package static func of(pid: Int32) -> ProcessActivity? {
        guard let stat = (try? ProcessStat.read(pid: pid)) ?? nil, !stat.hasThreadEnded else { return nil }
        let bytes = (try? File.read("/proc/\(pid)/wchan", limitInBytes: 256)) ?? []
        let function = String(decoding: bytes, as: UTF8.self)
        let isHidden = function.isEmpty || function == "0"
        return ProcessActivity(state: stat.state, waitsIn: isHidden ? functionOfSystemCall(of: pid) : function)
    }

    /// Derives the kernel function from the current system call, because many kernels before 5.16 have only 0 in
    /// `wchan`.
    private static func functionOfSystemCall(of pid: Int32) -> String? {
        let bytes = (try? File.read("/proc/\(pid)/syscall", limitInBytes: 256)) ?? []
        let number = Int(String(decoding: bytes.prefix { $0 != UInt8(ascii: " ") }, as: UTF8.self))
        return number.flatMap(linux_waiting_function).map { String(cString: $0) }
    }
}

extension ProcessActivity {
    /// The kernel functions in which a process waits for connections or other events. Their names have endings such as
    /// `.constprop.0`, which depend on the compiler. Some kernels name the caller of `poll_schedule_timeout` instead.
    private static let waitsForEvents = [
        "do_epoll_wait", "ep_poll", "poll_schedule_timeout", "do_select", "do_sys_poll", "inet_csk_accept",
        "__skb_wait_for_more_packets",
    ]

    /// Whether the process waits for events, such as a new connection. Of several threads only the main one counts.
    package var isWaitingForEvents: Bool {
        guard state == "S", let function = waitsIn else { return false }
        return Self.waitsForEvents.contains(where: function.hasPrefix)
    }

    /// Whether the process waits for the end of a child, as a shell does.
    package var isWaitingForChild: Bool { state == "S" && waitsIn?.hasPrefix("do_wait") == true }

    /// What a process does in other kernel functions, by a part of their names.
    private static let sleeps = [
        ("nanosleep", "waiting in sleep() or a similar call"),
        ("futex_", "waiting for another of its threads"),
        ("pipe_read", "waiting for input from a pipe"),
        ("pipe_write", "waiting for the reader of a pipe"),
        ("unix_stream_read", "waiting for data from a connection"),
        ("sk_wait_data", "waiting for data from a connection"),
    ]

    /// What a sleeping process does, in words that need no knowledge of the kernel.
    private var sleep: String {
        if isWaitingForEvents { return "waiting for connections or data" }
        if isWaitingForChild { return "waiting for a program that it had started" }
        return Self.sleeps.first { waitsIn?.contains($0.0) == true }?.1 ?? "waiting"
    }
}

extension ProcessActivity: CustomStringConvertible {
    /// `it was stopped by a signal`, `it was computing, perhaps in an endless loop`, `it was waiting for another of its
    /// threads`.
    package var description: String {
        switch state {
        case "T": "it was stopped by a signal"
        case "t": "a debugger held it"
        case "R": "it was computing, perhaps in an endless loop"
        case "D": "it was waiting for a device"
        default: "it was \(sleep)"
        }
    }
}

/// Finds the descendants of a process.
package enum ProcessTree {
    /// The most processes that are returned: more than any node has.
    private static let maxProcesses = 1_000

    /// Returns the process and its descendants. Those whose parent has exited are not found.
    package static func members(under pid: Int32) -> [Int32] {
        var found = [pid]
        var next = 0
        while next < found.count, found.count < maxProcesses {
            found += children(of: found[next])
            next += 1
        }
        return found
    }

    /// Whether all these processes wait for events, except those that wait for a child: nothing computes or hangs. False
    /// if the kernel does not tell.
    package static func isIdle(under pid: Int32) -> Bool {
        let places = members(under: pid).map(ProcessActivity.of)
        return places.contains { $0?.isWaitingForEvents == true }
            && places.allSatisfy { $0 == nil || $0?.isWaitingForEvents == true || $0?.isWaitingForChild == true }
    }

    /// Returns the children of a process; none if the kernel keeps no list of them. It keeps one for each thread, and Go
    /// and Java start children from any thread.
    private static func children(of pid: Int32) -> [Int32] {
        ((try? Directory.list("/proc/\(pid)/task")) ?? []).flatMap { thread in
            let bytes = (try? File.read("/proc/\(pid)/task/\(thread)/children", limitInBytes: 64 << 10)) ?? []
            return String(decoding: bytes, as: UTF8.self).split(separator: " ").compactMap { Int32($0) }
        }
    }
}

/// Measures the processor time of a process.
package enum ProcessorTime {
    /// Returns how long all threads of a process have computed together since its start; nil if it has exited.
    package static func used(by pid: Int32) -> Duration? {
        var clock = clockid_t()
        var time = timespec()
        guard clock_getcpuclockid(pid, &clock) == 0, clock_gettime(clock, &time) == 0 else { return nil }
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }

    /// Returns the same, plus the time of the children that the process has waited for.
    package static func usedWithReapedChildren(by pid: Int32) -> Duration? {
        guard let own = used(by: pid), let stat = try? ProcessStat.read(pid: pid) else { return nil }
        return own + .seconds(stat.childTicks) / sysconf(Int32(_SC_CLK_TCK))
    }
}

/// Measures the memory of a process.
package enum ProcessMemory {
    /// Returns the proportional set size in bytes: a page shared by n processes counts as an nth. If we may not read
    /// that, the resident set size. Nil if the process has exited.
    package static func bytes(of pid: Int32) throws(SystemCallError) -> Int64? {
        do {
            if let share = try proportionalShare(of: pid) { return share }
        } catch let error where isGone(error) {
            return nil
        } catch let error where error.code == EACCES || error.code == EPERM {
            // Fall back to the resident size, which is readable even for other users' processes.
        }
        do {
            return try residentBytes(of: pid)
        } catch let error where isGone(error) {
            return nil
        }
    }

    private static func proportionalShare(of pid: Int32) throws(SystemCallError) -> Int64? {
        let text = try File.read("/proc/\(pid)/smaps_rollup", limitInBytes: 65_536)
        for line in String(decoding: text, as: UTF8.self).split(separator: "\n") where line.hasPrefix("Pss:") {
            return line.split(separator: " ").dropFirst().first.flatMap { Int64($0) }.map { $0 * 1_024 }
        }
        return nil
    }

    private static func residentBytes(of pid: Int32) throws(SystemCallError) -> Int64? {
        let text = try File.read("/proc/\(pid)/statm", limitInBytes: 4_096)
        let pages = String(decoding: text, as: UTF8.self).split(separator: " ").dropFirst().first.flatMap { Int64($0) }
        return pages.map { $0 * Int64(sysconf(Int32(_SC_PAGESIZE))) }
    }

    private static func isGone(_ error: SystemCallError) -> Bool {
        error.code == ENOENT || error.code == ESRCH
    }
}
