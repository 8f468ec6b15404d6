import Basics
import ClusterFiles
import EventLoop
import Posix
import Supervision

/// The process that the daemon has started for a node. It leads a process group, and a pidfd reports its exit.
final class MainProcess: EventSource {
    let spawn: SpawnID
    /// For display only.
    let startedAt: Timestamp
    let pid: Int32
    private let handle: ProcessHandle
    private let loop: EventLoop
    private let ended: (ExitStatus) -> Void
    /// Whether the process has exited and been reaped, so that its id may be reused.
    private(set) var isReaped = false
    /// Whether the rest of the group outlives this process, because it has time to stop.
    var sparesGroup = false
    /// Whether the process stands still until its stop signal comes.
    var isHeld = false
    private var knownIdentity: ProcessIdentity?

    /// - Parameter ended: called once, after the process has exited and was reaped.
    init(
        _ handle: consuming ProcessHandle,
        _ spawn: SpawnID,
        startedAt: Timestamp,
        identity: ProcessIdentity? = nil,
        loop: EventLoop,
        ended: @escaping (ExitStatus) -> Void
    ) throws(SystemCallError) {
        self.handle = handle
        self.spawn = spawn
        self.startedAt = startedAt
        self.loop = loop
        self.ended = ended
        pid = self.handle.pid
        knownIdentity = identity
        super.init()
        do {
            try loop.register(self.handle.descriptor.rawValue, source: self, interest: .readable)
        } catch {
            // Its exit would go unnoticed, so it must not run.
            signalGroup(.kill)
            _ = try self.handle.waitForEnd()
            throw error
        }
    }

    /// The identity of the process, read on first use to keep restarts fast.
    var identity: ProcessIdentity? {
        if knownIdentity == nil, !isReaped { knownIdentity = try? handle.identity() }
        return knownIdentity
    }

    func send(_ signal: Signal) throws(SystemCallError) { try handle.send(signal) }

    /// Signals the whole group, unless the leader has been reaped: then the id may have been reused.
    func signalGroup(_ signal: Signal) {
        // Signal 0 only checks that the process exists, running or not.
        let isThere = !isReaped && ((try? handle.send(Signal(rawValue: 0))) ?? false)
        guard isThere else { return }
        DaemonLog.noting { try ProcessGroup(id: pid).send(signal) }
    }

    /// The process has exited. Until it is reaped, its id, which is also the group's, cannot be reused: this is the
    /// moment to kill the rest of the group.
    override func ready(_ readiness: Readiness) {
        loop.deregister(self)
        if !sparesGroup { signalGroup(.kill) }
        let status = reap()
        isReaped = true
        ended(status)
    }

    private func reap() -> ExitStatus {
        do {
            switch try handle.reap() {
            case .ended(let status): return status
            case .running, .notOurChild: return .unknown
            }
        } catch {
            DaemonLog.write("\(error)")
            return .unknown
        }
    }
}
