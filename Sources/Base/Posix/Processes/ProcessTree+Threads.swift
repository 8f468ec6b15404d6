/// Looks at all threads of a program, for those that do not serve in their main thread.
extension ProcessTree {
    /// The most threads of a process that are looked at. Servers start their listening threads early.
    private static let maxThreads = 128

    /// Returns what the threads of a process and its descendants are doing.
    package static func threads(under pid: Int32) -> [ProcessActivity] {
        members(under: pid).flatMap { member in
            let threads = ((try? Directory.list("/proc/\(member)/task")) ?? []).compactMap { Int32($0) }
            return threads.sorted().prefix(maxThreads).compactMap(ProcessActivity.of)
        }
    }

    /// Returns whether a process runs a 32-bit executable, by the class in its header (elf(5)); false if that is unreadable.
    package static func is32Bit(_ pid: Int32) -> Bool {
        withUnsafeTemporaryAllocation(byteCount: 5, alignment: 1) { header in
            (try? File.open("/proc/\(pid)/exe", .reading).read(into: header, at: 0)) == 5 && header[4] == 1
        }
    }

    /// Returns whether a program waits for clients, in whichever thread.
    package static func awaitsClients(under pid: Int32) -> Bool {
        if isIdle(under: pid) { return true }
        let all = threads(under: pid)
        // Runtimes have helper threads that always wait for events, so these count only if no other computes.
        return all.contains(where: \.isAccepting)
            || all.contains(where: \.isWaitingForEvents) && all.allSatisfy { $0.state == "S" }
    }

    /// Returns true if a process and its descendants are only waiting for input on these pipes. Returns false when in doubt.
    ///
    /// Only a debugger may ask which pipe a thread reads, so the processes must hold no other. Shells, such as the shims of
    /// version managers, wait for a pipe of their own in each `$(…)`.
    package static func isOnlyReading(_ pipes: Set<FileInfo.Identity>, under pid: Int32) -> Bool {
        let processes = members(under: pid)
        let times = processes.map(ProcessorTime.used)
        guard processes.allSatisfy({ (try? openPipes(of: $0))?.isSubset(of: pipes) == true }) else { return false }
        let threads = threads(under: pid)
        return threads.contains(where: \.isReadingPipe)
            && threads.allSatisfy { $0.isReadingPipe || $0.isWaitingForChild }
            // The files of /proc are read one after the other, so they show one moment only if nothing has run in between.
            && members(under: pid).map(ProcessorTime.used) == times
    }

    private static func openPipes(of pid: Int32) throws -> Set<FileInfo.Identity> {
        let files = try Directory.list("/proc/\(pid)/fd").map {
            try FileInfo(at: "/proc/\(pid)/fd/\($0)", followingLinks: true)
        }
        return Set(files.filter(\.isPipe).map(\.identity))
    }
}

extension ProcessActivity {
    /// Whether the thread waits in accept(2), or for a datagram.
    fileprivate var isAccepting: Bool {
        state == "S" && ["inet_csk_accept", "__skb_wait_for_more_packets"].contains { waitsIn?.hasPrefix($0) == true }
    }

    /// Whether the thread waits in read(2) for a pipe.
    fileprivate var isReadingPipe: Bool { state == "S" && waitsIn?.contains("pipe_read") == true }

    /// Whether the thread is known not to wait for events: it computes, or waits for a time, a lock or a child.
    package var isOccupied: Bool {
        state != "S" || isWaitingForChild || ["nanosleep", "futex_"].contains { waitsIn?.contains($0) == true }
    }
}
