import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import Time

/// Where the daemon learns which nodes are linked. Each cluster has one source for all its links, because two would
/// contradict each other while links come and go.
enum LinkSource {
    /// The built-in workers report their peers.
    case workers
    /// The connections that are intercepted, for clusters in which a node runs another program; see ``Wiring``.
    case wire
    /// The kernel's table of connections, where they cannot be intercepted; see ``ForeignMesh``.
    case kernel
}

/// The nodes of the cluster and the state of their mesh.
final class Cluster {
    let layout: Layout
    let setup: ClusterSetup
    let loop: EventLoop
    let folders: NodeFolders
    let events: EventLog
    let logKeeper: LogKeeper
    let startedAt: Instant
    var formation: ClusterFormation
    /// The faults that the user has set between nodes.
    var faults = Faults()
    /// The address of the page, for the next daemon.
    var page: PageRecord?
    /// How many expected links the faults cut; nil if it has to be counted again.
    var linksCut: Int?
    /// The names of the nodes by name and address; nil if they have to be found again.
    var nodeNames: [String: String]?
    /// The ``reportRate`` that the workers know.
    var toldReportRate: Int?
    /// The number of the latest sync request.
    var lastSync = 0
    var random = SystemRandomNumberGenerator()
    /// The template as it was when nodes were last restarted.
    var latestTemplate: TemplateFolder?
    /// Set while the cluster is going down; no node is started then.
    var ending: Ending?
    /// Whether this daemon has started or adopted a node.
    var hasRunNodes = false
    /// The nodes that ``FrugalStop`` has stopped before this daemon took over the cluster.
    var stoppedBefore: [String] = []
    private(set) var nodes: [Node] = []
    private var waiters: [Waiter] = []
    private var progress: MeshProgress?
    private var hasChanged = false
    private(set) lazy var messages = makeMessageLog()
    private(set) lazy var foreignMesh = ForeignMesh(self)
    private(set) lazy var wiring = Wiring(self)
    /// Nil if every node runs the built-in worker, which reports its pool.
    let programPools: ProgramPools?
    private(set) lazy var startGate = StartGate(self)
    private(set) lazy var hooks = Hooks(self)
    private(set) lazy var folderWatch = FolderWatch(self)
    private lazy var shape = MeshShape(self)
    let folderSync: FolderSync
    let terminalLog: TerminalLog
    private(set) lazy var keeper = StateKeeper(
        layout,
        loop: loop,
        record: { [unowned self] in record },
        report: { [unowned self] in warn($0) }
    )
    let bootID: String
    private let environment: NodeEnvironment

    init(_ layout: Layout, _ setup: ClusterSetup, loop: EventLoop) throws(SystemCallError) {
        self.layout = layout
        self.setup = setup
        self.loop = loop
        let mesh = setup.plan.mesh
        let isSparse = setup.plan.runsOwnPrograms && mesh.links == .connected
        formation = ClusterFormation(isPartial: mesh.topology == .partial || isSparse)
        folders = NodeFolders(layout: layout)
        events = EventLog(layout.eventsPath)
        let program = try CurrentProcess.executablePath()
        folderSync = FolderSync(program: program, daemonLog: layout.daemonLogPath, loop: loop)
        terminalLog = TerminalLog(program: program, loop: loop)
        logKeeper = try LogKeeper(
            setup.plan.logs,
            program: program,
            daemonLog: layout.daemonLogPath,
            loop: loop
        )
        startedAt = loop.now
        bootID = try ProcessIdentity.currentBootID()
        programPools = setup.plan.runsOwnPrograms ? try ProgramPools(loop: loop) : nil
        environment = NodeEnvironment(
            inherited: CurrentProcess.environment(),
            plan: setup.plan,
            socketPath: SocketPlace(layout).controlPath(from: "../.supervisor") ?? layout.socketPath
        )
        logKeeper.rotationsEnded = { [unowned self] in meshChanged() }
    }

    var linkSource: LinkSource {
        setup.plan.runsOwnPrograms ? wiring.isActive ? .wire : .kernel : .workers
    }

