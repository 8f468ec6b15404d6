import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import NodeDisk
import Planning
import Supervision

/// Resets a running cluster: kills the nodes, heals the faults, renews the folders and starts the nodes.
///
/// A reset also switches the copy of a hunt to its ``SupervisionOptions``.
package struct Reset: Operation {
    package enum Step {
        /// A hunt resets its copy right after it has made it. The hooks `init` and `setup` are to run once, so they
        /// are not interrupted.
        case initialising
        case stopping, killingStrays
        case healing(sync: Int)
        case starting(Start), joining(Start), forming(Start)
    }

    /// When the nodes were started, and the cursors of the logs then.
    package typealias Start = (time: Instant, message: Int, event: Int)

    /// A node counts as crashing in a loop only after both limits, because some programs exit until their peers listen.
    private static let crashLoop: (restarts: Int, time: Duration) = (5, .seconds(2))
    /// How long killed processes may take to exit, and the wire process to answer.
    private static let timeout: Duration = .seconds(10)
    private static let maxQuoteLength = 200

    let request: APIQuery
    let parts: SharedParts
    let disposal: Disposal
    let hooks: Hooks
    let faults: ClusterFaults
    let saver: StateSaver
    let done: (Result<ResetResult, APIError>) -> Void
    private var nodes: [Node] { parts.nodes.all }
    private var store: any NodeStore { disposal.store }
    private var platform: any Platform { disposal.platform }
    private var plan: ClusterPlan { parts.plan }

    /// - Throws: if the reset is refused. Nothing has changed then, and ``done`` is not called.
    func begin() throws(APIError) {
        try store.requireOwnFolders(of: nodes.map(\.stored))
        try store.reloadTemplates(of: plan, for: parts.copy == nil ? nil : .edits)
        parts.activity.current = .resetting
        if parts.isHuntCopy { parts.nodes.options = .hunt }
        saver.followsChanges = parts.nodes.options.savesEachChange
        parts.network.allowsSlowDisks = request.allowsSlowDisks
        run(from: isInitialising ? .initialising : stop(), parts.waiters)
    }

    package func isOver(_ step: Step) -> Bool {
        if parts.activity.current != .resetting { return true }
        return switch step {
        case .initialising: !isInitialising
        case .stopping: nodes.allSatisfy(\.lifecycle.isAtRest)
        case .killingStrays: platform.killStrays()
        case .healing(let sync): parts.syncs.isAnswered(sync)
        case .starting(let start): areReady || problem(since: start.time) != nil
        case .joining(let start):
            areReady && nodes.allSatisfy { $0.membership == .member } || problem(since: start.time) != nil
        case .forming(let start): isFormed || problem(since: start.time) != nil
        }
    }

    package func timeout(of step: Step) -> Duration? {
        switch step {
        case .initialising: hookTime * (nodes.count + 1) + Self.timeout
        case .stopping: (nodes.map(\.settings.lifecycle.stop.timeout).max() ?? .zero) + Self.timeout
        case .killingStrays, .healing: Self.timeout
        case .starting: timeToStart
        case .joining: hookTime * (plan.roles.count + 1) + Self.timeout
        case .forming: request.timeToForm ?? .zero
        }
    }

    package func step(after step: Step, hasTimedOut: Bool) -> Step? {
        do throws(APIError) {
            guard parts.activity.current == .resetting else { throw .goingDown }
            switch step {
            case .initialising:
                if let failure = nodes.filter({ $0.wanted.awaitsID || parts.nodes.admission.awaitsSetup($0) })
                    .compactMap(\.failure).first
                {
                    throw APIError(.conflict, failure)
                }
                return stop()
            case .stopping: return .killingStrays
            case .killingStrays:
                parts.network.discardTraffic()
                if !faults.current.isEmpty { try onDisk(faults.set(Faults())) }
                parts.network.voidFault = nil
                return .healing(sync: parts.syncs.request())
            case .healing:
                try renew()
                return start()
            case .starting(let start):
                try requireReady(since: start.time)
                return .joining(start)
            case .joining(let start):
                try requireReady(since: start.time)
                return .forming(start)
            case .forming(let start):
                if let problem = problem(since: start.time) { throw problem }
                finish(
                    .success(ResetResult(isFormed: isFormed, messageCursor: start.message, eventCursor: start.event))
                )
            }
        } catch {
            finish(.failure(error))
        }
        return nil
    }

    // MARK: Steps

    private func stop() -> Step {
        hooks.cancel(because: "the cluster is being reset")
        parts.nodes.pendingSteps = PendingSteps()
        for node in nodes { node.holdForStop() }
        for node in nodes {
            // A node that gets its stop signal must not wait for the disk until it is killed.
            parts.network.disk(of: node.name)?.reset()
            node.stop(for: .reset)
            // In a copy, CopyCleaner turns the stop signal into a kill unless the node needs it.
            if !parts.isHuntCopy { node.handle { $0.killRequested(at: node.loop.now) } }
        }
        return .stopping
    }

    private func renew() throws(APIError) {
        if let node = nodes.first(where: { !$0.lifecycle.isAtRest }) {
            throw APIError(.conflict, "\(node: node.name) has not exited, or another request has started it")
        }
        if let size = request.size {
            // Restore the original members: delete the added nodes, and reuse the folders of removed ones, which hold
            // their ids.
            let hasOtherRole = { (node: Node) in parts.copy != nil && node.wanted.role != plan.role(of: node.name) }
            for node in nodes where node.name.number > size || hasOtherRole(node) { node.remove() }
            for (name, folder) in try onDisk(store.reclaimFolders(upTo: size, besides: Set(nodes.map(\.name)))) {
                parts.nodes.add(StoredNode(settings: plan.node(name), folder: folder), from: parts.applied.current)
            }
        }
        try store.requireOwnFolders(of: nodes.map(\.stored))
        parts.followFiles(request.allowsPowerCuts ?? plan.allowsPowerCuts)
        parts.network.prepareDisks(forTraps: request.allowsFileTraps, forErrors: request.allowsDiskErrors)
        try onDisk(parts.copy?.restore())
        let all = parts.nodes.wanted
        let hasData = store.bin != nil && nodes.contains { store.holdsData($0.stored) }
        let entry = hasData ? try onDisk(disposal.makeEntry(for: .reset)) : nil
        defer { disposal.trimBin() }
        for node in nodes {
            platform.forgetLog(of: node)
            if let entry { try onDisk(store.moveFiles(of: node.stored, into: entry)) }
            try store.renew(node.stored, among: all)
            node.forgetPast(continuingWith: parts.nodes.options)
            parts.network.disk(of: node.name)?.reset()
        }
        parts.mesh.change { $0.forgetSplits() }
        // The next daemon must not take the emptied nodes for members.
        saver.changed()
        saver.saveChanges()
    }

    private func start() -> Step {
        let start = (parts.loop.now, parts.messages.lastCursor, parts.events.count)
        hooks.mayFindOldData = false
        hooks.retry()
        // The reset of a real cluster leaves the data outside the nodes' folders, so it runs no job with `job: once`.
        let oldData = parts.copy == nil ? nil : OldData.search(among: parts.nodes.wanted, in: parts.layout)
        for node in nodes {
            if let oldData, node.jobKind == .once, !node.wanted.runsOnRequest {
                if oldData[node.role ?? ""] == nil { node.setPermit(.newCluster) } else { node.skip() }
            }
            if !node.isDone { node.start() }
        }
        return .starting(start)
    }

    private func finish(_ result: Result<ResetResult, APIError>) {
        if parts.activity.current == .resetting { parts.activity.current = .running }
        saver.saveChanges()
        done(result)
    }

    private func onDisk<Value>(_ work: @autoclosure () throws -> Value) throws(APIError) -> Value {
        try withAPIError(.internalError, "cannot reset the cluster", work)
    }

    // MARK: Progress

    private var isInitialising: Bool { parts.nodes.admission.awaitsIDs || parts.nodes.admission.awaitsSetup }
    private var hookTime: Duration { plan.roles.map(\.hooks.timeout).reduce(plan.hooks.timeout, max) }
    private var areReady: Bool { nodes.allSatisfy(\.isReadyOrDone) }
    private var isFormed: Bool { areReady && parts.mesh.progress(during: nil).isUp }

    private var timeToStart: Duration {
        let startup = plan.allRoles.map { ($0.lifecycle.health ?? HealthPolicy()).startup }.max() ?? .zero
        let turns = plan.roles.map(\.prerequisites.count).max() ?? 0
        return startup * (plan.mesh.start == .inTurn ? nodes.count : 1) + (startup + hookTime) * turns
    }

    private func requireReady(since: Instant) throws(APIError) {
        if let problem = problem(since: since) { throw problem }
        let late = nodes.filter { !$0.isReadyOrDone }
        guard let node = late.first(where: \.hasRun) ?? late.first else { return }
        let message: Sentence = "\(node: node.name) is not ready after \(timeToStart.brief)\(reason(of: node))"
        throw APIError(.conflict, message, reason: .startupTimedOut)
    }

    /// Returns why the cluster will not get ready; nil while it may.
    private func problem(since: Instant) -> APIError? {
        for node in nodes where !node.isReadyOrDone {
            guard let message = problem(of: node, since: since) else { continue }
            return APIError(.conflict, message, reason: node.history.lastMissedStartup ? .startupTimedOut : nil)
        }
        return hooks.failure.map { APIError(.conflict, $0) }
    }

    /// Returns why a node will not get ready; nil while it may.
    private func problem(of node: Node, since: Instant) -> Sentence? {
        if node.failure != nil { return "\(node: node.name) failed\(reason(of: node))" }
        if node.driver.cannotGetReady, let complaint = node.driver.complaint {
            return "\(node: node.name) \(complaint)"
        }
        if !node.state.isMeantToRun { return "\(node: node.name) \(node.state.predicate)\(reason(of: node))" }
        if node.startCondition == .freePort {
            return
                "\(node: node.name) cannot listen while old connections block its port; set SO_REUSEADDR before binding"
        }
        if node.lifecycle.restarts >= Self.crashLoop.restarts, node.loop.now - since >= Self.crashLoop.time {
            let verb = node.lifecycle.lastExit?.status.isSuccess == true ? "ending" : "crashing"
            return "\(node: node.name) keeps \(verb)\(reason(of: node))"
        }
        return nil
    }

    /// Returns what the supervisor knows and what the program has said, each after a colon.
    private func reason(of node: Node) -> Sentence {
        var said: Sentence? = node.history.explanation?.summary
        if said == nil {
            let output = node.latestOutput(lines: ErrorLine.searchedLines, from: node.history.logStart)
            said = ErrorLine.telling(in: output).map { Sentence(String($0.prefix(Self.maxQuoteLength))) }
        }
        let known: Sentence? = node.status().reason ?? node.lifecycle.lastExit.map { "\($0.status)" }
        let parts: [Sentence] = [known, said].compactMap(\.self).map {
            ": \($0.transformed { ReadableText.harmless($0) })"
        }
        return parts.joined(separator: "")
    }
}
