import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import EventLoop
import Posix
import Supervision
import Transport

@testable import Daemon
@testable import Planning

/// One daemon's view of a ``SimulatedMachine``.
final class SimulatedPlatform: Platform {
    private let machine: SimulatedMachine

    init(_ machine: SimulatedMachine) {
        self.machine = machine
    }

    func makeSpawner(for node: Node) -> any Spawner { SimulatedSpawner(node, machine) }
    func makeDriver(for node: Node) -> any NodeDriver { SimulatedDriver(node, machine) }

    func close(after nodes: [Node]) {
        machine.require(!machine.groups.keys.contains(where: machine.runs), "the daemon exits before its nodes")
        machine.require(machine.hook == nil, "the daemon exits before its hook")
    }

    func inputs(of node: NodeSettings, environment: [String: String]) -> ProgramInputs {
        var inputs = ProgramInputs()
        inputs.all[.file("program")] = .init(state: .content(Fingerprint(text: "\(machine.versions.program)")))
        return inputs
    }

    // The simulation has no logs, ports or strays.
    let isRotatingLogs = false
    func release(_ node: Node) {}
    func forget(_ node: Node) {}
    func forgetLog(of node: Node) {}
    func check(_ needs: MachineNeeds, in configuration: LoadedConfiguration, isInUse: Bool) {}
    func observeFiles(of nodes: [Node]) {}
    func follow(_ plan: ClusterPlan) {}
    func check(_ program: NodeProgram, in node: NodeSettings) {}
    func killRemains(of record: ClusterRecord, withoutFolder: [NodeName]) {}
    func killStrays() -> Bool { true }
    func stopWatchingLogs(areToBeDeleted: Bool) {}
    func notice(_ event: NetworkEvent) {}
    func accept(link connection: Connection, from pid: Int32) {}
    func findDetachedProcesses() {}
    func measureMemory(of nodes: [Node]) {}
    func describe(in status: inout ClusterStatus) {}
}

final class SimulatedSpawner: Spawner {
    unowned let node: Node
    let hangInspector: (any SilenceInspector)? = nil
    private let machine: SimulatedMachine
    private var group: SimulatedMachine.Group?
    /// Whether the first process had exited before this daemon came.
    private var isLost = false
    private var hasReportedExit = false

    init(_ node: Node, _ machine: SimulatedMachine) {
        self.node = node
        self.machine = machine
    }

    var process: LatestProcess? {
        isLost ? nil : group.map { LatestProcess(spawn: $0.spawn, pid: $0.pid, isReaped: $0.status != nil) }
    }

    var record: NodeRecord.Process? {
        group.map { NodeRecord.Process(pid: $0.pid, startTicks: 0, startedAt: Timestamp(milliseconds: 0)) }
    }

    func spawn(_ id: SpawnID) throws(SpawnFailure) {
        if machine.refusesSpawns { throw .transient("fork: Resource temporarily unavailable") }
        let needsHook = node.settings.hooks.commands[.adding] != nil && machine.isFounded
        let mayStart = !needsHook || machine.folders[node.name].map { $0.isAnnounced || $0.hasRun } == true
        // The first nodes of a role run its hook `ready` in place of `adding`.
        let isFirst = node.settings.hooks.commands[.readyOfRole] != nil
        machine.require(
            mayStart || isFirst || node.membership == .member,
            "\(node.name) starts before the hook `adding`"
        )
        watch(machine.spawn(node.settings, id), isLost: false)
    }

    private func watch(_ group: SimulatedMachine.Group, isLost: Bool) {
        (self.group, self.isLost, hasReportedExit) = (group, isLost, false)
        group.spawner = self
    }

    func adopt(_ recorded: NodeRecord, in record: ClusterRecord) -> Survivor? {
        guard let found = machine.groups[node.name] else { return nil }
        let isRecorded = recorded.process?.pid == found.pid
        // A process does not know its spawn id, so one that was not recorded gets the next.
        if !isRecorded { (found.spawn, found.isGuessed) = (SpawnID(recorded.lastSpawn.rawValue + 1), true) }
        if found.status == nil {
            if recorded.intent != .paused { found.signals.append(.resume) }
            watch(found, isLost: false)
            return Survivor(kind: isRecorded ? .recorded : .unrecorded, spawn: found.spawn, startedAt: .now())
        }
        guard found.hasChildren || isRecorded && recorded.isMeantToRun else { return nil }
        watch(found, isLost: true)
        return Survivor(kind: .lost(hasLeftOthers: found.hasChildren), spawn: found.spawn, startedAt: .now())
    }

