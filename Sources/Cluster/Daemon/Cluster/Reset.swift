import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix
import Supervision

/// Resets a running cluster: kills the nodes, heals the faults, renews the folders and starts the nodes.
///
/// A reset also switches a temporary copy to the ``SupervisionOptions`` of a hunt.
struct Reset {
    /// A node keeps crashing after so many restarts and so much time. Some programs exit until their peers listen.
    private static let crashLoop: (restarts: Int, time: Duration) = (5, .seconds(2))
    /// How long killed processes may take to exit, and the wire process to answer.
    private static let timeout: Duration = .seconds(10)
    private static let maxQuoteLength = 200

    let cluster: Cluster
    /// The number of nodes before any have joined or left; nil to keep the present ones.
    let size: Int?
    /// How long to wait for the mesh once the nodes are ready.
    let timeToForm: Duration
    /// Whether the new processes can be given a slow disk, for which their syncs have to be intercepted.
    let allowsSlowDisks: Bool
    let allowsPowerCuts: Bool
    let done: (Result<ResetResult, APIError>) -> Void

    /// - Throws: if the reset is refused. Nothing has changed then, and ``done`` is not called.
    func begin() throws(APIError) {
        try cluster.requireStarting()
        if cluster.isResetting { throw APIError(.conflict, "another reset is in progress") }
        try checkFolders()
        let template = try cluster.currentTemplate()
        cluster.isResetting = true
        cluster.options = cluster.hasLives ? .hunt : .standard
        cluster.interception.nodes.allowsSlowDisks = allowsSlowDisks
        guard cluster.hooks.initHook.isAwaited else { return stop(beforeRenewingFrom: template) }
        // A hunt resets its copy right after it has made it. The hook `init` is to run once, so it is not interrupted.
        wait(timeToInitialise, for: { !cluster.hooks.initHook.isAwaited }) { () throws(APIError) in
            if let failure = cluster.nodes.filter(\.settings.awaitsID).compactMap(\.failure).first {
                throw APIError(.conflict, failure)
            }
            stop(beforeRenewingFrom: template)
        }
    }

    private func stop(beforeRenewingFrom template: TemplateFolder) {
        cluster.hooks.cancel(because: "the cluster is being reset")
        for node in cluster.nodes {
            // A node that gets its stop signal must not wait for the disk until it is killed.
            node.disk.reset()
            node.handle { $0.stopRequested(at: cluster.loop.now) }
            // In a copy, TemporaryCopy turns the stop signal into a kill unless the node needs it.
            if !cluster.hasLives { node.handle { $0.killRequested(at: cluster.loop.now) } }
        }
        let limit = Self.timeout + cluster.setup.plan.lifecycle.stop.timeout
        wait(limit, for: { cluster.nodes.allSatisfy(\.lifecycle.isAtRest) }) {
            let strays = cluster.watchStrays()
            wait(Self.timeout, for: strays.isEmpty) { () throws(APIError) in
                strays.cancel()
                try heal(beforeRenewingFrom: template)
            }
        }
    }

    private func checkFolders() throws(APIError) {
        for node in cluster.nodes {
            if node.folder != .original, try onDisk(cluster.folders.isOurs(node.name, node.folder)) { continue }
            throw APIError(.conflict, "a reset would empty \(node.folderPath), which the supervisor did not make")
        }
    }

    private func heal(beforeRenewingFrom template: TemplateFolder) throws(APIError) {
        cluster.observer?.drivers.reset()
        cluster.interception.discardConnections()
        cluster.interception.traps.releaseAll()
        if !cluster.faults.isEmpty { try onDisk(cluster.setFaults(Faults())) }
        let sync = cluster.syncNodes()
        wait(Self.timeout, for: { cluster.hasSynced(sync) }) { () throws(APIError) in
            try renew(from: template)
            start()
        }
    }

    private func renew(from template: TemplateFolder) throws(APIError) {
        if let node = cluster.nodes.first(where: { !$0.lifecycle.isAtRest }) {
            throw APIError(.conflict, "\(node.name) has not exited, or another request has started it")
        }
        if let size { try onDisk(restoreMembers(upTo: size)) }
        try checkFolders()
        cluster.followFiles(allowsPowerCuts)
        try onDisk(cluster.copy?.restore())
        let all = cluster.nodes.map(\.settings)
        for node in cluster.nodes {
            let files = try template.render(cluster.setup.plan.values(of: node.settings, among: all))
            cluster.logRotator.forget(node.logPath, isToBeDeleted: true)
            if cluster.setup.plan.hooks.givesIDs {
                try onDisk(cluster.hooks.initHook.reset(node, to: files))
            } else {
                try onDisk(cluster.folders.renew(node.name, files))
            }
            node.resetHistory()
        }
    }

    /// Deletes the nodes that have joined, and takes back those that have left. Their kept folders hold their ids.
    private func restoreMembers(upTo size: Int) throws(SystemCallError) {
        for node in cluster.nodes where node.number > size { node.handle { $0.removeRequested(at: cluster.loop.now) } }
        for name in try Directory.list(cluster.layout.directory) where cluster.node(name) == nil {
            guard let number = NodeName.number(ofName: name),
                let folder = try FolderIdentity.read(in: cluster.layout.nodePath(name))
            else { continue }
            if number > size {
                _ = try cluster.folders.delete(name, folder)
            } else {
                let lifecycle = NodeLifecycle(policy: cluster.lifecyclePolicy)
                cluster.insert(
                    Node(cluster, cluster.setup.plan.node(number), isPrivateByRequest: false, folder: folder, lifecycle)
                )
            }
        }
    }

