import ClusterFiles
import Posix

/// Finds the processes of a node besides its main one. A process may fork while it is being stopped, so ``Orphans``
/// repeats the search until it finds none.
struct OrphanSearch {
    let group: Int32
    /// The processes that were found before the search began. The first round returns them.
    var known: [ProcessStat]
    /// Whether the next round reads all of /proc to find the node's marker. It does so only after a round that has
    /// found processes.
    var readsMarkers: Bool

    mutating func findNext(for spawner: LinuxSpawner) throws(SystemCallError) -> [ProcessStat] {
        var found = exchange(&known, with: [])
        if readsMarkers { found += try spawner.markedProcesses() }
        if !spawner.isMainProcessAlive {
            found += try spawner.remainingMembers(ofGroup: group)
        } else if found.allSatisfy({ $0.group == group }) {
            // A signal to the group reaches all of these, and the round after the main process has exited finds them again.
            found = []
        }
        readsMarkers = !found.isEmpty
        return found
    }
}

/// The three ways to find a node's processes.
extension LinuxSpawner {
    /// Returns the descendants of the main process. The built-in node has none.
    func descendants() -> [ProcessStat] {
        guard isMainProcessAlive, !node.settings.traits.isSingleProcess, let pid = main?.pid else { return [] }
        return Self.runningProcesses(among: ProcessTree.members(under: pid).dropFirst())
    }

    /// Returns the processes with the node's marker, and their descendants.
    func markedProcesses() throws(SystemCallError) -> [ProcessStat] {
        let marked = try census.markedProcesses(of: node).filter { $0 != main?.pid }
        return Self.runningProcesses(among: Set(marked.flatMap { ProcessTree.members(under: $0) }))
    }

    /// Returns the members that are left of a process group.
    ///
    /// If its leader exited while no daemon was running, the id may have been reused. A member must then have the
    /// node's marker, or work in the node's folder: Redis and PostgreSQL overwrite their environment.
    func remainingMembers(ofGroup id: Int32) throws(SystemCallError) -> [ProcessStat] {
        let group = ProcessGroup(id: id)
        if try group.isEmpty() { return [] }
        let members = try group.members().filter { !$0.hasEnded }
        guard lost != nil else { return members }
        // A group whose leader runs is somebody else's.
        if members.contains(where: { $0.pid == id }) { return [] }
        return members.filter { member in
            if ProcessMarker.isPresent(layout.marker(of: node.name), in: member.pid) { return true }
            guard let folder = try? Directory.linkTarget("/proc/\(member.pid)/cwd") else { return false }
            return folder.isWithin(node.workingPath)
        }
    }

    private static func runningProcesses(among pids: some Sequence<Int32>) -> [ProcessStat] {
        pids.compactMap { try? ProcessStat.read(pid: $0) }.filter { !$0.hasEnded }
    }
}
