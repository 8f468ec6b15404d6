import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import NodeDisk
import Planning
import Posix

// The daemon is one thread with one event loop. A part gets values and the few services that it uses, and reports events.
// Each folder uses only those below it.
//
//     Operations   one type for each kind of request; ChangeExecutor carries out all that start nodes
//     Changes      gathers the facts for a plan, and copies the template's changes
//     Faults       faults of links, clocks and power; the target DaemonNetwork applies most of them
//     Hooks        runs the hooks of cluster.yaml
//     Data         refuses an edit that would start a node without its data
//     Processes    the spawner for Linux
//     Drivers      talk to the nodes' programs, or observe them
//     StartChecks  refuse a start that cannot succeed on this machine
//     Shared       the parts that all of the above use
//     Mesh         feeds the links and pools into the `Mesh` of the target Planning
//     Nodes        a Node carries out what its NodeLifecycle decides, with a Spawner and a NodeDriver
//     Admission    decides who starts next, and which hook runs
//     Logs         the events, the messages, and the rotation of logs
//     Loop         waits for conditions, and delivers events one at a time

/// Builds the parts of the daemon, and passes each event of a node or of the network to the parts that it concerns.
package final class Cluster {
    private enum Event {
        case registry(NodeRegistry.Event, Node)
        case node(Node.Event, Node)
        case network(NetworkEvent)
        /// Work that has waited for the earlier events.
        case work(() -> Void)
    }

    /// How long a client that wants to read messages waits for nodes that do not answer.
    private static let reporterTimeout: Duration = .seconds(1)

    package let parts: SharedParts
    package let platform: any Platform
    package let store: any NodeStore & IDStore
    /// The address of the page, for the next daemon.
    package var page: PageRecord? { didSet { saver.changed() } }
    /// The ``ClusterRecord/compatibility`` to record. A daemon that starts no processes keeps the earlier number.
    package var compatibility = Version.compatibility
    /// The ``ClusterRecord/variables`` of the earlier daemon, if this one starts no processes.
    package var earlierVariables: [String: String]?
    /// Called when cluster.yaml gives the page another address.
    package var pageChanged: () -> Void = {}
    /// Called when the cluster is down, with whether its state is kept.
    package var ended: (_ keepsState: Bool) -> Void = { _ in }

    private let bootID: String
    private lazy var queue = SerialQueue<Event>(
        handle: { [unowned self] in route($0) },
        settle: { [unowned self] in settle() }
    )
    private(set) lazy var gate: StartGate = StartGate(nodes, parts.loop, parts.events) { [unowned self] in
        queue.requestSettling()
    }
    private var recordedProgress: MeshProgress?
    package private(set) lazy var saver = StateSaver(
        loop: parts.loop,
        record: { [unowned self] in record },
        write: store.save,
        report: parts.events.warn
    )
    package private(set) lazy var hooks = Hooks(parts, gate, store, saver)
    package private(set) lazy var faults = ClusterFaults(nodes, parts.events, saver) { [unowned self] in handle($0) }
    package private(set) lazy var changeReporter = ChangeReporter(parts, reader, finder)
    package private(set) lazy var deletedNodes = DeletedNodes(parts, store)
    package private(set) lazy var up = UpOperation(changes)
    package private(set) lazy var shutdown = Shutdown(disposal, marks, executor, parts.waiters) { [unowned self] in
        handle($0)
    }
    private var nodes: NodeRegistry { parts.nodes }
    private(set) lazy var disposal = Disposal(parts, store, platform, saver)
    private lazy var executor = StepExecutor(nodes, gate, parts.loop)

    package init(_ parts: SharedParts, _ platform: any Platform, _ store: any NodeStore & IDStore, bootID: String) {
        self.parts = parts
        self.platform = platform
        self.store = store
        self.bootID = bootID
        gate.isOpen = parts.activity.current == .running
        gate.dataLeftBehind = { FolderData(layout: $0.services.layout).obstacle(toMoving: $0, to: $0.wanted) }
        parts.network.opensPublishedPorts = gate.isOpen && parts.copy == nil
        if parts.copy != nil { parts.network.markAsCopy() }
        nodes.services = Node.Services(
            loop: parts.loop,
            layout: parts.layout,
            loopback: parts.network.book.loopback,
            events: parts.events,
            platform: platform,
            gate: gate,
            mayStart: gate.isOpen,
            allNodes: { [unowned self] in nodes.all },
            labels: { [unowned self] in nodes.labels },
            roleChanged: { [unowned self] in nodes.aliasesChanged() },
            report: { [unowned self] in queue.post(.node($1, $0)) },
            afterReportedEvents: { [unowned self] in queue.post(.work($0)) }
        )
        nodes.report = { [unowned self] in queue.post(.registry($1, $0)) }
        parts.applied.changed = { [unowned self] in planChanged(from: $0) }
        parts.network.report = { [unowned self] in queue.post(.network($0)) }
        parts.messages.rateChanged = { [unowned self] in reportRateChanged() }
        parts.messages.catchUp = { [syncs = parts.syncs] start in
            syncs.request(within: Self.reporterTimeout) { _ in start() }
        }
    }

    // MARK: Operations

    private var reader: ConfigurationReader { ConfigurationReader(parts, store) }

    private var finder: ChangeFinder {
        ChangeFinder(layout: parts.layout, nodes: nodes, store: store, platform: platform)
    }

    private var copier: TemplateCopier { TemplateCopier(nodes: nodes, store: store, events: parts.events) }

    private var changes: ChangeExecutor {
        ChangeExecutor(
            parts: parts,
            finder: FactFinder(applied: parts.applied, reader: reader, finder: finder, deleted: deletedNodes),
            copier: copier,
            platform: platform,
            gate: gate,
            hooks: hooks,
            steps: executor,
            saver: saver
        )
    }

    package var marks: DataMarks { DataMarks(nodes: nodes, reader: reader) }
    package private(set) lazy var requests = NodeRequests(changes: changes, disposal: disposal)

    package func reset(_ request: APIQuery, done: @escaping (Result<ResetResult, APIError>) -> Void) throws(APIError) {
        try Reset(
            request: request,
            parts: parts,
            disposal: disposal,
            hooks: hooks,
            faults: faults,
            saver: saver,
            done: done
        ).begin()
    }

    package func cutPower(
        of nodes: [Node],
        _ cache: PageCache,
        as query: APIQuery,
        done: @escaping (Result<PowerCutResult, APIError>) -> Void
    ) {
        let tear = FileTear(keeping: query.tornShare, isAtSectors: query.isAtSectors, pattern: query.sectorPattern)
        PowerCut(parts: parts, gate: gate, cache: cache, nodes: nodes, downtime: query.downtime, tear: tear).begin(
            done: done
        )
    }

    package var undeletion: Undeletion {
        Undeletion(parts: parts, disposal: disposal, executor: executor, hooks: hooks, saver: saver, up: up) {
            [unowned self] in record
        }
    }

    package func restore(_ record: ClusterRecord) throws(SystemCallError) {
        saver.assumeSaved(record)
        let hasMoved = !record.isFrom(parts.layout)
        try Restoration(
            record: record,
            configuration: parts.applied.current,
            hasMoved: hasMoved,
            mayStart: gate.isOpen,
            disposal: disposal,
            executor: executor,
            copier: copier,
            faults: faults
        )
        .perform(at: parts.loop.now)
        // The state file does not say which members a process was started with, so assume the present ones.
        for node in nodes.all { node.recordMembers() }
        saver.changed()
    }

    private var record: ClusterRecord {
        var record = ClusterRecord(
            directory: parts.layout.directory,
            bootID: bootID,
            name: parts.plan.name,
            nodes: nodes.all.map(\.record),
            faults: faults.current,
            page: page,
            hosts: parts.plan.separateHosts
        )
        record.compatibility = compatibility
        // No later command starts a temporary cluster again.
        if parts.copy == nil { record.variables = earlierVariables ?? parts.applied.current.referencedVariables }
        record.isSetUp = nodes.isSetUp
        record.isCreated = nodes.isCreated
        return record
    }

    // MARK: Events

    /// Called at the end of each turn of the loop. Returns whether anything had changed.
    @discardableResult
    package func turnEnded() -> Bool {
        guard exchange(&parts.waiters.hasChanged, with: false) else { return false }
        hooks.runDue()
        parts.mesh.advance()
        parts.waiters.runDue()
        recordProgress()
        parts.messages.reporterCount = nodes.all.count
        return true
    }

    private func recordProgress() {
        var progress = parts.mesh.progress(during: hooks.running)
        progress.mesh.blocked = hooks.blockedCount
        guard progress != exchange(&recordedProgress, with: progress) else { return }
        // The sentence says "converged" only of programs that speak the protocol of the built-in node.
        var told = progress
        if parts.network.hasSeenOtherProtocol, !parts.network.hasSeenWebSocket { told.mesh.isConverged = nil }
        parts.events.record(.mesh, message: Sentence(told.sentence), mesh: progress)
    }

    private func planChanged(from old: ClusterPlan) {
        let plan = parts.plan
        parts.mesh.change { $0.follow(plan) }
        parts.network.follow(plan)
        platform.follow(plan)
        guard plan.pagePort != old.pagePort || plan.pageAccess != old.pageAccess else { return }
        // A node may need the page's old port at once, and may hold its new one for a while.
        pageChanged()
        if !gate.areMovesOver { parts.waiters.once({ [gate] in gate.areMovesOver }, then: pageChanged) }
    }

    private func reportRateChanged() {
        parts.network.setHasReaders(parts.messages.isWatched)
        for node in nodes.all { node.driver.reportRateChanged() }
    }

    private func route(_ event: Event) {
        switch event {
        case .registry(let event, let node): handle(event, of: node)
        case .node(let event, let node): handle(event, of: node)
        case .network(let event): handle(event)
        case .work(let work): work()
        }
    }

    /// Stops and starts the nodes that have waited for the latest changes.
    private func settle() {
        executor.carryOutDueSteps()
        gate.releaseWaiting()
    }

    private func handle(_ event: NodeRegistry.Event, of node: Node) {
        switch event {
        case .added:
            if node.wanted.awaitsID, let id = store.id(of: node.wanted) { node.identify(as: id) }
            handle(.settingsChanged(from: node.settings), of: node)
            // A node that has failed under an earlier daemon has no event that would tell the mesh.
            if node.state == .failed { parts.mesh.change { $0.update(node.name, state: .failed) } }
            faults.admit(node)
        case .removed:
            parts.mesh.change { $0.remove(node.name) }
            // At `down`, the last pools decide whether the followers of a feed have got everything.
            if parts.activity.current != .goingDown { parts.mesh.change { $0.forgetPool(of: node.name) } }
            parts.network.remove(node.settings)
            platform.forget(node)
            faults.forget(node.name)
            queue.requestSettling()
            saver.changed()
        }
    }

    private func handle(_ event: Node.Event, of node: Node) {
        switch event {
        case .launched:
            nodes.hasRunNodes = true
            nodes.pendingSteps.launched(node.name)
            parts.mesh.change { $0.launched(node.name, at: parts.loop.now) }
        case .vacated: copier.finishDelayedCopy(to: node)
        case .settingsChanged(let old):
            DaemonLog.noting { try store.movePort(of: node.stored, from: old.port, to: node.settings.port) }
            if old.role != node.settings.role { recordNewRole(of: node) }
            nodes.name(node)
            parts.mesh.change { $0.add(node.settings) }
            parts.network.add(node.settings, node.aliases)
            if node.settings.host == NodeSettings.sharedHost {
                for other in nodes.all { other.driver.member?.send(.member(port: node.settings.port)) }
            }
            // Nodes that apply faults themselves know their peers by address.
            if old.address != node.settings.address, !faults.current.isEmpty { handle(faults.current) }
            if parts.syncs.latest > 0 { node.driver.sync(request: parts.syncs.latest) }
        case .changed:
            parts.mesh.change { $0.update(node.name, state: node.state) }
            parts.network.update(node.name, state: node.state, pid: node.process?.pid)
            queue.requestSettling()
            saver.changed()
            // If this daemon is killed now, the next one must know that the job has run, or may have.
            if node.isDone || node.isRunningJob && node.jobKind == .once { saver.saveChanges() }
        case .answered: parts.waiters.hasChanged = true
        case .exited(let status):
            let onDemandPeers = parts.network.onDemandPeers(of: node.name)
            parts.network.exited(node.name)
            parts.mesh.change {
                $0.processEnded(
                    of: node.name,
                    status,
                    by: Mesh.ExitCause(of: node),
                    onDemandPeers: onDemandPeers,
                    at: parts.loop.now
                )
            }
        case .removed: disposal.finishRemoval(of: node)
        }
    }

    private func recordNewRole(of node: Node) {
        DaemonLog.noting { try store.recordRole(of: node.stored) }
        // Commands resolve role names from the state file, so save the new name before `up` returns.
        parts.waiters.once({ node.lastStart.settings.role == node.wanted.role || node.lifecycle.isRemoved }) {
            [saver] in
            saver.saveChanges()
        }
    }

    private func handle(_ event: NetworkEvent) {
        switch event {
        case .link(let from, let to, let isOpen):
            if parts.mesh.current.isObserved {
                parts.mesh.change { $0.observed(from: from, to: to, isOpen: isOpen, at: parts.loop.now) }
            }
        case .messages(let batch):
            if !parts.messages.isFedOnDemand { DaemonLog.noting { try batch.withUnsafeBytes(parts.messages.append) } }
        case .answered: parts.waiters.hasChanged = true
        case .warning(let text, let node):
            parts.events.record(.warning, node: node, message: node.map { "\(node: $0): \(text)" } ?? text)
        case .hint(let text, let node): parts.events.record(.nodeState, node: node, message: "\(node: node): \(text)")
        case .lostCalls(let names):
            CutOffNodes(activity: parts.activity, events: parts.events, executor: executor)
                .restart(names.compactMap { nodes[$0] }, hasHadUp: up.hasHadRequest)
        case .wireExited: parts.mesh.change { $0.isDisturbed = true }
        case .listening, .refusedDial, .loop, .pipes: break
        }
        platform.notice(event)
    }

    private func handle(_ faults: Faults) {
        parts.mesh.change { $0.apply(faults, onDemandLinks: parts.network.onDemandLinks) }
        parts.network.apply(faults)
        for node in nodes.all { node.driver.applyFaults() }
    }

    private func handle(_ event: Shutdown.Event) {
        switch event {
        case .began:
            parts.events.record(.supervisor, code: .goingDown, message: "the cluster is going down")
            parts.activity.current = .goingDown
            gate.isOpen = false
            parts.network.willStop()
            parts.mesh.isFrozen = true
            hooks.cancel(because: APIError.goingDown.message)
        case .ended(let keepsState):
            recordProgress()
            parts.events.record(.supervisor, message: "the cluster is down")
            parts.network.stop()
            // Faults do not outlive the mesh: users would not expect them in the next one.
            faults.restore(Faults())
            // While the cluster is down, another user can take the page's port, and learn the key from a browser.
            page?.key = PageRecord.makeKey()
            if keepsState { DaemonLog.noting(saver.saveNow) } else { saver.cancel() }
            ended(keepsState)
        }
    }
}

extension Mesh.ExitCause {
    /// - Parameter node: a node whose process has just exited, and that is still in its earlier state.
    fileprivate init(of node: Node) {
        if node.state == .ready {
            self = .crash
        } else if node.state == .paused || node.lifecycle.isBeingKilledAsInCrash {
            self = .kill
        } else {
            self = .other
        }
    }
}