    /// Returns the node with this name or number.
    func node(_ name: String) -> Node? {
        guard let number = NodeName.number(in: name) else { return nil }
        return nodes.first { $0.number == number }
    }

    /// Inserts a node, ordered by number.
    func insert(_ node: Node) {
        let place = nodes.firstIndex { $0.number > node.number } ?? nodes.endIndex
        nodes.insert(node, at: place)
        nodeNames = nil
        let settings = node.settings
        let reach: NodeReach = !settings.isPublic ? .dialsOnly : settings.usesWebSocket ? .webSocket : .http
        formation.nodeAdded(node.name, reach: reach, isNative: !setup.plan.runsOwnPrograms)
    }

    func forget(_ node: Node) {
        nodes.removeAll { $0 === node }
        nodeNames = nil
        linksCut = nil
        formation.nodeRemoved(node.name)
        forgetFaults(of: node.name)
        stateChanged()
    }

    // MARK: Changes

    /// Updates the mesh after a possible change of a node's state.
    func changed(_ node: Node) {
        linksCut = nil
        let ready = formation.readyCount
        formation.readinessChanged(node.name, isReady: node.lifecycle.state == .ready)
        switch linkSource {
        case .workers: break
        case .wire: wiring.changed(node)
        case .kernel: if ready != formation.readyCount { foreignMesh.changed() }
        }
        startGate.look()
        stateChanged()
    }

    func stateChanged() {
        hasChanged = true
        keeper.changed()
    }

    /// Links or pools have changed, which the state file does not record.
    func meshChanged() {
        hasChanged = true
    }

    /// Applies a built-in worker's report of its links. If links are not learned from workers, the report only says
    /// when to look.
    func linksReported(_ apply: (inout ClusterFormation) -> Void) {
        switch linkSource {
        case .workers:
            apply(&formation)
            meshChanged()
        case .wire: break
        case .kernel: foreignMesh.changed()
        }
    }

    /// The daemon has started.
    func began() {
        events.record(.supervisor, message: "the supervisor is running")
        logKeeper.keep(layout.daemonLogPath)
        if setup.canStart { DaemonLog.noting(folderWatch.begin) }
    }

    /// Reports a problem of the whole cluster, as an event and in the daemon's log.
    private func warn(_ message: String) {
        DaemonLog.write(message)
        events.record(.warning, message: message)
    }

    /// Records an event about a node.
    func report(_ report: LifecycleReport, of node: Node) {
        var message = report.message(about: node.name, at: loop.now, after: node.missedDeadline)
        if case .killing = report, let hung = node.hung { message += "; \(hung)" }
        events.record(.nodeState, node: node.name, message: message, state: node.lifecycle.state)
    }

    /// Answers a request once its condition holds, checked at the end of each turn with changes.
    func wait(_ waiter: Waiter) {
        waiters.append(waiter)
        hasChanged = true
    }

    /// Called at the end of each turn of the loop.
    ///
    /// - Returns: whether anything had changed.
    func turnEnded() -> Bool {
        guard hasChanged else { return false }
        hasChanged = false
        hooks.runDue()
        shape.linksChanged()
        // Answering a request can lead to another one that waits.
        let waiting = waiters
        waiters = []
        waiters = waiting.filter { !$0.isDone() } + waiters
        recordProgress()
        tellReporters()
        return true
    }

    /// Records an event if the progress of the mesh has changed.
    func recordProgress() {
        let now = meshProgress
        if now == progress { return }
        progress = now
        events.record(.mesh, message: now.sentence, mesh: now)
    }

    // MARK: What there is

