import CLinux
import Glibc

/// A thread of this process that traces another process, so that signals do not make its suspended calls fail (guard.c).
///
/// The thread ends with that process, or when the process starts another program. Until then, a guarded child of this
/// process may be waited for only once its pidfd is readable: an earlier wait would return one of its stops.
package struct GuardThread {
    /// Whether the kernel lets signals interrupt suspended calls, as it does before Linux 7.4.
    package static let isNeeded = linux_restarts_suspended_calls() == 0

    /// How often a wait has failed with EINTR for an ignored signal, only because a guard traces its process.
    package static var strayInterruptions: Int { linux_stray_interruptions() }
    /// How often a blocking write has returned early for the same reason.
    package static var shortenedWrites: Int { linux_shortened_writes() }
    /// How many processes SIGTRAP has killed while a guard traced them. Some programs raise that signal as a breakpoint
    /// when they find that they have a tracer.
    package static var fatalTraps: Int { linux_fatal_traps() }

    /// Returns whether one of the ``fatalTraps`` has killed a member of a process group.
    package static func hadFatalTrap(inGroup group: Int32) -> Bool { linux_had_fatal_trap(group) != 0 }

    private let id: Int32

    /// Finds the guard of a thread; nil if it has none in this process.
    package init?(of thread: Int32) {
        guard let tracer = Self.tracer(of: thread), linux_is_own_thread(tracer) != 0 else { return nil }
        id = tracer
    }

    /// Guards a process whose filter suspends these kinds of call.
    package static func start(for process: Int32, _ kinds: [InterceptedCall.Kind]) throws(SystemCallError) {
        guard let stat = try ProcessStat.read(pid: process), !stat.hasEnded else { return }
        let code = linux_start_guard(process, stat.parent == CurrentProcess.pid ? 1 : 0, kinds.mask)
        if code == 0 { return }
        // The kernel also refuses to trace a process that has just exited.
        if try ProcessStat.read(pid: process)?.hasEnded == false {
            throw SystemCallError("ptrace", "the process", code: code)
        }
    }

    /// Lets go of all processes of this guard, and returns those to which a thread does not belong.
    package func end(for thread: Int32) -> [Int32] {
        let own = Self.process(of: thread)
        let all = ((try? Directory.list("/proc")) ?? []).compactMap { Int32($0) }
        defer { linux_end_guard(id) }
        return all.filter { $0 != own && Self.tracer(of: $0) == id }
    }

    /// Returns the process to which a thread belongs; nil if it has exited.
    package static func process(of thread: Int32) -> Int32? { statusNumber("Tgid:", of: thread) }

    /// Returns whether the guard of any supervisor traces a thread.
    package static func traces(_ thread: Int32) -> Bool {
        tracer(of: thread).flatMap { try? File.read("/proc/\($0)/comm", limitInBytes: 64) }?.dropLast()
            .elementsEqual(LINUX_GUARD_NAME.utf8) == true
    }

    private static func tracer(of thread: Int32) -> Int32? {
        statusNumber("TracerPid:", of: thread).flatMap { $0 == 0 ? nil : $0 }
    }
}

extension InterceptedCall {
    /// What a call of the kind ``Kind/signals`` is about to do.
    package enum SignalEffect: Equatable, Sendable {
        /// Installs a handler without `SA_RESTART`.
        case interruptingHandler(isForTimer: Bool)
        /// Sets or creates a timer that can send signals.
        case timer
        /// Attaches a debugger to a thread.
        case tracing(thread: Int32)
    }

    /// Returns nil if the call removes a handler, or installs one with `SA_RESTART`.
    package func signalEffect() throws(SystemCallError) -> SignalEffect? {
        var raw = raw
        switch linux_effect_on_signals(&raw) {
        case LINUX_SIGNAL_TIMER: return .timer
        case LINUX_SIGNAL_TRACE_CALLER: return .tracing(thread: thread)
        case LINUX_SIGNAL_TRACE_OTHER: return .tracing(thread: number)
        default:
            let interrupts = try systemCall("process_vm_readv", "the process") { linux_handler_interrupts(&raw) }
            let isForTimer = [SIGALRM, SIGVTALRM, SIGPROF].contains(Int32(truncatingIfNeeded: raw.arguments.0))
            return interrupts == 0 ? nil : .interruptingHandler(isForTimer: isForTimer)
        }
    }
}
