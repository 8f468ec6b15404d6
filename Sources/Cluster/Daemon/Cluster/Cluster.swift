import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import EventLoop
import Posix
import Supervision
import Transport
import WebSocket
import WireCalls

/// The nodes of the cluster and the state of their mesh.
final class Cluster {
    /// How long a client that wants to read messages waits for nodes that do not answer.
    private static let reporterTimeout: Duration = .seconds(1)

    let layout: Layout
    let setup: ClusterSetup
    var configurationCheck: ConfigurationCheck
    let loop: EventLoop
    let transport: Transport
    let folders: NodeFolders
    let events: EventLog
    let logRotator: LogRotator
    let startedAt: Instant
    var formation: ClusterFormation
    /// The faults that the user has set between nodes.
    var faults = Faults()
    /// The address of the page, for the next daemon.
    var page: PageRecord?
    /// How many expected links the faults cut; nil if it has to be counted again.
    var linksCut: Int?
    /// The names of the nodes, by name and by address.
    private(set) var names: [String: String] = [:]
    /// How many messages a second each node may report one by one; nil while nobody watches.
    private(set) var reportRate: Int?
    /// The number of the latest sync request.
    var lastSync = 0
    /// The template as it was when nodes were last restarted.
    var latestTemplate: TemplateFolder?
    /// Set while the cluster is going down; no node is started then.
    var shutdown: Shutdown?
    /// Nil unless the cluster ends with the command that made it. Then nothing has to survive a power cut.
    let copy: TemporaryCopy?
    /// How the nodes see the loopback.
    let loopback: Loopback
    var isResetting = false
    var options = SupervisionOptions.standard
    /// Nil unless power cuts are allowed.
    private(set) var pageCache: PageCache?
    /// Whether this daemon has started or adopted a node.
    var hasRunNodes = false
    /// The nodes that ``LowDescriptorStop`` has stopped before this daemon took over the cluster.
    var stoppedBefore: [String] = []
    private(set) var nodes: [Node] = []
    let waiters: Waiters
    private var progress: MeshProgress?
    let messages: MessageLog
    private(set) lazy var wire = WireSupervisor(self)
    private(set) lazy var interception = Interception(self)
    /// Nil if every node reports itself.
    private(set) var observer: MeshObserver?
    private(set) lazy var startGate = StartGate(self)
    private(set) lazy var hooks = Hooks(self)
    private(set) lazy var folderWatch = FolderWatch(self)
    let census: ProcessCensus
    private lazy var shape = MeshShape(self)
    let folderSync: FolderSync
    private(set) lazy var stateSaver = StateSaver(
        layout,
        loop: loop,
        record: { [unowned self] in record },
        report: { [unowned self] in warn($0) }
    )
    let bootID: String
    let environment: NodeEnvironment
    /// The control socket, as seen from the folder of a node.
    var socketPathInNodes: String

    init(_ layout: Layout, _ setup: ClusterSetup, _ transport: Transport, gateways: HostBlock?) throws(SystemCallError)
    {
        self.layout = layout
        self.setup = setup
        configurationCheck = ConfigurationCheck(layout, setup.plan)
        self.transport = transport
        loop = transport.loop
        copy = try TemporaryCopy(of: layout)
        let plan = setup.plan
        let ownLoopback = copy.flatMap { Loopback.Copy(in: $0.enclosure, directory: layout.directory) }
        loopback = Loopback(hosts: plan.separateHosts, copy: ownLoopback, gateways: gateways)
        formation = ClusterFormation(isPartial: plan.mesh.topology == .partial || plan.expectedLinks == .connected)
        waiters = Waiters(loop)
        census = ProcessCensus(layout, runsOwnPrograms: plan.runsOwnPrograms)
        let cursors = LastCursors(in: layout)
        messages = MessageLog(loop, after: cursors.message)
        folders = NodeFolders(layout: layout)
        events = EventLog(layout.eventsPath, after: cursors.event)
        let program = try CurrentProcess.executablePath()
        folderSync = FolderSync(program: program, daemonLog: layout.daemonLogPath, loop: loop)
        logRotator = try LogRotator(
            setup.plan.logs,
            program: program,
            daemonLog: layout.daemonLogPath,
            loop: loop
        )
        startedAt = loop.now
        bootID = try ProcessIdentity.currentBootID()
        environment = NodeEnvironment(inherited: CurrentProcess.environment(), plan: plan)
        socketPathInNodes = SocketPlace(layout).pathInNodes
        observer = try MeshObserver(self)
        logRotator.rotationsEnded = { [unowned self] in meshChanged() }
        messages.watchChanged = { [unowned self] in updateReportRate() }
        messages.catchUp = { [unowned self] start in whenSynced(within: Self.reporterTimeout) { _ in start() } }
        followFiles(plan.allowsPowerCuts)
    }

    /// Forgets what the nodes have not synchronised, and decides whether to follow the files of new processes.
    func followFiles(_ follows: Bool) {
        pageCache = follows ? PageCache(layout, within: copy?.root.path ?? layout.directory, loop) : nil
    }

