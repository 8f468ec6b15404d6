import ClusterFiles
import NodeDisk
import Posix

/// The files that a daemon deletes when it exits.
struct DaemonFiles {
    let layout: Layout

    /// Deletes the socket and the lock; without `keepingState` also the state, the logs and the folder.
    func remove(keepingState: Bool) {
        DaemonLog.noting { try SocketPlace(layout).remove() }
        removeAll { $0.hasPrefix(Seal.prefixOfCommands) }
        if !keepingState {
            // Interrupted writes leave temporary files.
            removeAll { $0.hasPrefix(".") && $0.hasSuffix(".tmp") }
            DaemonLog.noting { try SavedSetups(layout: layout).deleteAll() }
            DaemonLog.noting {
                for path in try OwnLogFiles(of: layout.daemonLogPath).paths { try File.remove(path) }
            }
            // The state file last: as long as it exists, an interrupted `down` can be repeated.
            for path in [layout.pageLinkPath, layout.eventsPath, layout.statePath] { remove(path) }
        }
        // The lock file last, so that no other daemon starts before. The lock itself is held until this process exits.
        remove(layout.lockPath)
        if !keepingState { StateFolder.removeIfUnused(layout) }
    }

    private func remove(_ path: String) {
        DaemonLog.noting { try File.remove(path) }
    }

    private func removeAll(named matches: (String) -> Bool) {
        DaemonLog.noting {
            for name in try Directory.list(layout.stateFolder) where matches(name) {
                try Tree.deleteAny("\(layout.stateFolder)/\(name)")
            }
        }
    }
}
