import Basics
import CLinux
import Glibc

/// Runs a command in the foreground, so that none of its processes outlives it or this process.
///
/// This process cannot clean up after SIGKILL, and the kernel would notify only its direct child. So that child is a
/// *guard*, which starts the command and cleans up:
///
///     this process   waits, and forwards signals
///       guard        adopts the command's orphans, and ends them when the command or this process has exited
///         command    has the process group, the descriptors and the ignored signals that it would get from a shell
///         starter    only if the command's calls are intercepted; see ``OutsideStarter``
///
/// This process must have only one thread when the command starts.
package struct GuardedCommand {
    package struct Outcome {
        /// As a shell reports it: 128 plus the number of a signal that has ended the command.
        package var code: Int32
        /// Whether the user has pressed Ctrl-C.
        package var wasInterrupted: Bool

        package init(code: Int32, wasInterrupted: Bool = false) {
            self.code = code
            self.wasInterrupted = wasInterrupted
        }
    }

    /// How this process answers the command's calls.
    package struct Interception {
        /// Installs the filter. Runs in the command's process, before its program.
        let begin: () throws(SystemCallError) -> Void
        /// Answers calls until a descriptor is readable.
        let serve: (_ until: Int32) throws(SystemCallError) -> Void
        let starter: OutsideStarter

        package init(
            begin: @escaping () throws(SystemCallError) -> Void,
            serve: @escaping (_ until: Int32) throws(SystemCallError) -> Void,
            starter: OutsideStarter
        ) {
            self.begin = begin
            self.serve = serve
            self.starter = starter
        }
    }

    static let forwarded = [SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2]
    /// How long the remaining processes have between SIGTERM and SIGKILL.
    private static let stopTimeout: Duration = .seconds(2)
    /// How long the guard then waits for processes that it cannot kill, such as those of `sudo`.
    private static let killTimeout: Duration = .seconds(3)

    private let request: SpawnRequest
    private let interception: Interception?
    private let report: (SpawnError) -> Void

    /// - Parameter report: tells the user why the command has not started. It may run in a child.
    package init(_ request: SpawnRequest, interception: Interception? = nil, report: @escaping (SpawnError) -> Void) {
        self.request = request
        self.interception = interception
        self.report = report
    }

    /// Returns when the command and its descendants have exited. The forwarded signals stay blocked.
    ///
    /// - Parameter cleanUp: runs in the guard if this process has been killed.
    package func run(ifKilled cleanUp: () -> Void) throws(SystemCallError) -> Outcome {
        // With SIGCHLD ignored, the kernel would discard the exit status.
        _ = signal(SIGCHLD, SIG_DFL)
        // The command's handler for Ctrl-Z may need its calls answered, so this process stops only after the command.
        let awaited = Self.forwarded + [SIGCHLD] + (interception == nil ? [] : [SIGTSTP])
        Self.block(awaited)
        defer { Self.block(Self.forwarded + [SIGCHLD]) }
        let owner = getpid()
        let signals = try FileDescriptor.receiving(awaited.map(Signal.init))
        let guardID = try systemCall("fork", request.command) { linux_fork(SIGCHLD, 1) }
        if guardID == 0 {
            let code = guardCommand(for: owner)
            Self.endChildren()
            if getppid() != owner { cleanUp() }
            _exit(code)
        }
        var wasInterrupted = false
        var isStopDue = false
        interception?.starter.close()
        while true {
            try interception?.serve(signals.rawValue)
            let info = Self.nextSignal(of: awaited)
            // The terminal sends the signals of its keys to the command too.
            let isFromTerminal = Int(info.si_code) == Int(SI_KERNEL) && info.si_signo != SIGHUP
            if info.si_signo == SIGTSTP {
                isStopDue = isFromTerminal
                if !isFromTerminal { Self.stop(blockingAfterwards: awaited) }
            } else if isFromTerminal {
                if info.si_signo == SIGINT { wasInterrupted = true }
            } else if info.si_signo != SIGCHLD {
                kill(guardID, info.si_signo)
            } else if let code = Self.reap(guardID)?.code {
                return Outcome(code: code, wasInterrupted: wasInterrupted)
            }
            if isStopDue, Self.hasStoppedChild(guardID) {
                isStopDue = false
                Self.stop(blockingAfterwards: awaited)
            }
        }
    }

    private static func hasStoppedChild(_ parent: Int32) -> Bool {
        ProcessTree.members(under: parent).compactMap { try? ProcessStat.read(pid: $0) }
            .contains { $0.parent == parent && $0.state == "T" && $0.group == getpgrp() }
    }

    /// Stops this process as Ctrl-Z does, and returns when it is resumed.
    private static func stop(blockingAfterwards signals: [Int32]) {
        raise(SIGTSTP)
        block(signals.filter { $0 != SIGTSTP })
        block(signals)
    }

    /// Starts the command, and returns its exit code. Returns early if the owner exits.
    private func guardCommand(for owner: Int32) -> Int32 {
        // The new name only spares the guard from `killall supervisor`.
        try? CurrentProcess.rename("command-guard")
        var starter: Int32?
        do {
            starter = try interception?.starter.fork()
        } catch {
            return fail(.system(error))
        }
        defer { if let starter { kill(starter, SIGKILL) } }
        let command = linux_fork(SIGKILL, 0)
        if command < 0 { return fail(.system(SystemCallError("fork", request.command))) }
        if command == 0 {
            Self.block([])
            do {
                try interception?.begin()
            } catch {
                _exit(fail(.system(error)))
            }
            _exit(fail(request.replaceCurrentProcess()))
        }
        // In a session of its own, the guard survives a SIGKILL for the whole job. In a mere group, it would count as the
        // job's shell, and Ctrl-Z would stop a job that nobody can resume (POSIX, "Orphaned Process Group").
        setsid()
        while getppid() == owner {
            let number = Self.nextSignal().si_signo
            // A SIGCHLD lets the owner see whether the command has stopped.
            kill(number == SIGCHLD ? owner : command, number)
            while let child = Self.reap(-1) {
                if child.pid == command { return child.code }
                if child.pid == starter { starter = nil }
            }
        }
        return 1
    }

    private func fail(_ error: SpawnError) -> Int32 {
        report(error)
        return error.exitCode
    }

    /// Ends the guard's children, whose children it then adopts and ends. The id of an unreaped child is never reused.
    private static func endChildren() {
        let deadline = MonotonicClock.now() + stopTimeout
        var asked = terminateDescendants()
        while MonotonicClock.now() < deadline + killTimeout {
            let reaped = waitpid(-1, nil, WNOHANG)
            if reaped < 0 { return }
            if reaped > 0 { continue }
            // If /proc cannot be read, the next round tries again.
            let children = ((try? ProcessStat.all()) ?? []).filter { $0.parent == getpid() }.map(\.pid)
            let isLate = MonotonicClock.now() >= deadline
            for child in children where isLate || !asked.contains(child) { kill(child, isLate ? SIGKILL : SIGTERM) }
            asked.formUnion(children)
            // No signal announces an adopted process, so the wait is short.
            var exits = set(of: [SIGCHLD])
            var pause = timespec(tv_sec: 0, tv_nsec: 50_000_000)
            sigtimedwait(&exits, nil, &pause)
        }
    }

    /// Sends SIGTERM to all descendants, because a wrapper may not pass it on. Returns those that got it.
    private static func terminateDescendants() -> Set<Int32> {
        // The caller ends any process that is missed here, once the guard has adopted it.
        let identities = ProcessTree.members(under: getpid()).dropFirst().compactMap {
            try? ProcessIdentity.of(pid: $0)
        }
        var asked: Set<Int32> = []
        for identity in identities {
            guard let process = try? ProcessHandle.adopt(identity) else { continue }
            if (try? process.send(.terminate)) == true { asked.insert(identity.pid) }
        }
        return asked
    }

    /// Reaps a child that has exited; -1 stands for any.
    private static func reap(_ wanted: Int32) -> (pid: Int32, code: Int32)? {
        var status: Int32 = 0
        let pid = waitpid(wanted, &status, WNOHANG)
        let signal = status & 0x7F
        return pid > 0 ? (pid, signal == 0 ? status >> 8 & 0xFF : 128 + signal) : nil
    }

    private static func nextSignal(of signals: [Int32] = forwarded + [SIGCHLD]) -> siginfo_t {
        var wanted = set(of: signals)
        var info = siginfo_t()
        // The call fails with EINTR after Ctrl-Z.
        while sigwaitinfo(&wanted, &info) < 0 { continue }
        return info
    }

    static func block(_ signals: [Int32]) {
        var mask = set(of: signals)
        pthread_sigmask(SIG_SETMASK, &mask, nil)
    }

    private static func set(of signals: [Int32]) -> sigset_t {
        var set = sigset_t()
        sigemptyset(&set)
        for signal in signals { sigaddset(&set, signal) }
        return set
    }
}