    private func start() {
        let cursors = (message: cluster.messages.lastCursor, event: cluster.events.count)
        let since = cluster.loop.now
        cluster.hooks.retry()
        for node in cluster.nodes { node.handle { $0.startRequested(at: cluster.loop.now) } }
        cluster.syncFoldersToDisk(of: cluster.nodes)
        // The hook `ready` has a timeout of its own.
        wait(timeToStart, for: { areReady || problem(since: since) != nil }) { () throws(APIError) in
            try requireReady(since: since)
            let limit = cluster.setup.plan.hooks.timeout + Self.timeout
            wait(limit, for: { areReady && haveJoined || problem(since: since) != nil }) { () throws(APIError) in
                try requireReady(since: since)
                awaitMesh(cursors: cursors, since: since)
            }
        }
    }

    private func awaitMesh(cursors: (message: Int, event: Int), since: Instant) {
        wait(timeToForm, for: { isFormed || problem(since: since) != nil }) { () throws(APIError) in
            if let problem = problem(since: since) { throw APIError(.conflict, problem) }
            finish(
                .success(ResetResult(isFormed: isFormed, messageCursor: cursors.message, eventCursor: cursors.event))
            )
        }
    }

    // MARK: Progress

    private var areReady: Bool { cluster.formation.readyCount == cluster.nodes.count }
    private var haveJoined: Bool { cluster.nodes.allSatisfy { $0.membership == .member } }
    private var isFormed: Bool { areReady && cluster.meshProgress.mesh.isFormed }

    private var timeToInitialise: Duration { cluster.setup.plan.hooks.timeout * cluster.nodes.count + Self.timeout }

    private var timeToStart: Duration {
        let plan = cluster.setup.plan
        return (plan.lifecycle.health ?? HealthPolicy()).startup
            * (plan.mesh.start == .inTurn ? cluster.nodes.count : 1)
    }

    private func requireReady(since: Instant) throws(APIError) {
        if let problem = problem(since: since) { throw APIError(.conflict, problem) }
        guard let node = cluster.nodes.first(where: { $0.lifecycle.state != .ready }) else { return }
        throw APIError(.conflict, "\(node.name) is not ready after \(timeToStart.brief)\(reason(of: node))")
    }

    /// Returns why the cluster will not get ready; nil while it may.
    private func problem(since: Instant) -> String? {
        for node in cluster.nodes where node.lifecycle.state != .ready {
            if node.failure != nil { return "\(node.name) failed\(reason(of: node))" }
            if node.driver.cannotGetReady, let complaint = node.driver.complaint { return "\(node.name) \(complaint)" }
            if !node.isMeantToRun { return "\(node.name) is \(node.lifecycle.state.rawValue)\(reason(of: node))" }
            if node.driver.startCondition == .freePort {
                return
                    "\(node.name) cannot listen while old connections block its port; set SO_REUSEADDR before binding"
            }
            if node.lifecycle.restarts >= Self.crashLoop.restarts, cluster.loop.now - since >= Self.crashLoop.time {
                let verb = node.lifecycle.lastExit?.status.isSuccess == true ? "ending" : "crashing"
                return "\(node.name) keeps \(verb)\(reason(of: node))"
            }
        }
        return cluster.hooks.failure
    }

    /// Returns what the supervisor knows and what the program has said, each after a colon.
    private func reason(of node: Node) -> String {
        let log = LogFile(of: node.name, at: node.logPath, timeout: .zero)
        let said =
            node.explanation?.summary ?? log.tail(lines: 1).first.map { String($0.text.prefix(Self.maxQuoteLength)) }
        let known = node.status(now: cluster.loop.now).reason ?? node.lifecycle.lastExit.map { "\($0.status)" }
        return [known, said].compactMap(\.self).map { ": \(ReadableText.harmless($0))" }.joined()
    }

    // MARK: Steps

    /// Takes the next step once a condition holds or the time is up. An error ends the reset.
    private func wait(
        _ limit: Duration,
        for isDue: @escaping () -> Bool,
        then step: @escaping () throws(APIError) -> Void
    ) {
        let proceed = {
            do throws(APIError) {
                try cluster.requireStarting()
                try step()
            } catch {
                finish(.failure(error))
            }
        }
        if limit == .zero || isDue() { return proceed() }
        cluster.waiters.once({ cluster.shutdown != nil || isDue() }, orAfter: limit, then: proceed)
        // Conditions are checked at the end of a turn, where this step runs, too. So its changes need another turn.
        cluster.loop.schedule(at: cluster.loop.now) { cluster.meshChanged() }
    }

    private func finish(_ result: Result<ResetResult, APIError>) {
        cluster.isResetting = false
        cluster.stateSaver.saveChanges()
        done(result)
    }

    private func onDisk<Value>(_ work: @autoclosure () throws -> Value) throws(APIError) -> Value {
        try withAPIError(.internalError, "cannot reset the cluster", work)
    }
}
