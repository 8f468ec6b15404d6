import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import NodeDisk
import Planning
import Posix
import Supervision
import Transport

// This folder runs nodes on Linux.
//
//     LinuxPlatform  holds what the nodes share, and gives each a LinuxSpawner and a driver
//     Launcher       spawns programs and hooks, with their NodeEnvironment
//     LinuxSpawner   watches and signals one node's processes: a MainProcess, and the Orphans that an OrphanSearch
//                    finds
//     ProcessCensus  finds processes by their markers, and adds up their memory
//     HangInspector  examines a program that is silent

package final class LinuxPlatform: Platform {
    package let drivers: Drivers
    package let logRotator: LogRotator
    let launcher: Launcher
    private let census: ProcessCensus
    private let strays: Orphans
    private let layout: Layout
    private let applied: AppliedConfiguration
    /// Nil in a temporary copy, whose files nobody edits.
    private let scan: ProgramScan?

    /// - Parameter program: the path of this executable.
    package init(_ parts: SharedParts, _ templates: Templates, _ transport: Transport, program: String)
        throws(SystemCallError)
    {
        layout = parts.layout
        applied = parts.applied
        scan = parts.copy == nil ? ProgramScan(layout, templates, parts.loop) : nil
        launcher = Launcher(parts, templates)
        census = ProcessCensus(layout, parts.nodes)
        drivers = try Drivers(parts, transport)
        logRotator = try LogRotator(
            parts.plan.logs,
            program: program,
            daemonLog: layout.daemonLogPath,
            loop: parts.loop
        )
        let changed = { [waiters = parts.waiters] in waiters.hasChanged = true }
        logRotator.rotationsEnded = changed
        strays = Orphans(
            loop: parts.loop,
            find: { [layout] () throws(SystemCallError) in try ProcessMarker.strays(of: layout) },
            emptied: changed
        )
    }

    package func makeSpawner(for node: Node) -> any Spawner {
        LinuxSpawner(node, launcher, census, ProgramLog(node, logRotator))
    }
    package func makeDriver(for node: Node) -> any NodeDriver { drivers.make(for: node) }

    package func release(_ node: Node) {
        launcher.network.pageCache?.forget(node.name)
        node.spawner.closeOutput(by: MonotonicClock.now() + NodeOutput.exitTimeout)
        logRotator.forget(node.logPath, isToBeDeleted: !node.keepsFolder)
    }

    package func forget(_ node: Node) { drivers.forget(node.name) }

    package func forgetLog(of node: Node) { logRotator.forget(node.logPath, isToBeDeleted: true) }

    package func check(_ needs: MachineNeeds, in configuration: LoadedConfiguration, isInUse: Bool) throws(APIError) {
        try Preflight(plan: configuration.plan, layout: layout, loopback: launcher.network.book.loopback)
            .check(needs, launcher.templates, environment: configuration.environment, isInUse: isInUse)
        let network = launcher.network
        guard configuration.plan.publishesPorts, network.opensPublishedPorts else { return }
        try network.requireForPublishing()
        try PortCheck(layout: layout, vacated: needs.vacated).checkPublished(
            of: needs.all,
            besides: network.publisher
        )
    }

    package func check(_ program: NodeProgram, in node: NodeSettings) throws(APIError) {
        var sample = node
        sample.program = program
        let filled = try withAPIError(.configuration, Sentence(program.key)) { try sample.filled(among: [sample]) }
        try WorkerProgram.require([filled], in: launcher.templates, environment: applied.current.environment)
    }

    package func inputs(of node: NodeSettings, environment: [String: String]) -> ProgramInputs {
        scan?.inputs(of: node, environment: environment) ?? ProgramInputs()
    }

    package func observeFiles(of nodes: [Node]) {
        for node in nodes where !node.settings.traits.comesWithSupervisor {
            guard let scan, let start = node.knownStart?.time else { continue }
            let pids = node.lifecycle.process == nil ? [] : census.processes(of: node)
            var mapped = node.ledger.mapped
            scan.observe(&mapped, of: node.settings, pids: pids, since: start)
            node.recordMappedFiles(mapped)
        }
    }

    package func follow(_ plan: ClusterPlan) { logRotator.policy = plan.logs }

    package func killRemains(of record: ClusterRecord, withoutFolder: [NodeName]) throws(SystemCallError) {
        for name in withoutFolder {
            for leader in ProcessMarker.leaders(among: try census.survivors(marked: layout.marker(of: name))) {
                try leader.killGroup()
            }
        }
        // This daemon runs the hooks and readiness checks again.
        for node in record.nodes where !applied.current.plan.commands.isEmpty {
            for process in try census.survivors(marked: layout.commandMarker(of: node.name)) { try process.send(.kill) }
        }
    }

    package func killStrays() -> Bool { strays.isEmpty() }
    package func stopWatchingLogs(areToBeDeleted: Bool) { logRotator.forgetAll(areToBeDeleted: areToBeDeleted) }
    package var isRotatingLogs: Bool { logRotator.isFinishing }

    package func close(after nodes: [Node]) {
        let deadline = MonotonicClock.now() + NodeOutput.exitTimeout
        for node in nodes { node.spawner.closeOutput(by: deadline) }
        if let copy = launcher.copy { DaemonLog.noting(copy.removeSharedMemory) }
    }

    package func notice(_ event: NetworkEvent) { drivers.notice(event) }
    package func accept(link connection: Connection, from pid: Int32) { drivers.accept(link: connection, from: pid) }
    package func describe(in status: inout ClusterStatus) { drivers.describe(in: &status) }
    package func findDetachedProcesses() { DaemonLog.noting(census.update) }
    package func measureMemory(of nodes: [Node]) { census.measureMemory(of: nodes) }
}
