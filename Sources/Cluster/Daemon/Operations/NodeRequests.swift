import Basics
import ControlAPI
import JSON
import Planning
import Supervision

/// Carries out the requests about named nodes, and answers when they have taken effect.
package struct NodeRequests {
    package typealias Answer = (Result<JSONValue, APIError>) -> Void
    /// Takes the result for one of several nodes.
    package typealias Answers = (Node, Result<JSONValue, APIError>) -> Void

    let changes: ChangeExecutor
    let disposal: Disposal

    private var nodes: NodeRegistry { changes.parts.nodes }
    private var activity: ClusterActivity { changes.parts.activity }
    private var waiters: Waiters { changes.parts.waiters }
    private var hooks: Hooks { changes.hooks }
    private var steps: StepExecutor { changes.steps }

    /// - Parameters:
    ///   - downtime: how long a killed node stays dead; nil to let the restart policy decide.
    ///   - timeToReady: how long the answer may wait for the node to get ready.
    /// - Throws: if the request is refused for all nodes. `done` is not called then.
    package func change(
        _ chosen: [Node],
        _ operation: Route.Operation,
        updating: Bool = false,
        shell: [String: String]? = nil,
        downtime: Duration? = nil,
        timeToReady: Duration? = nil,
        done: @escaping Answers
    ) throws(APIError) {
        let refusals = chosen.map { refusal(of: operation, by: $0, downtime: downtime) }
        let accepted = zip(chosen, refusals).filter { $1 == nil }.map(\.0)
        let processes = accepted.map(\.process?.spawn)
        switch operation {
        case .start: try start(.start, accepted, updating: updating, shell: shell)
        case .restart: try start(.restart, accepted, updating: updating, shell: shell)
        case .stop: steps.begin(.stop(.request), for: accepted)
        case .kill: for node in accepted { node.kill(until: downtime.map { node.loop.now + $0 }) }
        default: for node in accepted { node.handle { $0.requested(operation, downtime: downtime, at: node.loop.now) } }
        }
        for case (let node, let refusal?) in zip(chosen, refusals) {
            done(node, .failure(refusal.error(node.name, operation)))
        }
        for (node, process) in zip(accepted, processes) {
            awaitEffect(of: operation, on: node, after: process, timeToReady: timeToReady) { done(node, $0) }
        }
    }

    private func start(_ action: NodeStep.Action, _ chosen: [Node], updating: Bool, shell: [String: String]?)
        throws(APIError)
    {
        if chosen.isEmpty { return }
        // `start` does nothing to a running program.
        let updating = updating && (action == .restart || chosen.contains { !$0.hasProcess })
        var request = ChangeRequest(
            action,
            chosen.map(\.wanted),
            updating: updating,
            haveAllRun: chosen.allSatisfy(\.hasRun),
            isInHunt: changes.parts.isHuntCopy
        )
        request.shell = shell
        let (plan, configuration) = try changes.plan(request)
        try changes.carryOut(plan, from: configuration)
        // The answer is a node's status, which has no room for notes.
        for (name, obstacle) in plan.heldJobs.sorted(on: \.key) {
            guard let job = nodes[name] else { continue }
            changes.parts.events.record(.warning, node: job.name, message: obstacle.announcement(of: job))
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

    /// - Parameter before: the node's process before the request.
    private func awaitEffect(
        of operation: Route.Operation,
        on node: Node,
        after before: SpawnID?,
        timeToReady: Duration?,
        done: @escaping Answer
    ) {
        let awaitsTurn = {
            [.start, .restart, .stop].contains(operation) && nodes.pendingSteps.action(for: node.name) != nil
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
    package func remove(_ chosen: [Node], keepingFolders: Bool, isForced: Bool, done: @escaping Answers) {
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
        let names = Set(chosen.map(\.name))
        let free = Set(
            steps.plan(.remove, for: chosen).filter { $0.awaitedExits.isDisjoint(with: names) }.map(\.node)
        )
        guard let next = chosen.first(where: { free.contains($0.name) }) ?? chosen.first else { return }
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
            steps.begin(.remove, for: [node])
            answer(done) { outcomeOfRemoval(of: node, handover, keepingFolder: keepingFolder) }
        }
    }

    /// Answers once there is an outcome. Saves the state first, so that a daemon killed right afterwards does not undo it.
    private func answer(_ done: @escaping Answer, with outcome: @escaping () -> Result<JSONValue, APIError>?) {
        waiters.once({ outcome() != nil }) {
            changes.saver.saveChanges()
            if let result = outcome() { done(result) }
        }
    }

    private func outcomeOfRemoval(of node: Node, _ handover: Handovers.Progress, keepingFolder: Bool) -> Result<
        JSONValue, APIError
    >? {
        guard node.lifecycle.isRemoved, !handover.isAwaitingHeir else { return nil }
        let removed = AffectedNodes([node.name], keptPools: handover.kept)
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
    fileprivate func error(_ node: NodeName, _ operation: Route.Operation) -> APIError {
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
