import ClusterFiles
import EventLoop
import Posix

/// Kills processes that outlived their node's main process, and waits through pidfds until they have exited.
final class Orphans {
    private let find: () throws(SystemCallError) -> [ProcessStat]
    private let loop: EventLoop
    private let emptied: () -> Void
    private var members: [Int32: ChildExitSource] = [:]

    /// - Parameters:
    ///   - find: returns the remaining processes, all of which will be killed.
    ///   - emptied: called when all known processes have exited; call ``isEmpty()`` again then.
    init(loop: EventLoop, find: @escaping () throws(SystemCallError) -> [ProcessStat], emptied: @escaping () -> Void) {
        self.find = find
        self.loop = loop
        self.emptied = emptied
    }

    /// Watches the remaining members of a process group.
    ///
    /// - Parameter marker: if the group's leader exited unseen, the marker that each member must carry, because the
    ///   group's id may have been reused. Nil if the group is known to be ours.
    convenience init(ofGroup pid: Int32, marker: String?, loop: EventLoop, emptied: @escaping () -> Void) {
        let group = ProcessGroup(id: pid)
        self.init(
            loop: loop,
            find: { () throws(SystemCallError) in
                if marker == nil, try group.isEmpty() { return [] }
                return try group.members().filter { member in
                    !member.hasEnded && (marker.map { ProcessMarker.isPresent($0, in: member.pid) } ?? true)
                }
            },
            emptied: emptied
        )
    }

    /// Returns whether all processes have exited. Kills and watches those that have not.
    func isEmpty() -> Bool {
        do {
            for process in try find() where members[process.pid] == nil { try watch(process) }
            return members.isEmpty
        } catch {
            DaemonLog.write("\(error)")
            return false
        }
    }

    /// Kills all watched processes.
    func kill() {
        for member in members.values {
            DaemonLog.noting { try member.process.send(.kill) }
        }
    }

    /// Stops watching.
    func cancel() {
        for member in members.values { member.cancel() }
        members = [:]
    }

    /// Kills and watches a process, unless it has already exited.
    private func watch(_ process: ProcessStat) throws(SystemCallError) {
        let boot = try ProcessIdentity.currentBootID()
        let identity = ProcessIdentity(pid: process.pid, startTicks: process.startTicks, bootID: boot)
        guard let handle = try ProcessHandle.adopt(identity) else { return }
        try handle.send(.kill)
        let pid = process.pid
        members[pid] = try ChildExitSource(handle, loop: loop) { [weak self] _ in self?.ended(pid) }
    }

    private func ended(_ pid: Int32) {
        members[pid] = nil
        if members.isEmpty { emptied() }
    }
}