    /// Whether this is a copy that a hunt or a check drives, and not the user's own command.
    var hasLives: Bool { copy?.root.isForRun == false }

    /// Returns the node with this name or number.
    func node(_ name: String) -> Node? {
        guard let number = NodeName.number(in: name) else { return nil }
        return nodes.first { $0.number == number }
    }

    /// Inserts a node, ordered by number.
    func insert(_ node: Node) {
        let place = nodes.firstIndex { $0.number > node.number } ?? nodes.endIndex
        nodes.insert(node, at: place)
        hooks.initHook.loadID(of: node)
        let settings = node.settings
        names[node.name] = node.name
        if settings.isPublic, let address = try? WebSocketURL(settings.address) { names[address.place] = node.name }
        let reach: NodeReach = !settings.place.canBeDialled ? .dialsOnly : settings.usesWebSocket ? .webSocket : .http
        formation.nodeAdded(node.name, reach: reach, isNative: observer == nil)
        interception.added(node)
    }

    func forget(_ node: Node) {
        nodes.removeAll { $0 === node }
        names = names.filter { $0.value != node.name }
        linksCut = nil
        formation.nodeRemoved(node.name)
        interception.removed(node)
        forgetFaults(of: node.name)
        wire.forgetTraffic(of: node.name)
        stateChanged()
    }

    // MARK: Changes

    /// Updates the mesh after a possible change of a node's state.
    func changed(_ node: Node) {
        linksCut = nil
        formation.readinessChanged(node.name, isReady: node.lifecycle.state == .ready)
        interception.stateChanged(of: node)
        observer?.nodesChanged()
        startGate.releaseWaiting()
        stateChanged()
    }

    func stateChanged() {
        waiters.hasChanged = true
        if options.savesEachChange { stateSaver.scheduleSave() }
    }

    /// Links or pools have changed, which the state file does not record.
    func meshChanged() {
        waiters.hasChanged = true
    }

    private func updateReportRate() {
        let rate = messages.isWatched ? max(1, messages.perSecond / max(1, nodes.count)) : nil
        guard rate != reportRate else { return }
        reportRate = rate
        wire.shareWatch()
        for node in nodes { node.driver.reportRateChanged() }
    }

    /// Records the start of the daemon, and begins to watch its log and its folders.
    func began() {
        events.record(.supervisor, message: "the supervisor is running")
        logRotator.startWatching(layout.daemonLogPath)
        if setup.canStart { DaemonLog.noting(folderWatch.begin) }
        // Subscribes to messages for the page of a failed `run`. Built-in nodes report them only to subscribers.
        if copy?.root.isForRun == true { messages.readerJoined(rate: .max) {} }
    }

    /// Reports a problem of the whole cluster, as an event and in the daemon's log.
    func warn(_ message: String) {
        DaemonLog.write(message)
        events.record(.warning, message: message)
    }

    /// Records an event about a node.
    func report(_ report: LifecycleReport, of node: Node) {
        var message = report.message(about: node.name, at: loop.now, after: node.missedDeadline)
        if case .killing = report, let hung = node.hung { message += "; \(hung)" }
        let crash = node.crash(in: report)
        events.record(.nodeState, node: node.name, message: message, state: node.lifecycle.state, crash: crash)
    }

    /// Called at the end of each turn of the loop.
    ///
    /// - Returns: whether anything had changed.
    func turnEnded() -> Bool {
        guard waiters.hasChanged else { return false }
        waiters.hasChanged = false
        hooks.runDue()
        shape.linksChanged()
        waiters.runDue()
        recordProgress()
        updateReportRate()
        return true
    }

    /// Records an event if the progress of the mesh has changed.
    func recordProgress() {
        let now = meshProgress
        if now == progress { return }
        progress = now
        events.record(.mesh, message: now.sentence, mesh: now)
    }

    // MARK: Queries

    /// The progress of the mesh. No links are expected of programs that have made none so far.
    var meshProgress: MeshProgress {
        let isLinkless = setup.plan.expectedLinks == .none || observer?.isLinkless == true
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
        var progress = MeshProgress(ready: formation.readyCount, nodes: nodes.count(where: \.isMeantToRun), mesh: mesh)
        if mesh.isSparse { progress.linksPossible = formation.pairsExpected }
        return progress
    }

    var record: ClusterRecord {
        ClusterRecord(
            directory: layout.directory,
            bootID: bootID,
            name: setup.plan.name,
            nodes: nodes.map(\.record),
            faults: faults,
            page: page,
            hosts: setup.plan.separateHosts
        )
    }

    /// Returns the nodes that the texts of a node may name. Nodes that wait for their hook `adding` are not in the cluster yet.
    func nodes(visibleTo node: Node) -> [NodeSettings] {
        nodes.filter { $0 === node || !hooks.holdsBack($0) }.map(\.settings)
    }

    /// Returns a node's settings with their placeholders replaced.
    func settings(of node: Node) throws(TemplateError) -> NodeSettings {
        var settings = node.settings
        if let other = copy?.otherCommand, other.nodes.contains(node.name) { settings.program = other.program }
        return try setup.plan.filled(settings, among: nodes(visibleTo: node))
    }
}