    /// The progress of the mesh. No links are expected of programs that have made none so far.
    var meshProgress: MeshProgress {
        let makesNone = setup.plan.mesh.links == .none
        let isLinkless =
            switch linkSource {
            case .workers: false
            case .wire: makesNone || wiring.isLinkless
            case .kernel: makesNone || foreignMesh.isLinkless
            }
        // Programs without links have nothing left to wait for, unless their pools are known to differ.
        let isAtRest = formation.readyCount == 1 || isLinkless && formation.readyCount > 0
        let mesh = MeshStatus(
            isFormed: isAtRest || formation.isFormed,
            isConverged: isAtRest ? !formation.hasDifferentPools : formation.isConverged,
            links: isLinkless ? 0 : formation.links,
            linksExpected: isLinkless ? 0 : formation.linksExpected,
            degree: setup.plan.mesh.topology == .partial ? setup.plan.mesh.degree : nil,
            linksCut: isLinkless ? 0 : countLinksCut(),
            faults: faults,
            isSparse: formation.isPartial && setup.plan.mesh.topology == .full,
            hook: hooks.running
        )
        return MeshProgress(ready: formation.readyCount, nodes: nodes.count(where: \.isMeantToRun), mesh: mesh)
    }

    /// Returns a node's peers; nil while they are unknown, or if no node of the cluster has made a link.
    func peers(of node: Node) -> [String]? {
        switch linkSource {
        case .workers: node.link?.peers
        case .wire: wiring.isMesh && node.process != nil ? formation.peers(of: node.name) : nil
        case .kernel: foreignMesh.isMesh && node.process != nil ? formation.peers(of: node.name) : nil
        }
    }

    var record: ClusterRecord {
        ClusterRecord(
            directory: layout.directory,
            bootID: bootID,
            name: setup.plan.name,
            nodes: nodes.map(\.record),
            faults: faults,
            page: page
        )
    }

    /// Returns the nodes that the texts of a node may name. Nodes that wait for their hook `adding` are not in the cluster yet.
    private func nodes(visibleTo node: Node) -> [NodeSettings] {
        nodes.filter { $0 === node || !hooks.holdsBack($0) }.map(\.settings)
    }

    /// Returns a node's settings with their placeholders replaced.
    func settings(of node: Node) throws(TemplateError) -> NodeSettings {
        try setup.plan.filled(node.settings, among: nodes(visibleTo: node))
    }

    /// Runs a hook or a readiness check. The command gets the working directory and the environment of the node's program.
    func run(
        _ command: [String],
        in node: Node,
        timeout: Duration,
        done: @escaping (NodeCommand.Result) -> Void
    ) -> NodeCommand {
        do {
            let filled = try setup.plan.values(of: node.settings, among: nodes(visibleTo: node)).fill(command)
            var request = try spawnRequest(for: node)
            request.environment[ProcessMarker.variable] = layout.commandMarker(of: node.name)
            request.takesInput = false
            return NodeCommand(filled, like: request, timeout: timeout, loop: loop, done: done)
        } catch {
            return NodeCommand(problem: error.message, loop: loop, done: done)
        }
    }

    /// Returns how to start the node's next process.
    ///
    /// - Throws: if a placeholder cannot be replaced.
    func spawnRequest(for node: Node) throws(TemplateError) -> SpawnRequest {
        let settings = try settings(of: node)
        return SpawnRequest(
            command: node.program.command,
            arguments: node.program.arguments + settings.program.command.dropFirst(),
            environment: environment.variables(
                of: settings,
                dotEnv: node.isBuiltIn ? [:] : dotEnv(of: node),
                marker: layout.marker(of: node.name),
                awaitsWelcome: messages.isWatched || !faults(of: node).peers.isEmpty
            ),
            workingDirectory: layout.nodePath(node.name),
            takesInput: setup.plan.worker.takesInput,
            output: .append(toFile: layout.logPath(of: node.name)),
            // A paused node has to survive the daemon: when the last process of a session that looks after a stopped
            // group ends, the kernel sends that group SIGHUP (POSIX.1-2017, _Exit).
            standing: .sessionLeader
        )
    }

    /// Read before each start, because users edit it.
    private func dotEnv(of node: Node) -> [String: String] {
        do {
            return try DotEnv.load(from: layout.nodePath(node.name)).environment
        } catch {
            DaemonLog.write("\(node.name) gets no variables from its .env: \(error)")
            return [:]
        }
    }
}
