import Basics
import ClusterFiles
import ControlAPI
import JSON
import Supervision

/// Carries out the requests about named nodes, and answers when they have taken effect.
struct NodeRequests {
    typealias Answer = (Result<JSONValue, APIError>) -> Void
    /// Takes the result for one of several nodes.
    typealias Answers = (Node, Result<JSONValue, APIError>) -> Void

    let nodes: NodeRegistry
    let activity: ClusterActivity
    let waiters: Waiters
    let hooks: Hooks
    let isCopy: Bool
    let saver: StateSaver
    let updater: NodeUpdater
    let executor: StepExecutor
    let disposal: Disposal

    /// - Parameters:
    ///   - downtime: how long a killed node stays dead; nil to let the restart policy decide.
    ///   - timeToReady: how long the answer may wait for the node to get ready.
    /// - Throws: if the request is refused for all nodes. `done` is not called then.
    func change(
        _ chosen: [Node],
        _ operation: Route.Operation,
        startMode: StartMode = .plain,
        shell: [String: String]? = nil,
        downtime: Duration? = nil,
        timeToReady: Duration? = nil,
        done: @escaping Answers
    ) throws(APIError) {
        if operation == .start || operation == .restart {
            hooks.retry()
            for node in chosen { node.clearAppliedChanges() }
            // `start` does nothing to a running program.
            let spawning = chosen.filter { operation == .restart || !$0.hasProcess }
            try updater.prepareStart(of: spawning, startMode, in: shell)
            if !isCopy { nodes.endCreation() }
        }
        var accepted: [Node] = []
        for node in chosen {
            if let refusal = refusal(of: operation, by: node, downtime: downtime) {
                done(node, .failure(refusal.error(node.name, operation)))
            } else {
                accepted.append(node)
                if node.isJob, operation == .restart || operation == .start && !node.hasProcess {
                    node.setPermit(.request)
                    updater.events.record(
                        .nodeState,
                        node: node.name,
                        message: "\(node: node.name): \(JobReason.requested.announcement(of: node))"
                    )
                }
                awaitEffect(of: operation, on: node, timeToReady: timeToReady) { done(node, $0) }
            }
        }
        switch operation {
        case .start: executor.begin(.start, for: accepted)
        case .restart: executor.begin(.restart, for: accepted)
        case .stop: executor.begin(.stop(.request), for: accepted)
        case .kill: for node in accepted { node.kill(until: downtime.map { node.loop.now + $0 }) }
        default: for node in accepted { node.handle { $0.requested(operation, downtime: downtime, at: node.loop.now) } }
        }
    }

    /// Tries the request on a copy of the node's lifecycle, because the node itself may have to wait for others.
    private func refusal(of operation: Route.Operation, by node: Node, downtime: Duration?) -> Refusal? {
        var lifecycle = node.lifecycle
        for case .refuse(let reason) in lifecycle.requested(operation, downtime: downtime, at: node.loop.now) {
            return reason
        }
        return nil
    }

