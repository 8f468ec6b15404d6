import Basics
import ControlAPI
import JSON
import Supervision

/// Carries out the requests about one node, and answers when they have taken effect.
struct NodeRequests {
    typealias Answer = (Result<JSONValue, APIError>) -> Void

    let nodes: NodeRegistry
    let mode: Mode
    let waiters: Waiters
    let hooks: Hooks
    let saver: StateSaver
    let update: Update

    /// - Parameters:
    ///   - downtime: how long a killed node stays dead; nil to let the restart policy decide.
    ///   - timeToReady: how long the answer may wait for the node to get ready.
    func change(
        _ node: Node,
        _ operation: Route.Operation,
        updates: Bool = false,
        shell: [String: String]? = nil,
        downtime: Duration? = nil,
        timeToReady: Duration? = nil,
        done: @escaping Answer
    ) throws(APIError) {
        if operation == .start || operation == .restart {
            hooks.retry()
            node.renewal = Node.Renewal()
            // `start` does nothing to a running program.
            if operation == .restart || !node.hasProcess {
                try update.prepareStart(of: node, isRequested: updates, shell: shell)
            }
        }
        let before = node.process?.spawn
        let now = node.loop.now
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
        let finish = {
            answer(done) {
                // The status of a blocked node says what it waits for.
                Self.outcome(of: operation, on: node, before)
                    ?? (operation != .stop && hooks.isBlocked(node) ? .success(node.status().json) : nil)
            }
        }
        guard let timeToReady else { return finish() }
        waiters.once({ ![.stopping, .starting].contains(node.state) }, orAfter: timeToReady, then: finish)
    }

    /// Returns the result of a request, or nil while it is in progress.
    private static func outcome(
        of operation: Route.Operation,
        on node: Node,
        _ before: SpawnID?
    ) -> Result<JSONValue, APIError>? {
        let done = { Result<JSONValue, APIError>.success(node.status().json) }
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

    /// Runs the hook `removed`, then stops the node and deletes its folder.
    func remove(_ node: Node, keepingFolder: Bool, isForced: Bool, done: @escaping Answer) {
        // Once any request asks to keep the folder, later ones cannot delete it.
        if keepingFolder { node.keepsFolder = true }
        hooks.remove(node) { problem in
            if mode.current == .goingDown { return done(.failure(.goingDown)) }
            if nodes[node.name] !== node {
                return done(.failure(APIError(.conflict, "\(node.name) has been removed already")))
            }
            if let problem, !isForced {
                let advice = "Remove it anyway with: supervisor remove \(node.name) --force"
                return done(.failure(APIError(.conflict, "\(problem); \(node.name) was not removed\n\(advice)")))
            }
            node.remove()
            answer(done) { Self.outcomeOfRemoval(of: node, keepingFolder: keepingFolder) }
        }
    }

    /// Answers once there is an outcome. Saves the state first, so that a daemon killed right afterwards does not undo it.
    private func answer(_ done: @escaping Answer, with outcome: @escaping () -> Result<JSONValue, APIError>?) {
        waiters.once({ outcome() != nil }) {
            saver.saveChanges()
            if let result = outcome() { done(result) }
        }
    }

    private static func outcomeOfRemoval(of node: Node, keepingFolder: Bool) -> Result<JSONValue, APIError>? {
        guard node.lifecycle.isRemoved else { return nil }
        let kept = node.keepsFolder && !keepingFolder ? "\(node.folderPath): \(Disposal.keptByOther)" : nil
        guard let left = node.leftBehind ?? kept else { return .success(NodeNames([node.name]).json) }
        return .failure(APIError(.conflict, "\(node.name) is removed, but its folder was not deleted: \(left)"))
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
