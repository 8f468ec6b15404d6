import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// Restores the nodes of an earlier daemon: their folders, and the processes that are still running.
final class Restoration {
    private let cluster: Cluster
    private let record: ClusterRecord
    /// Running processes by their node marker; nil until searched for.
    private var marked: [String: [ProcessStat]]?

    init(_ cluster: Cluster, _ record: ClusterRecord) {
        self.cluster = cluster
        self.record = record
    }

    /// Inserts all nodes before restoring any of them, because each may report links to any other.
    func perform() throws(SystemCallError) {
        cluster.stateSaver.assumeSaved(record)
        var found: [(Node, NodeRecord)] = []
        for recorded in record.nodes {
            guard try restoreFolder(recorded) else { continue }
            let node = make(recorded)
            if node.settings.port != recorded.port, node.folder != .original {
                try DotEnv.movePort(from: recorded.port, to: node.settings.port, in: node.folderPath)
            }
            cluster.insert(node)
            found.append((node, recorded))
        }
        cluster.restoreFaults(record.faults)
        if cluster.setup.canStart { cluster.recordInstalledFiles() }
        for problem in try cluster.folders.clearLeftovers() {
            cluster.events.record(.warning, message: "not deleted: \(problem)")
        }
        if !cluster.setup.plan.commands.isEmpty { try endCommands() }
        for (node, recorded) in found { try restore(node, recorded) }
        cluster.stateChanged()
    }

    private func make(_ recorded: NodeRecord) -> Node {
        let setup = cluster.setup
        let now = cluster.loop.now
        let lifecycle = LifecycleRecord(
            intent: recorded.intent,
            lastSpawn: recorded.lastSpawn,
            restarts: recorded.restarts,
            lastExit: recorded.lastExit.map { Exit(status: $0.status, at: Instant(of: $0.at, now: now)) }
        )
        let node = Node(
            cluster,
            setup.settings(recorded),
            isPrivateByRequest: recorded.isPrivateByRequest,
            folder: recorded.folder,
            NodeLifecycle(policy: setup.plan.lifecycle, record: lifecycle)
        )
        node.exitedAt = recorded.lastExit?.at
        node.keepsFolder = recorded.keepsFolder
        node.membership = recorded.membership
        return node
    }

    // MARK: Folders

    /// Finds the node's folder. Returns false if it is gone and the node has to be forgotten.
    private func restoreFolder(_ recorded: NodeRecord) throws(SystemCallError) -> Bool {
        let folders = cluster.folders
        if try folders.isOurs(recorded.name, recorded.folder) { return true }
        if try folders.isUnfinished(recorded.name, recorded.folder) {
            // The daemon was killed after recording the folder and before moving it into place.
            try folders.moveIntoPlace(recorded.name)
            return true
        }
        // Its process may still be running without a folder.
        for leader in try leaders(of: recorded.name) { try endGroup(of: leader) }
        cluster.events.record(
            .warning,
            node: recorded.name,
            message: "\(recorded.name): removed from the cluster, because its folder is gone or has another id in "
                + FolderIdentity.fileName
        )
        return false
    }

    /// Kills the hooks and readiness checks of the previous daemon. This daemon runs them again.
    private func endCommands() throws(SystemCallError) {
        for node in record.nodes {
            for process in try processes(marked: cluster.layout.commandMarker(of: node.name)) {
                try ProcessHandle.adopt(identity(of: process))?.send(.kill)
            }
        }
    }

    /// Returns the node's processes according to their markers, whatever the state file says.
    ///
    /// This reads the environment of every process on the machine, which can block, so it is done only if a recorded
    /// process is missing.
    private func leaders(of name: String) throws(SystemCallError) -> [ProcessStat] {
        ProcessMarker.leaders(among: try processes(marked: cluster.layout.marker(of: name)))
    }

    private func processes(marked marker: String) throws(SystemCallError) -> [ProcessStat] {
        let found = if let marked { marked } else { try ProcessMarker.processes(of: cluster.layout) }
        marked = found
        return found[marker] ?? []
    }

    /// Kills a process group, unless its leader has exited since: then the id may have been reused.
    private func endGroup(of leader: ProcessStat) throws(SystemCallError) {
        if try identity(of: leader).isAlive() { try ProcessGroup(id: leader.pid).send(.kill) }
    }

    private func identity(of process: ProcessStat) -> ProcessIdentity {
        ProcessIdentity(pid: process.pid, startTicks: process.startTicks, bootID: cluster.bootID)
    }

    // MARK: Processes

