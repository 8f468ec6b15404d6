/// What a thread is doing.
package enum ThreadState: Sendable {
    /// It computes, or waits for a processor.
    case runnable
    /// A signal has stopped it.
    case stopped
    /// It waits for a device, a debugger, a frozen cgroup, or the answer to an intercepted call.
    case held
    /// It waits for a socket, or for events.
    case awaitsNetwork
    case awaitsChild
    /// It waits for another thread of its process, without a timeout.
    case awaitsLock
    /// It waits for a time, or for anything else.
    case asleep

    /// FUTEX_PRIVATE_FLAG: no other process can end the wait.
    private static let privateFutex = 128

    /// Reads a thread; nil if it has exited.
    package init?(of id: Int32) {
        guard let activity = ProcessActivity.of(pid: id) else { return nil }
        func waits(in functions: String...) -> Bool { functions.contains { activity.waitsIn?.contains($0) == true } }
        self =
            switch activity.state {
            case "R": .runnable
            case "T": .stopped
            case _ where activity.state != "S" || waits(in: "seccomp", "freezer", "get_signal"): .held
            case _ where activity.isWaitingForEvents || waits(in: "wait_woken", "sk_wait_data"): .awaitsNetwork
            case _ where activity.isWaitingForChild: .awaitsChild
            default: waits(in: "futex_") && Self.awaitsOwnProcess(id) ? .awaitsLock : .asleep
            }
    }

    /// Returns whether only another thread can end a call of futex(2); false if we may not read its arguments.
    private static func awaitsOwnProcess(_ id: Int32) -> Bool {
        let bytes = (try? File.read("/proc/\(id)/syscall", limitInBytes: 256)) ?? []
        // The number of the call comes first. Its second argument is the operation, and the fourth points to the timeout.
        let fields = String(decoding: bytes, as: UTF8.self).split(separator: " ")
        guard fields.count > 4, let operation = Int(fields[2].dropFirst(2), radix: 16) else { return false }
        return operation & privateFutex != 0 && fields[4] == "0x0"
    }
}
