import Basics
import ControlAPI
import JSON
import Supervision

/// Requests about nodes, answered when they have been carried out.
extension ControlServer {
    /// Adds or starts nodes. If that fails before any node has run under this daemon, the daemon exits: it was started
    /// for this request, and a failed start leaves nothing behind except the data of earlier nodes.
    func answerAddNodes(_ request: AddNodes, updates: Bool, _ reply: Reply) {
        let folders = cluster.folderWatch
        DaemonLog.noting { try folders.removeNodesWithoutFolder(among: cluster.nodes) }
        guard !folders.isRemoving else {
            return cluster.waiters.once({ !folders.isRemoving }) {
                self.answerAddNodes(request, updates: updates, reply)
            }
        }
        let names: NodeNames
        do {
            names = try cluster.addNodes(request, updates: updates)
        } catch {
            if cluster.hasRunNodes || cluster.shutdown != nil { return reply(.failure(error)) }
            return goDown(keepingData: !cluster.nodes.isEmpty) { _ in reply(.failure(error)) }
        }
        cluster.stateSaver.saveChanges()
        reply(.success(names.json))
    }

    func change(
        _ node: Node,
        _ operation: Route.Operation,
        _ request: ControlRequest,
        _ reply: Reply
    ) throws(APIError) {
        // How long a killed node stays dead; nil to let the restart policy decide.
        let downtime = try request.seconds("for")
        let timeToReady = try request.seconds("ready")
        if cluster.shutdown != nil { throw .goingDown }
        if operation == .start || operation == .restart {
            try cluster.requireStarting()
            cluster.hooks.retry()
            (node.updated, node.outdated) = ([], [])
            // `start` does nothing to a running program.
            if operation == .restart || node.process == nil {
                try cluster.compareWithTemplate([node], updates: try request.flag("update"))
                for port in node.settings.listeningPorts { BorrowedPort.claim(port) }
            }
        }
        let before = node.process?.spawn
        let now = cluster.loop.now
        let refusal = node.handle { lifecycle in
            switch operation {
            case .start: lifecycle.startRequested(at: now)
            case .stop: lifecycle.stopRequested(at: now)
            case .restart: lifecycle.restartRequested(at: now)
            case .kill: lifecycle.killRequested(at: now, restUntil: downtime.map { now + $0 })
            case .pause: lifecycle.pauseRequested(at: now)
            case .resume: lifecycle.resumeRequested(at: now)
            default: []
            }
        }
        if let refusal { throw refusal.error(node.name, operation) }
        let finish = { self.answer(reply) { Self.outcome(of: operation, on: node, before) } }
        guard let timeToReady else { return finish() }
        cluster.waiters.once(
            { ![.stopping, .starting].contains(node.lifecycle.state) },
            orAfter: timeToReady,
            then: finish
        )
    }

    /// Returns the result of a request, or nil while it is in progress.
    private static func outcome(
        of operation: Route.Operation,
        on node: Node,
        _ before: SpawnID?
    ) -> Result<JSONValue, APIError>? {
        let done = { Result<JSONValue, APIError>.success(node.status(now: node.loop.now).json) }
        let lifecycle = node.lifecycle
        if lifecycle.isRemoved { return .failure(APIError(.conflict, "\(node.name) is being removed")) }
        switch operation {
        case .start, .restart:
            if let failure = node.failure { return .failure(APIError(.conflict, "\(node.name) failed: \(failure)")) }
            if lifecycle.state == .stopped {
                return .failure(APIError(.conflict, "\(node.name) was stopped before it had started"))
            }
            guard let process = lifecycle.process, lifecycle.state != .stopping else { return nil }
            return operation == .start || process != before ? done() : nil
        case .stop:
            if lifecycle.isAtRest { return done() }
            guard let process = lifecycle.process, process != before else { return nil }
            return .failure(APIError(.conflict, "\(node.name) was started again before it had stopped"))
        case .kill:
            return lifecycle.process == nil || lifecycle.process != before ? done() : nil
        default:
            return done()
        }
    }

    func remove(_ node: Node, _ request: ControlRequest, _ reply: Reply) throws(APIError) {
        if cluster.shutdown != nil { throw .goingDown }
        let isForced = try request.flag("force")
        // Once any request asks to keep the folder, later ones cannot delete it.
        if try request.keeps() { node.keepsFolder = true }
        cluster.hooks.remove(node) { [cluster] problem in
            if cluster.shutdown != nil { return reply(.failure(.goingDown)) }
            if cluster.node(node.name) !== node {
                return reply(.failure(APIError(.conflict, "\(node.name) has been removed already")))
            }
            if let problem, !isForced {
                let advice = "Remove it anyway with: supervisor remove \(node.name) --force"
                return reply(.failure(APIError(.conflict, "\(problem); \(node.name) was not removed\n\(advice)")))
            }
            node.handle { $0.removeRequested(at: cluster.loop.now) }
            self.answer(reply) { Self.outcomeOfRemoval(of: node) }
        }
    }

    /// Answers once there is an outcome. Saves the state first, so that a daemon killed right afterwards does not undo it.
    private func answer(_ reply: Reply, with outcome: @escaping () -> Result<JSONValue, APIError>?) {
        cluster.waiters.once({ outcome() != nil }) { [cluster] in
            cluster.stateSaver.saveChanges()
            if let result = outcome() { reply(result) }
        }
    }

    private static func outcomeOfRemoval(of node: Node) -> Result<JSONValue, APIError>? {
        guard node.lifecycle.isRemoved else { return nil }
        guard let left = node.leftBehind else { return .success(NodeNames([node.name]).json) }
        return .failure(APIError(.conflict, "\(node.name) is removed, but its folder was not deleted: \(left)"))
    }

    func reset(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let timeToForm = try request.seconds("formed") ?? .zero
        let disks = try request.flag("disks", default: true)
        let power = try request.flag("power", default: cluster.setup.plan.allowsPowerCuts)
        if power, !cluster.setup.plan.observesConnections {
            throw APIError(.conflict, "power cuts need `power_cuts: true` or `wire: all` in cluster.yaml")
        }
        let size = try request.count("nodes")
        if size != nil { _ = try requireCopy() }
        try Reset(cluster: cluster, size: size, timeToForm: timeToForm, allowsSlowDisks: disks, allowsPowerCuts: power)
        {
            reply($0.map(\.json))
        }.begin()
    }

    /// - Parameter answer: called when everything is stopped, before open streams end.
    func goDown(keepingData: Bool, answer: @escaping (DownResult) -> Void) {
        cluster.goDown(keepingData: keepingData) { [eventStreams, logStreams] result in
            // The last events come before the answer, with which a command may exit.
            eventStreams.turnEnded()
            answer(result)
            eventStreams.endAll()
            logStreams.endAll()
        }
    }
}

extension Refusal {
    fileprivate func error(_ node: String, _ operation: Route.Operation) -> APIError {
        let why =
            switch self {
            case .notRunning: "it is not running"
            case .stopping: "it is being stopped"
            case .paused: "it is paused; resume it with: supervisor resume \(node)"
            case .notPaused: "it is not paused"
            case .removed: "it is being removed"
            }
        return APIError(.conflict, "cannot \(operation.rawValue) \(node): \(why)")
    }
}
