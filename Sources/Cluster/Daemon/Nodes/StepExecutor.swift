import Basics
import EventLoop
import Planning

/// Carries out the steps of all requests, each when it is due.
final class StepExecutor {
    private let nodes: NodeRegistry
    private let gate: StartGate
    private let loop: EventLoop
    private lazy var timer = DeadlineTimer(loop) { [gate] in gate.reconsider() }

    init(_ nodes: NodeRegistry, _ gate: StartGate, _ loop: EventLoop) {
        self.nodes = nodes
        self.gate = gate
        self.loop = loop
    }

    /// Plans and begins the same action for several nodes.
    func begin(_ action: NodeStep.Action, for chosen: [Node]) { begin(plan(action, for: chosen)) }

    func plan(_ action: NodeStep.Action, for chosen: [Node]) -> [NodeStep] {
        let actions = Dictionary(uniqueKeysWithValues: chosen.map { ($0.name, action) })
        let subjects = (chosen.count == 1 ? chosen : nodes.all).map {
            NodeStep.Subject(
                present: $0.settings,
                next: $0.wanted,
                activity: nodes.activity(of: $0),
                isReturning: $0.returnDeadline != nil
            )
        }
        return NodeStep.plan(named: actions, among: subjects)
    }

    /// Queues the steps of a request. The ``Cluster`` calls ``carryOutDueSteps()`` as soon as no event is being handled,
    /// which is usually before this returns.
    func begin(_ steps: [NodeStep]) {
        nodes.pendingSteps.add(steps)
        gate.reconsider()
    }

    /// Called after each change of a node.
    func carryOutDueSteps() {
        guard nodes.pendingSteps.hasSteps else { return }
        let ending = Set(nodes.all.lazy.filter(\.isEnding).map(\.name))
        let returning = nodes.all.filter { $0.returnDeadline != nil }
        let jobs = Set(nodes.all.lazy.filter(\.isRunningJob).map(\.name))
        timer.set(to: returning.compactMap(\.returnDeadline).min() ?? .distantFuture)
        let steps = nodes.pendingSteps.takeDueSteps(ending: ending, returning: Set(returning.map(\.name)), jobs: jobs)
        let due = steps.compactMap { step in
            nodes[step.node].map { (node: $0, action: step.action) }
        }
        let held = due.count > 1 ? due.filter { $0.action != .start && $0.node.holdForStop() } : []
        gate.awaitExits(of: held.filter { $0.action == .restart }.map(\.node))
        for (node, action) in due {
            if action.startsProcess { node.expectReturn() }
            switch action {
            case .start: node.start()
            case .restart: node.restart()
            case .stop(let purpose): node.stop(for: purpose)
            case .remove: node.remove()
            }
        }
    }
}

extension NodeRegistry {
    /// Returns what a node is doing. One whose stop is planned counts as stopping already.
    func activity(of node: Node) -> NodeStep.Subject.Activity {
        if let action = pendingSteps.action(for: node.name) { return action.startsProcess ? .restarting : .stopping }
        if node.state == .stopping { return node.lifecycle.isRestarting ? .restarting : .stopping }
        return node.lifecycle.process == nil ? .idle : .running
    }
}
