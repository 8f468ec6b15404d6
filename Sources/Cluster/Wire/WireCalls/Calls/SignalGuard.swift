import Basics
import ClusterConfig
import Glibc
import Posix

/// Chooses the processes of a node or a test that need a ``GuardThread``.
///
/// Before Linux 7.4, a call that the filter has suspended fails with EINTR if a signal arrives before we have received
/// the call, and the handler lacks `SA_RESTART`. Programs do not expect EINTR from `rename`. After EINTR from
/// `connect`, Python assumes that the handshake has started, and returns an unconnected socket. Only a tracer can make
/// the kernel restart the call instead.
///
/// A process can have only one tracer, so a guard keeps out any debugger whose calls are not intercepted. That is why
/// ``SignalGuardPolicy/on`` guards only processes that cause signals themselves. Go installs its handlers with
/// `SA_RESTART`, and needs no guard.
package final class SignalGuard {
    /// The calls that the filter has to suspend.
    package let kinds: [InterceptedCall.Kind]
    /// Called when a process needs a guard but is not traced. Gets the path of its executable, if known, and the
    /// reason.
    package var unguarded: (_ program: String?, _ reason: String) -> Void = { _, _ in }
    package var policy: SignalGuardPolicy

    private static let shell = Directory.resolved("/bin/sh")
    private static let reasonWhenOff = "cluster.yaml has `signal_guard: off`"

    private let coversAllSignals: Bool
    private var hasStartedGuard = false
    private var hasTimer = false
    private var hasHandlerForTimer = false

    /// - Parameter kinds: the calls that are suspended for other purposes.
    package init(_ policy: SignalGuardPolicy, isInCopy: Bool, beside kinds: [InterceptedCall.Kind]) {
        self.policy = policy
        coversAllSignals = isInCopy || policy == .all
        let own: [InterceptedCall.Kind] = coversAllSignals ? [.signals, .allSignals] : [.signals]
        // In a copy, the handlers have to be known even without a guard, so that nobody is accused.
        self.kinds = kinds + (GuardThread.isNeeded && (policy != .off || isInCopy) ? own : [])
    }

    /// Takes note of a call of the kind `signals` or `allSignals`, before the kernel carries it out.
    package func notice(_ call: InterceptedCall) {
        do {
            switch try call.signalEffect() {
            case nil: return
            case .tracing(let thread): return makeWay(forDebuggerOf: thread)
            case .interruptingHandler(let isForTimer):
                if isForTimer { hasHandlerForTimer = true }
                if needsNoGuard(call) { return }
                // Servers such as Redis install a handler for a timer that they never set.
                guard coversAllSignals || !isForTimer || hasTimer else { return }
            case .timer:
                hasTimer = true
                guard hasHandlerForTimer else { return }
            }
            if GuardThread(of: call.thread) == nil, let caller = call.caller { start(for: caller.process) }
        } catch let error where error.isPermissionDenied {
            unguarded(call.executable, "the supervisor cannot trace the process (\(error))")
        } catch {
            // The caller has exited, or has passed a bad address, for which its call is going to fail.
        }
    }

    /// Returns whether the caller is `sh`, which always handles SIGCHLD but opens no sockets. Unless its calls on files are
    /// suspended, a guard would only make each paused start script look as if a debugger held it.
    private func needsNoGuard(_ call: InterceptedCall) -> Bool {
        !coversAllSignals && !kinds.contains(.file) && !kinds.contains(.write) && call.executable == Self.shell
    }

    /// Guards the processes that are about to get their stop signal. Nearly every server has a handler for that signal, and
    /// need not be traced until it comes.
    package func prepare(for signal: Signal, under pid: Int32) {
        guard coversAllSignals, GuardThread.isNeeded, policy != .off else { return }
        for member in Self.processes(under: pid, catching: [signal]) where GuardThread(of: member) == nil {
            start(for: member)
        }
    }

    /// Reports processes whose guard may have ended with an earlier daemon. The flags of their handlers cannot be read.
    package func adopt(processesUnder pid: Int32) {
        let signals = [SIGCHLD, SIGIO, SIGALRM, SIGVTALRM, SIGPROF].map(Signal.init)
        guard kinds.contains(.signals), !Self.processes(under: pid, catching: signals).isEmpty else { return }
        unguarded(
            nil,
            policy == .off
                ? Self.reasonWhenOff
                : "the daemon was restarted after the node had started. "
                    + "The protection returns when the node is restarted"
        )
    }

    /// Returns the first process under this one that a guard traces.
    package func guardedProcess(under pid: Int32) -> Int32? {
        hasStartedGuard ? ProcessTree.members(under: pid).first { GuardThread(of: $0) != nil } : nil
    }

    /// Ends the guard of a thread to which a debugger is about to attach.
    package func makeWay(forDebuggerOf thread: Int32) {
        release(thread, because: "a debugger has attached to the process")
    }

    /// Ends the guard of a thread, so that another tracer can attach.
    package func release(_ thread: Int32, because reason: String) {
        guard let tracer = GuardThread(of: thread) else { return }
        unguarded(ProcessThread.executable(of: thread), reason)
        tracer.end(for: thread).forEach(start)
    }

    /// Returns whether lines of a log report EINTR. That name is matched in upper case only, because "reintroduce"
    /// contains it.
    package static func isInterruption(in log: [String]) -> Bool {
        log.contains { $0.contains("EINTR") || $0.lowercased().contains("interrupted system call") }
    }

    /// Returns the sentence about a program that has no guard.
    package static func doubt(about name: String, because reason: String) -> String {
        "the supervisor watches the system calls of \(name), and as a side effect, one of them may have failed "
            + "with EINTR. "
            + "The supervisor normally prevents this side effect, but it could not do so here, because \(reason)"
    }

    /// Returns the sentence about one of the ``GuardThread/strayInterruptions``.
    package static func doubtOnTracing(_ name: String) -> String {
        "a blocking call of \(name) may have failed with EINTR. The supervisor traces the program (`signal_guard`), "
            + "so even a signal that the program ignores can interrupt such a call. "
            + "Make the program retry after EINTR, or set `signal_guard: off` in cluster.yaml"
    }

    /// The sentence about the ``GuardThread/shortenedWrites``.
    package static let doubtOnWrites =
        "one of your programs wrote or read fewer bytes than it asked for, because a signal interrupted the call. "
        + "The supervisor may have caused this, because it is attached to the program like a debugger. "
        + "Make the program check how many bytes were transferred, or set `signal_guard: off` in cluster.yaml"

    /// The sentence about the ``GuardThread/fatalTraps`` of a test.
    static let remarkOnTrap =
        "a program of the test died of SIGTRAP while the supervisor was tracing it. Test frameworks such as doctest "
        + "mistake the tracing for a debugger, and raise SIGTRAP as a breakpoint when a check fails. "
        + "To turn the tracing off and get the test's report, set `signal_guard: off` in cluster.yaml"

    private func start(for process: Int32) {
        if policy == .off {
            return unguarded(ProcessThread.executable(of: process), Self.reasonWhenOff)
        }
        do {
            try GuardThread.start(for: process, kinds)
            hasStartedGuard = true
        } catch {
            unguarded(ProcessThread.executable(of: process), "the supervisor cannot trace the process (\(error))")
        }
    }

    private static func processes(under pid: Int32, catching signals: [Signal]) -> [Int32] {
        // A process that cannot be read has exited.
        ProcessTree.members(under: pid).compactMap { try? ProcessStat.read(pid: $0) }
            .filter { signals.contains(where: $0.catches) }.map(\.pid)
    }
}