    private func awaitEffect(
        of operation: Route.Operation,
        on node: Node,
        timeToReady: Duration?,
        done: @escaping Answer
    ) {
        let before = node.process?.spawn
        let awaitsTurn = {
            [.start, .restart, .stop].contains(operation) && nodes.pendingSteps.action(for: node.number) != nil
        }
        let finish = {
            answer(done) {
                if awaitsTurn() { return nil }
                // The node exited before it became ready. Answer now, because `kill --for` can postpone its restart far
                // beyond this request's timeout.
                if timeToReady != nil, node.state == .backoff { return .success(node.status().json) }
                // The status of a blocked node says what it waits for.
                return Self.outcome(of: operation, on: node, before)
                    ?? (operation != .stop && hooks.isBlocked(node) ? .success(node.status().json) : nil)
            }
        }
        guard let timeToReady else { return finish() }
        waiters.once(
            { !awaitsTurn() && ![.stopping, .starting].contains(node.state) },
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
        let done = { Result<JSONValue, APIError>.success(node.statusJSON) }
        let lifecycle = node.lifecycle
        if lifecycle.isRemoved { return .failure(APIError(.conflict, "\(node: node.name) is being removed")) }
        switch operation {
        case .start, .restart:
            if let failure = node.failure {
                return .failure(APIError(.conflict, "\(node: node.name) failed: \(failure)"))
            }
            if node.isDone { return done() }
            if lifecycle.state == .stopped {
                return .failure(APIError(.conflict, "\(node: node.name) was stopped before it had started"))
            }
            guard let process = lifecycle.process, lifecycle.state != .stopping else { return nil }
            return operation == .start || process != before ? done() : nil
        case .stop:
            if lifecycle.isAtRest { return done() }
            guard let process = lifecycle.process, process != before, lifecycle.state != .stopping else { return nil }
            return .failure(APIError(.conflict, "\(node: node.name) was started again before it had stopped"))
        case .kill:
            return lifecycle.process == nil || lifecycle.process != before ? done() : nil
        default:
            return done()
        }
    }

    /// Removes nodes one at a time, each before the roles that it comes after.
    func remove(_ chosen: [Node], keepingFolders: Bool, isForced: Bool, done: @escaping Answers) {
        if keepingFolders { for node in chosen { node.keepFolder() } }
        let removal = Disposal.Removal(ofSeveralNodes: chosen.count > 1)
        disposal.begin(removal, of: chosen)
        var remaining = chosen.count
        removeInTurn(chosen, keepingFolders: keepingFolders, isForced: isForced) { node, result in
            remaining -= 1
            if remaining == 0 { disposal.end(removal) }
            done(node, result)
        }
    }

    private func removeInTurn(_ chosen: [Node], keepingFolders: Bool, isForced: Bool, done: @escaping Answers) {
        let numbers = Set(chosen.map(\.number))
        let free = Set(
            executor.plan(.remove, for: chosen).filter { $0.awaitedExits.isDisjoint(with: numbers) }.map(\.node)
        )
        guard let next = chosen.first(where: { free.contains($0.number) }) ?? chosen.first else { return }
        remove(next, keepingFolder: keepingFolders, isForced: isForced) { result in
            done(next, result)
            let rest = chosen.filter { $0 !== next }
            if activity.current == .goingDown {
                for node in rest { done(node, .failure(.goingDown)) }
                return
            }
            waiters.checkInNextTurn()
            removeInTurn(rest, keepingFolders: keepingFolders, isForced: isForced, done: done)
        }
    }

    /// Runs the hook `removed`, then stops the node, hands its pool over, and deletes its folder.
    private func remove(_ node: Node, keepingFolder: Bool, isForced: Bool, done: @escaping Answer) {
        let tooLate = APIError(.conflict, "\(node: node.name) has been removed already")
        guard nodes[node.name] === node else { return done(.failure(tooLate)) }
        hooks.remove(node) { problem in
            if activity.current == .goingDown { return done(.failure(.goingDown)) }
            guard nodes[node.name] === node else { return done(.failure(tooLate)) }
            if let problem, !isForced {
                let advice = Advice.remove([node], keepingFolders: keepingFolder, isForced: true).offered(
                    "To remove it anyway"
                )
                return done(.failure(APIError(.conflict, "\(problem); \(node: node.name) was not removed\n\(advice)")))
            }
            let handover = disposal.handovers.expect(node)
            executor.begin(.remove, for: [node])
            answer(done) { outcomeOfRemoval(of: node, handover, keepingFolder: keepingFolder) }
        }
    }

    /// Answers once there is an outcome. Saves the state first, so that a daemon killed right afterwards does not undo it.
    private func answer(_ done: @escaping Answer, with outcome: @escaping () -> Result<JSONValue, APIError>?) {
        waiters.once({ outcome() != nil }) {
            saver.saveChanges()
            if let result = outcome() { done(result) }
        }
    }

    private func outcomeOfRemoval(of node: Node, _ handover: Handovers.Progress, keepingFolder: Bool) -> Result<
        JSONValue, APIError
    >? {
        guard node.lifecycle.isRemoved, !handover.isAwaitingHeir else { return nil }
        let removed = NodeNames([node.name], keptPools: handover.kept)
        let kept = node.keepsFolder && !keepingFolder ? "\(node.folderPath): \(Disposal.keptByOther)" : nil
        guard let left = disposal.leftBehind[node.name] ?? kept else { return .success(nodes.json(of: removed)) }
        return .failure(APIError(.conflict, "\(node: node.name) was removed, but its folder was not deleted: \(left)"))
    }
}

extension NodeLifecycle {
    fileprivate mutating func requested(_ operation: Route.Operation, downtime: Duration?, at now: Instant)
        -> [LifecycleAction]
    {
        switch operation {
        case .start: startRequested(at: now)
        case .stop: stopRequested(at: now)
        case .restart: restartRequested(at: now)
        case .kill: killRequested(at: now, restUntil: downtime.map { now + $0 })
        case .pause: pauseRequested(at: now)
        case .resume: resumeRequested(at: now)
        default: []
        }
    }
}

extension Refusal {
    fileprivate func error(_ node: String, _ operation: Route.Operation) -> APIError {
        let why: Sentence =
            switch self {
            case .notRunning: "it is not running"
            case .stopping: "it is being stopped"
            case .paused: "it is paused; resume it with: supervisor resume \(node: node)"
            case .notPaused: "it is not paused"
            case .removed: "it is being removed"
            }
        return APIError(.conflict, "cannot \(operation.rawValue) \(node: node): \(why)")
    }
}
