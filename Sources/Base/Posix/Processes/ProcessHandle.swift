import Basics
import CLinux
import Glibc

/// A process held by its pidfd, so that signals never reach another process that got the same id.
///
/// The descriptor becomes readable when the process exits.
package struct ProcessHandle: ~Copyable {
    /// The process id, for messages and records.
    package let pid: Int32

    /// The pidfd, for the event loop.
    package let descriptor: FileDescriptor

    /// Opens a pidfd of whichever process has the id: an unreaped child, or a process whose identity is checked next.
    init(opening pid: Int32) throws(SystemCallError) {
        let number = try systemCall("pidfd_open", "process \(pid)") { linux_open_process(pid) }
        self.init(pid: pid, descriptor: FileDescriptor(owning: number))
    }

    /// Opens a process that another one may have started; nil if it has exited.
    ///
    /// Opens the pidfd before it checks the identity: the other way round, the id could pass to another process in
    /// between.
    package static func adopt(_ identity: ProcessIdentity) throws(SystemCallError) -> ProcessHandle? {
        let handle: ProcessHandle
        do {
            handle = try ProcessHandle(opening: identity.pid)
        } catch let error where [ESRCH, EINVAL, ENOENT].contains(error.code) {
            // The id may have passed to a thread, for which older kernels say EINVAL and newer ones ENOENT.
            return nil
        }
        guard try identity.isAlive() else { return nil }
        return handle
    }

    /// Throws if the kernel lacks one of the three system calls that a handle needs. Linux has all three since 5.4.
    package static func checkSupport() throws(SystemCallError) {
        let own = try ProcessHandle(opening: CurrentProcess.pid)
        try own.send(Signal(rawValue: 0))
        _ = try own.reap()
    }

    /// - Parameter descriptor: the pidfd.
    init(pid: Int32, descriptor: consuming FileDescriptor) {
        self.pid = pid
        self.descriptor = descriptor
    }

    /// Returns the identity, with which a later process can find this one; nil once it is reaped.
    package func identity() throws(SystemCallError) -> ProcessIdentity? {
        try ProcessIdentity.of(pid: pid)
    }

    /// Sends a signal; false if the process has been reaped. A signal to an unreaped process that has exited has no
    /// effect.
    @discardableResult
    package func send(_ signal: Signal) throws(SystemCallError) -> Bool {
        do {
            _ = try systemCall("pidfd_send_signal", "process \(pid)") {
                linux_signal_process(descriptor.rawValue, signal.rawValue)
            }
            return true
        } catch let error where error.code == ESRCH {
            return false
        }
    }

    /// The state of the process, as its parent sees it.
    package enum Outcome: Equatable, Sendable {
        case running
        /// The process has exited and is reaped now: its id may be used again.
        case ended(ExitStatus)
        /// The process is not our child, so its exit status is unknown.
        case notOurChild
    }

    /// Reaps the process if it has exited; does not wait.
    package func reap() throws(SystemCallError) -> Outcome {
        try wait(options: WEXITED | WNOHANG)
    }

    /// Waits until the process exits, and reaps it.
    package func waitForEnd() throws(SystemCallError) -> Outcome {
        try wait(options: WEXITED)
    }

    private func wait(options: Int32) throws(SystemCallError) -> Outcome {
        let number = descriptor.rawValue
        var info = siginfo_t()
        do {
            _ = try systemCall("waitid", "process \(pid)") { linux_wait_for_process(number, &info, options) }
        } catch let error where error.code == ECHILD {
            return .notOurChild
        }
        let child = info._sifields._sigchld
        if child.si_pid == 0 { return .running }
        let ended = info.si_code == Int32(CLD_EXITED)
        return .ended(ended ? .code(child.si_status) : .signal(Signal(rawValue: child.si_status)))
    }
}

/// Identifies a process for good. Process ids are reused, but never with the same start time in the same boot.
package struct ProcessIdentity: Hashable, Sendable {
    package let pid: Int32

    /// Clock ticks from boot to its start.
    package let startTicks: UInt64

    /// The boot that the process runs in, from `/proc/sys/kernel/random/boot_id`.
    package let bootID: String

    package init(pid: Int32, startTicks: UInt64, bootID: String) {
        self.pid = pid
        self.startTicks = startTicks
        self.bootID = bootID
    }

    /// Returns the identity of the process that has this id now; nil if there is none.
    package static func of(pid: Int32) throws(SystemCallError) -> ProcessIdentity? {
        guard let stat = try ProcessStat.read(pid: pid) else { return nil }
        return ProcessIdentity(pid: pid, startTicks: stat.startTicks, bootID: try currentBootID())
    }

    /// Whether this process still runs.
    package func isAlive() throws(SystemCallError) -> Bool {
        guard let stat = try ProcessStat.read(pid: pid), !stat.hasEnded else { return false }
        let boot = try Self.currentBootID()
        return stat.startTicks == startTicks && boot == bootID
    }

    /// Returns the id of the current boot. It is read once.
    package static func currentBootID() throws(SystemCallError) -> String {
        if let knownBootID { return knownBootID }
        return try readBootID()
    }

    /// Nil if reading failed; ``currentBootID()`` then reads again, to throw the error.
    private static let knownBootID = try? readBootID()

    private static func readBootID() throws(SystemCallError) -> String {
        let text = try File.read("/proc/sys/kernel/random/boot_id", limitInBytes: 64)
        return String(decoding: text.prefix { $0 != UInt8(ascii: "\n") }, as: UTF8.self)
    }
}

/// A process group: a child and its descendants, unless they have left it.
///
/// Its id is the process id of its leader. The system does not reuse the id while the group has a member. To reach the
/// right group, signal it before the leader is reaped, or check the members first.
package struct ProcessGroup: Hashable, Sendable {
    package let id: Int32

    package init(id: Int32) {
        precondition(id > 1, "0 is the caller's own group, and 1 is everybody")
        self.id = id
    }

    /// Signals every member; false if there is none.
    @discardableResult
    package func send(_ signal: Signal) throws(SystemCallError) -> Bool {
        do {
            _ = try systemCall("kill", "process group \(id)") { kill(-id, signal.rawValue) }
            return true
        } catch let error where error.code == ESRCH {
            return false
        }
    }

    /// Whether no process of the group runs. Unreaped processes do not count, since their parent may never reap them.
    package func isEmpty() throws(SystemCallError) -> Bool {
        // Try signal 0 before scanning /proc. It is cheap and usually enough, since after a stop the group no longer
        // exists.
        if kill(-id, 0) != 0, errno == ESRCH { return true }
        return try members().allSatisfy(\.hasEnded)
    }

    /// Returns the members in the order of their ids, unreaped processes included.
    package func members() throws(SystemCallError) -> [ProcessStat] {
        try ProcessStat.all().filter { $0.group == id }
    }
}
