import Basics
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision

/// Starts, signals and watches the processes of one node on Linux.
final class LinuxSpawner: Spawner {
    unowned let node: Node
    let launcher: Launcher
    let census: ProcessCensus
    let log: ProgramLog
    private(set) lazy var hangInspector: (any SilenceInspector)? = HangInspector(node, census, log)
    /// The running process, or the exited one whose group is being cleared.
    var main: MainProcess?
    /// The node's other processes, from the stop signal or the kill until all have exited.
    var orphans: Orphans?
    /// How the main process has exited, while the others still have time to stop.
    var pendingExit: ExitStatus?
    /// The descendants that were outside the process group when the node got ready. They are noted then, because a
    /// crash of the main process cuts the chain of parents that leads to them.
    var detached: [ProcessStat] = []
    /// A process that exited while no daemon was running, and whose group has to be cleared.
    var lost: NodeRecord.Process?
    /// The seal around the latest process, if that is a job which has started by itself.
    var seal: JobSeal?
    var layout: Layout { node.services.layout }

    init(_ node: Node, _ launcher: Launcher, _ census: ProcessCensus, _ log: ProgramLog) {
        self.node = node
        self.launcher = launcher
        self.census = census
        self.log = log
    }

    var process: LatestProcess? { main.map { LatestProcess(spawn: $0.spawn, pid: $0.pid, isReaped: $0.isReaped) } }

    var record: NodeRecord.Process? {
        guard let main, let identity = main.identity else { return lost }
        return NodeRecord.Process(pid: identity.pid, startTicks: identity.startTicks, startedAt: main.startedAt)
    }

    func spawn(_ id: SpawnID) throws(SpawnFailure) {
        seal = try launcher.seal(for: node)
        let handle = try launcher.spawn(node, behind: seal?.seal, writingTo: log)
        do {
            try watch(handle, id, startedAt: Timestamp.now())
        } catch {
            throw SpawnError.system(error).failure
        }
        log.watch()
    }

    private func watch(
        _ handle: consuming ProcessHandle,
        _ id: SpawnID,
        startedAt: Timestamp,
        identity: ProcessIdentity? = nil
    ) throws(SystemCallError) {
        main = try MainProcess(handle, id, startedAt: startedAt, identity: identity, loop: node.loop) {
            [unowned self] in
            mainProcessExited(id, $0)
        }
    }

    func becameReady() {
        launcher.network.pageCache?.hasStarted(node.name)
        log.output.flush()
        log.check()
        detached = descendants().filter { $0.group != main?.pid }
    }

    func cameToRest() { log.output.release() }
    func closeOutput(by deadline: Instant) { log.output.awaitCopier(until: deadline) }

    func run(_ command: [String], timeout: Duration, splitsOutput: Bool, done: @escaping (NodeCommand.Result) -> Void)
        -> () -> Void
    {
        launcher.run(command, in: node, timeout: timeout, splitsOutput: splitsOutput, done: done).cancel
    }

    func runSealed(
        _ command: [String],
        timeout: Duration,
        done: @escaping (NodeCommand.Result, RefusedAttempt?) -> Void
    ) -> () -> Void {
        launcher.runSealed(command, in: node, timeout: timeout, done: done).cancel
    }

    func setUp(_ command: [String], timeout: Duration, done: @escaping (NodeCommand.Result) -> Void) -> () -> Void {
        launcher.setUp(command, beside: node, timeout: timeout, done: done).cancel
    }

    func surroundings() throws(APIError) -> NodeSurroundings { try launcher.surroundings(of: node) }

    // MARK: Adoption

    func adopt(_ recorded: NodeRecord, in record: ClusterRecord) throws(SystemCallError) -> Survivor? {
        if let process = recorded.process, let identity = record.identity(of: recorded, in: layout),
            try adopt(identity, as: recorded.lastSpawn, startedAt: process.startedAt, recorded)
        {
            return Survivor(kind: .recorded, spawn: recorded.lastSpawn, startedAt: process.startedAt)
        }
        let marked = try census.survivors(marked: layout.marker(of: node.name))
        let leaders = ProcessMarker.leaders(among: marked)
        for older in leaders.dropFirst() where !recorded.isStopping { try older.killGroup() }
        let next = Survivor(
            kind: .unrecorded,
            spawn: SpawnID(recorded.lastSpawn.rawValue &+ 1),
            startedAt: Timestamp.now()
        )
        if let leader = leaders.first, try adopt(leader.identity(), as: next.spawn, startedAt: next.startedAt, recorded)
        {
            return next
        }
        // A process from an earlier boot or another directory has left nothing here, and starting the node again is not
        // a restart.
        guard let process = recorded.process, try record.bootID == ProcessIdentity.currentBootID(),
            record.isFrom(layout)
        else {
            return nil
        }
        lost = process
        let hasLeftOthers = try !(marked + remainingMembers(ofGroup: process.pid)).isEmpty
        guard recorded.isMeantToRun || recorded.isStopping && hasLeftOthers else {
            lost = nil
            return nil
        }
        return Survivor(
            kind: .lost(hasLeftOthers: hasLeftOthers),
            spawn: recorded.lastSpawn,
            startedAt: process.startedAt
        )
    }

    /// Returns false if the process has exited.
    private func adopt(_ identity: ProcessIdentity, as id: SpawnID, startedAt: Timestamp, _ recorded: NodeRecord)
        throws(SystemCallError) -> Bool
    {
        guard let handle = try ProcessHandle.adopt(identity) else { return false }
        // SIGCONT makes a built-in worker reconnect at once. Other programs ignore it.
        if recorded.intent != .paused { try handle.send(.resume) }
        try watch(handle, id, startedAt: startedAt, identity: identity)
        if !node.settings.traits.keepsOwnLog { log.output.adopt(from: identity.pid) }
        log.watch()
        return true
    }

    // MARK: Status

    func describe(in status: inout NodeStatus) {
        if launcher.copy?.root.isForRun == true { useActualAddresses(in: &status) }
        if let disk = launcher.network.disk(of: node.name) {
            status.faults.diskDelaySeconds = disk.delay.seconds
            status.faults.isDiskFailing = disk.isFailing
        }
        guard status.pid != nil else { return }
        status.cpuSeconds = census.processorTime(of: node)?.seconds
        status.memoryBytes = census.memoryBytes(of: node)
    }

    /// Replaces host and ports by those that a client dials whose calls are not intercepted.
    private func useActualAddresses(in status: inout NodeStatus) {
        let settings = node.settings
        func actual(_ port: Int) -> Int { node.addresses(of: port).first?.port.map(Int.init) ?? port }
        // Some clients try only one address of `localhost`, and a program may listen only on the other.
        let candidates = node.addresses(of: settings.port)
        let served = candidates.first { (try? TCPSocket.inode(serving: $0, .tcp)) != nil }
        status.host = (served ?? candidates.first)?.host ?? status.host
        status.port = actual(settings.port)
        status.ports = status.ports.mapValues(actual)
        if settings.isPublic, status.port != settings.port {
            status.address = "\(settings.usesWebSocket ? "ws" : "http")://\(status.host):\(status.port)"
        }
    }
}
