import Basics
import Posix
import Supervision

/// Waits for the processes of a node to exit, and tells the ``Node``.
///
/// After a crash, the node learns of the exit at once. After a stop signal, it learns of it only when the other
/// processes have exited too, or are being killed. The main process is often a shell or `npm`, which dies of that
/// signal at once, while the real program still needs time to save its data.
extension LinuxSpawner {
    var isMainProcessAlive: Bool { main?.isReaped == false }

    func mainProcessExited(_ id: SpawnID, _ status: ExitStatus) {
        if let orphans, !orphans.isKilling, !orphans.isEmpty() {
            pendingExit = status
        } else {
            reportExit(id, status)
        }
    }

    func releaseIfAllExited() -> Bool {
        if let orphans, !orphans.isEmpty() { return false }
        orphans.take()?.cancel()
        main = nil
        lost = nil
        detached = []
        seal = nil
        return true
    }

    func reportPendingExit(_ id: SpawnID) {
        if node.lifecycle.process == id, let status = pendingExit.take() { reportExit(id, status) }
    }

    private func reportExit(_ id: SpawnID, _ status: ExitStatus) {
        if lost == nil { log.finish() }
        seal?.finish(after: status, of: node)
        node.mainProcessExited(id, status)
    }

    /// Returns the watcher of all processes except the main one, and creates it if there is none yet.
    ///
    /// Call this before any process is signalled. A descendant can be found only as long as its parent runs.
    func watchOrphans(of group: Int32, _ id: SpawnID) -> Orphans {
        if let orphans { return orphans }
        var search = OrphanSearch(
            group: group,
            known: descendants() + detached,
            readsMarkers: mayHaveLeftGroup(group)
        )
        let new = Orphans(
            loop: node.loop,
            find: { [unowned self] () throws(SystemCallError) in try search.findNext(for: self) },
            emptied: { [weak self] in self?.orphansExited(id) }
        )
        orphans = new
        return new
    }

    /// Returns whether processes outside the group may have the node's marker. The search for them reads all of /proc,
    /// so a restart after a crash does without it if possible.
    private func mayHaveLeftGroup(_ group: Int32) -> Bool {
        let mayHaveProcesses = !node.settings.traits.isSingleProcess && launcher.network.mayHaveProcesses(under: group)
        if isMainProcessAlive || lost != nil || seal != nil { return true }
        return mayHaveProcesses && node.history.explanation != .wentIntoBackground
    }

    private func orphansExited(_ id: SpawnID) {
        if isMainProcessAlive { return }
        if pendingExit == nil {
            node.checkRemainingProcesses(of: id)
        } else if orphans?.isEmpty() == true {
            reportPendingExit(id)
        }
    }
}
