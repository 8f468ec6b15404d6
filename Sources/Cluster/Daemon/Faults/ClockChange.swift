import Basics
import ControlAPI
import DaemonNetwork
import Glibc
import Posix
import Supervision
import WireCalls

/// Moves the wall clock of a node's processes with a ``ClockPatch``.
///
/// Code must not change under a running thread, so each process is stopped for a moment. They take turns, parents first: a
/// parent in `vfork` cannot stop while its child is stopped, and a child that is forked later inherits the patch.
package final class ClockChange {
    private static let pause: Duration = .milliseconds(1)
    /// How long all processes together may take to stop. A thread that waits for the disk stops only afterwards.
    private static let timeout: Duration = .seconds(5)
    private static let headerBytes = 64

    private let node: Node
    private let spawn: SpawnID
    private let network: Network
    private let disk: NodeDisk?
    private let signalGuard: SignalGuard?
    private let seconds: Int32
    private let patch: ClockPatch
    private let deadline: Instant
    private let done: (APIError?) -> Void
    private var waiting: [ProcessIdentity]
    /// Whether the kernel has refused to change code through `/proc/PID/mem`, as `proc_mem.force_override` may demand.
    private var needsTracer = false

    package init(of node: Node, in network: Network, to seconds: Int32, done: @escaping (APIError?) -> Void)
        throws(APIError)
    {
        guard let spawn = node.lifecycle.process, let process = try? node.spawner.record?.identity() else {
            throw Self.refusal(node, "it is not running")
        }
        let patch: ClockPatch?
        do throws(SystemCallError) {
            let own = InspectedProcess(pid: CurrentProcess.pid)
            patch = if let range = try own.vdso() { ClockPatch(try own.memory().read(range)) } else { nil }
        } catch {
            throw Self.refusal(node, "\(error)")
        }
        guard let patch else { throw Self.refusal(node, "that needs an x86-64 processor and Linux's usual vDSO") }
        self.node = node
        self.spawn = spawn
        self.network = network
        disk = network.disk(of: node.name)
        signalGuard = network.signalGuard(under: process.pid)
        self.seconds = seconds
        self.patch = patch
        self.done = done
        deadline = node.loop.now + Self.timeout
        waiting = [process]
    }

    /// Changes the processes that remain, and calls `done` after the last one.
    package func proceed() {
        while let process = waiting.first {
            let isLate = node.loop.now >= deadline
            do throws(SystemCallError) {
                guard try attempt(process, isLast: isLate) else {
                    if isLate {
                        return done(Self.refusal(node, "process \(process.pid) does not stop at a safe place"))
                    }
                    node.loop.schedule(after: Self.pause, proceed)
                    return
                }
            } catch {
                // A process that is exiting needs no clock.
                guard error.code == ESRCH || (try? process.isAlive()) == false else {
                    return done(Self.refusal(node, explain(error)))
                }
            }
            waiting.removeFirst()
        }
        node.noteClock(of: spawn, movedBy: Int(seconds))
        done(nil)
    }

    /// Returns whether the process is dealt with. One that is still stopping is not resumed before the last attempt.
    private func attempt(_ identity: ProcessIdentity, isLast: Bool) throws(SystemCallError) -> Bool {
        guard let handle = try ProcessHandle.adopt(identity), try handle.send(.pause) else { return true }
        disk?.completeStop { $0 == identity.pid }
        let process = InspectedProcess(pid: identity.pid)
        let outcome: Result<Bool, SystemCallError>
        do throws(SystemCallError) {
            // Waiting for the slow disk would keep the other threads stopped, but a tracer needs one that has stopped.
            let canWrite = needsTracer ? try process.stoppedThread() != nil : true
            let isStopped = try process.isStopped(apartFrom: disk?.waitingThreads ?? []) && canWrite
            guard isStopped || isLast else { return false }
            if node.state != .paused, try ProcessThread.all(of: process.pid).contains(where: \.mayHaveShortenedWrite) {
                network.noteWriteStoppedForClock(of: node.name)
            }
            outcome = .success(isStopped ? try change(process) : false)
        } catch {
            outcome = .failure(error)
        }
        if node.state != .paused { try handle.send(.resume) }
        return try outcome.get()
    }

    /// Patches a stopped process and queues its children. Returns false if a thread has to move on first.
    private func change(_ process: InspectedProcess) throws(SystemCallError) -> Bool {
        guard let vdso = try process.vdso() else { return true }
        let memory = try process.memory()
        let start = vdso.lowerBound
        guard try memory.read(vdso).starts(with: patch.image.prefix(Self.headerBytes)) else {
            throw SystemCallError("patch", "process \(process.pid), which is no 64-bit program", code: ENOEXEC)
        }
        if try process.mayContinue(in: vdso, where: { patch.splitsJump(at: Int($0 - start)) }) { return false }
        let children = try process.children()
        for (place, bytes) in patch.writes(forOffset: seconds) {
            guard try write(bytes, at: start + Int64(place), of: process, memory) else { return false }
        }
        // The offset has to show in the status even if a later process cannot be changed.
        if seconds != 0 { node.noteClock(of: spawn, movedBy: Int(seconds)) }
        for child in children {
            if let identity = try ProcessIdentity.of(pid: child) { waiting.append(identity) }
        }
        return true
    }

    /// Overwrites code. Returns false if that needs a tracer, and no thread has stopped yet.
    private func write(
        _ bytes: [UInt8],
        at address: Int64,
        of process: InspectedProcess,
        _ memory: borrowing FileDescriptor
    ) throws(SystemCallError) -> Bool {
        if !needsTracer {
            do {
                try memory.writeAll(bytes, at: address)
                return true
            } catch let error where error.code == EIO {
                needsTracer = true
            }
        }
        signalGuard?.release(
            process.pid,
            because: "it had to stop tracing the process so that the supervisor could change the clock"
        )
        guard let thread = try process.stoppedThread() else { return false }
        try thread.writeAsTracer(bytes, at: address)
        return true
    }

    private func explain(_ error: SystemCallError) -> String {
        guard error.call == "ptrace" else { return "\(error)" }
        return "the kernel lets only a tracer change the code of a process, and tracing has failed (\(error)); "
            + "allow ptrace, or boot with proc_mem.force_override=always"
    }

    private static func refusal(_ node: Node, _ reason: String) -> APIError {
        APIError(.conflict, "cannot move the clock of \(node: node.name): \(reason)")
    }
}
