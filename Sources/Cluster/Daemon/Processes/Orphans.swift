import Basics
import ClusterFiles
import EventLoop
import Posix

/// Ends the processes of a node besides its main one, and waits through pidfds until they have exited.
final class Orphans {
    private let find: () throws(SystemCallError) -> [ProcessStat]
    private let loop: EventLoop
    private let emptied: () -> Void
    private var members: [Int32: ChildExitSource] = [:]
    /// The signal that asks the processes to exit; nil if they are killed.
    private var stopSignal: Signal?
    /// The groups that have got that signal.
    private var askedGroups: Set<Int32> = []
    /// The node's main process, which is a parent but no member.
    private var leader: Int32?

    /// - Parameters:
    ///   - find: returns the remaining processes, all of which will be killed unless ``ask(with:besides:)`` is called.
    ///   - emptied: called when all known processes have exited; call ``isEmpty()`` again then.
    init(loop: EventLoop, find: @escaping () throws(SystemCallError) -> [ProcessStat], emptied: @escaping () -> Void) {
        self.find = find
        self.loop = loop
        self.emptied = emptied
    }

    var isKilling: Bool { stopSignal == nil }

    /// From now on, asks the processes to exit instead of killing them.
    ///
    /// A group gets the signal once a member has lost its parent. Until then the parent decides: PostgreSQL, for example,
    /// gives each child a session of its own, to stop them in the right order.
    ///
    /// - Parameter group: the group of the node's main process, if that has got the signal.
    func ask(with signal: Signal, besides group: Int32?) {
        stopSignal = signal
        leader = group
        if let group { askedGroups.insert(group) }
    }

    /// Returns whether all processes have exited. Signals and watches those that have not.
    func isEmpty() -> Bool {
        do {
            for process in try find() where members[process.pid] == nil { try watch(process) }
            askAbandonedGroups()
            return members.isEmpty
        } catch {
            DaemonLog.write("\(error)")
            return false
        }
    }

    /// Signals and watches the processes that are there now.
    func search() { _ = isEmpty() }

    /// Kills all watched processes, and those that are found later.
    func kill() {
        stopSignal = nil
        send(.kill)
    }

    /// Signals all watched processes.
    func send(_ signal: Signal) {
        for member in members.values {
            DaemonLog.noting { try member.process.send(signal) }
        }
    }

    /// Stops watching.
    func cancel() {
        for member in members.values { member.cancel() }
        members = [:]
    }

    /// Watches a process, unless it has already exited.
    private func watch(_ process: ProcessStat) throws(SystemCallError) {
        guard let handle = try ProcessHandle.adopt(process.identity()) else { return }
        if isKilling {
            try handle.send(.kill)
        } else if process.state == "T" {
            // Its parent may be waiting for it to exit.
            try handle.send(.resume)
        }
        let pid = process.pid
        members[pid] = try ChildExitSource(handle, loop: loop) { [weak self] _ in self?.ended(pid) }
    }

    private func askAbandonedGroups() {
        guard let stopSignal else { return }
        // Each process may exit meanwhile.
        let unasked = members.keys.compactMap { try? ProcessStat.read(pid: $0) }.filter {
            !askedGroups.contains($0.group)
        }
        let groups = Set(unasked.filter { $0.parent != leader && members[$0.parent] == nil }.map(\.group))
        askedGroups.formUnion(groups)
        for process in unasked where groups.contains(process.group) {
            for signal in stopSignal.afterResuming {
                DaemonLog.noting { try members[process.pid]?.process.send(signal) }
            }
        }
    }

    private func ended(_ pid: Int32) {
        members[pid] = nil
        if members.isEmpty { emptied() } else { askAbandonedGroups() }
    }
}

extension Signal {
    /// SIGCONT and then this stop signal, so that a suspended process takes it too.
    ///
    /// SIGCONT comes first, because it cancels a pending SIGSTOP. LeakSanitizer stops each thread of an exiting program
    /// with SIGSTOP, and hangs if a later SIGCONT cancels that signal.
    package var afterResuming: [Signal] { [.resume, self] }
}

extension ProcessStat {
    package func identity() throws(SystemCallError) -> ProcessIdentity {
        ProcessIdentity(pid: pid, startTicks: startTicks, bootID: try ProcessIdentity.currentBootID())
    }

    /// Signals the process, unless it has exited.
    func send(_ signal: Signal) throws(SystemCallError) { try ProcessHandle.adopt(identity())?.send(signal) }

    /// Kills the group that the process leads, unless it has exited: then the id may have been reused.
    func killGroup() throws(SystemCallError) {
        if try identity().isAlive() { try ProcessGroup(id: pid).send(.kill) }
    }
}

extension NodeRecord.Process {
    /// The process must be of this boot.
    package func identity() throws(SystemCallError) -> ProcessIdentity {
        ProcessIdentity(pid: pid, startTicks: startTicks, bootID: try ProcessIdentity.currentBootID())
    }
}