    /// Tells the node what has happened to its processes.
    func groupChanged() {
        guard let group, let status = group.status else { return }
        if !hasReportedExit {
            mainProcessExited(group.spawn, isLost ? .unknown : status)
        } else if group.isEmpty {
            node.checkRemainingProcesses(of: group.spawn)
        }
    }

    func mainProcessExited(_ id: SpawnID, _ status: ExitStatus) {
        guard let group else { return }
        // After the stop signal, the children have as much time as the first process.
        if group.hasChildren, group.wasAskedToStop, !group.signals.contains(.kill) { return }
        hasReportedExit = true
        node.mainProcessExited(id, status)
    }

    func send(_ signal: Signal, to id: SpawnID) {
        guard let group, group.spawn == id else { return }
        let expected = [group.settings.lifecycle.stop.signal, .kill, .pause, .resume]
        machine.require(
            expected.contains(signal) || group.isGuessed || machine.appliedSignals.contains(signal),
            "\(node.name) gets \(signal), which it was not started for"
        )
        group.signals.append(signal)
    }

    func signalMainProcess(_ signal: Signal) { group?.signals.append(signal) }
    func holdUntilSignalled() -> Bool { false }

    func releaseIfAllExited() -> Bool {
        if group?.isEmpty == false { return false }
        group = nil
        return true
    }

    func run(_ command: [String], timeout: Duration, splitsOutput: Bool, done: @escaping (NodeCommand.Result) -> Void)
        -> () -> Void
    {
        let name = command[0]
        machine.require(machine.hook == nil, "the hook `\(name)` runs beside another one")
        machine.require(!machine.isGoingDown, "the hook `\(name)` starts while the cluster goes down")
        machine.require(machine.folders[node.name] != nil, "the hook `\(name)` runs without a folder")
        if name == "adding" {
            let isAnnounced = machine.folders[node.name]?.isAnnounced == true
            machine.require(!isAnnounced, "the hook `adding` runs again for \(node.name)")
        }
        machine.hook = SimulatedMachine.Hook(name: name, node: node.name, done: done)
        return { [machine] in machine.hook = nil }
    }

    func runSealed(
        _ command: [String],
        timeout: Duration,
        done: @escaping (NodeCommand.Result, RefusedAttempt?) -> Void
    ) -> () -> Void {
        run(command, timeout: timeout, splitsOutput: false) { done($0, nil) }
    }

    func setUp(_ command: [String], timeout: Duration, done: @escaping (NodeCommand.Result) -> Void) -> () -> Void {
        machine.require(machine.stateFile?.isSetUp != true, "the hook `setup` runs again")
        return run(command, timeout: timeout, splitsOutput: false, done: done)
    }

    func becameReady() {}
    func cameToRest() {}
    func closeOutput(by deadline: Instant) {}
    func surroundings() throws(APIError) -> NodeSurroundings { throw APIError(.unavailable, "not simulated") }
    func describe(in status: inout NodeStatus) {}
}

/// The driver of a program that may dial only once, and is healthy as long as it runs.
final class SimulatedDriver: NodeDriver {
    private unowned let node: Node
    private let machine: SimulatedMachine

    init(_ node: Node, _ machine: SimulatedMachine) {
        self.node = node
        self.machine = machine
    }

    let startCondition: StartCondition? = .knownPeer
    let environment = NodeEnvironment.Additions()
    let usesTerminal = false
    let complaint: String? = nil
    let isHealthChecked = false
    let intake = Intake.never

    func attach(to process: LatestProcess) { machine.groups[node.name]?.isListening = false }
    func willSpawn(_ request: inout SpawnRequest) {}
    func hung(_ reason: KillReason) {}
    func exited(_ status: ExitStatus) {}
    func describe(in status: inout NodeStatus) {}
    func sync(request: Int) {}
    func hasSynced(_ request: Int) -> Bool { true }
    func submit(_ submission: Submission, answer: @escaping Answer) {}
}
