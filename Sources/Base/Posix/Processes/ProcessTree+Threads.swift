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
}

extension ProcessActivity {
    /// Whether the thread waits in accept(2), or for a datagram.
    package var isAccepting: Bool {
        state == "S" && ["inet_csk_accept", "__skb_wait_for_more_packets"].contains { waitsIn?.hasPrefix($0) == true }
    }

    /// Whether the thread waits in read(2) for a pipe.
    package var isReadingPipe: Bool { state == "S" && waitsIn?.contains("pipe_read") == true }

    /// Whether the thread is known not to wait for events: it computes, or waits for a time, a lock or a child.
    package var isOccupied: Bool {
        state != "S" || isWaitingForChild || ["nanosleep", "futex_"].contains { waitsIn?.contains($0) == true }
    }
}