    private func restore(_ node: Node, _ recorded: NodeRecord) throws(SystemCallError) {
        if try adopt(node, recorded) {
            resumeIntent(node, recorded)
            // The cluster was moved: the paths in the process's environment are wrong, so it has to be restarted.
            if !record.isFrom(cluster.layout), recorded.intent == .running, cluster.setup.canStart {
                node.handle { $0.restartRequested(at: cluster.loop.now) }
            }
        } else if recorded.intent == .removed {
            node.handle { $0.removeRequested(at: cluster.loop.now) }
        } else if recorded.isMeantToRun, cluster.setup.canStart {
            node.handle { $0.startRequested(at: cluster.loop.now) }
        }
    }

    /// Adopts the node's running process, or handles one that has died. Returns false if there is neither.
    private func adopt(_ node: Node, _ recorded: NodeRecord) throws(SystemCallError) -> Bool {
        if let process = recorded.process, let identity = record.identity(of: recorded, in: cluster.layout),
            let handle = try ProcessHandle.adopt(identity)
        {
            try adopt(handle, identity, recorded.lastSpawn, process.startedAt, node, recorded)
            node.wasAskedToStop = recorded.isStopping
            return true
        }
        // The daemon may have been killed after starting a process and before recording it.
        let leaders = try leaders(of: node.name)
        for older in leaders.dropFirst() where !recorded.isStopping { try endGroup(of: older) }
        if let identity = leaders.first.map(identity), let handle = try ProcessHandle.adopt(identity) {
            try adopt(handle, identity, SpawnID(recorded.lastSpawn.rawValue &+ 1), Timestamp.now(), node, recorded)
            return true
        }
        // A process from an earlier boot or another directory has left nothing here, and starting the node again is not
        // a restart.
        guard let process = recorded.process, record.bootID == cluster.bootID, record.isFrom(cluster.layout) else {
            return false
        }
        return try adoptLost(node, process, recorded)
    }

    private func adopt(
        _ handle: consuming ProcessHandle,
        _ identity: ProcessIdentity,
        _ spawn: SpawnID,
        _ startedAt: Timestamp,
        _ node: Node,
        _ recorded: NodeRecord
    ) throws(SystemCallError) {
        let now = cluster.loop.now
        // SIGCONT makes a built-in worker reconnect at once. Other programs ignore it.
        if recorded.intent != .paused { try handle.send(.resume) }
        try node.watchProcess(handle, spawn, startedAt: startedAt, identity: identity)
        if !node.settings.program.isBuiltIn { node.output.adopt(from: identity.pid) }
        node.handle {
            $0.adopted(spawn, startedAt: Instant(of: startedAt, now: now), paused: recorded.intent == .paused, at: now)
        }
        if let process = node.process { node.driver.attach(to: process) }
    }

    /// Handles a first process that has exited while no daemon was running. Those that it has left are stopped before a
    /// successor starts. Returns false if there is nothing to do.
    private func adoptLost(
        _ node: Node,
        _ process: NodeRecord.Process,
        _ recorded: NodeRecord
    ) throws(SystemCallError) -> Bool {
        let now = cluster.loop.now
        let spawn = recorded.lastSpawn
        node.lost = process
        let marked = try processes(marked: cluster.layout.marker(of: node.name))
        let hasSurvivors = try !(marked + node.remainingMembers(ofGroup: process.pid)).isEmpty
        guard recorded.isMeantToRun || recorded.isStopping && hasSurvivors else {
            node.lost = nil
            return false
        }
        node.handle { $0.adopted(spawn, startedAt: Instant(of: process.startedAt, now: now), at: now) }
        node.wasAskedToStop = recorded.isStopping
        resumeIntent(node, recorded)
        if hasSurvivors { node.handle { $0.survivorsFound(at: now) } }
        node.firstProcessEnded(spawn, .unknown)
        return true
    }

    private func resumeIntent(_ node: Node, _ recorded: NodeRecord) {
        let now = cluster.loop.now
        switch recorded.intent {
        case .stopped, .failed: node.handle { $0.stopRequested(at: now) }
        case .removed: node.handle { $0.removeRequested(at: now) }
        case .created, .running, .paused: break
        }
    }
}

extension NodeRecord {
    /// Whether its process is started again when there is none.
    var isMeantToRun: Bool { intent == .running || intent == .paused }

    /// Whether its process has got the stop signal, which a daemon sends before it records this.
    fileprivate var isStopping: Bool { process != nil && (intent == .stopped || intent == .removed) }
}
