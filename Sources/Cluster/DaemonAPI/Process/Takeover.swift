import Basics
import ClusterFiles
import ControlAPI
import Daemon
import Posix

/// Ends a daemon of another version, so that this one can take over its nodes.
///
/// SIGKILL is the handover that all releases understand: SIGTERM stops the nodes, and each daemon keeps its files so that
/// it may be killed at any moment.
struct Takeover {
    /// Longer than a daemon gathers changes before it saves them.
    private static let timeToSave: Duration = .milliseconds(100)
    /// After this time the lock decides whether the old daemon is gone.
    private static let timeToExit: Duration = .seconds(5)

    let layout: Layout

    /// - Parameter isForStopping: whether this daemon only stops the nodes, which needs no valid configuration.
    /// - Throws: if this daemon could not do its work. The old one then goes on.
    func end(_ pid: Int32, isForStopping: Bool) throws(APIError) {
        var record = try StateFile.load(layout)
        if !isForStopping {
            let plan = try ClusterSetup.load(layout, variables: layout.clusterVariables()).plan
            record?.holdBackNodes(movedBy: plan, in: layout)
            try Preflight.checkRestart(of: record, by: plan, in: layout)
        }
        do throws(SystemCallError) {
            if !isForStopping { try checkRoom(forNodes: record?.nodes.count ?? 0) }
            guard let identity = try ProcessIdentity.of(pid: pid), layout.lockHolder == pid,
                let process = try ProcessHandle.adopt(identity)
            else { return }
            let exit = [process.descriptor.rawValue]
            _ = try Readable.wait(for: exit, until: MonotonicClock.now() + Self.timeToSave)
            try process.send(.kill)
            _ = try Readable.wait(for: exit, until: MonotonicClock.now() + Self.timeToExit)
        } catch {
            throw APIError(.internalError, "cannot replace the daemon (process \(pid)), which keeps running: \(error)")
        }
    }

    /// Throws if the disk has no room for a migration, which writes a small file for each node, and the state.
    private func checkRoom(forNodes count: Int) throws(SystemCallError) {
        let path = "\(layout.stateFolder)/.room.tmp"
        try File.replace(path, with: [UInt8](repeating: 0, count: (count + 1) * 8_192), isDurable: false)
        try File.remove(path)
    }
}
