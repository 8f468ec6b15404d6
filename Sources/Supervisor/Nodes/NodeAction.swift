import Basics
import ClusterConfig
import ClusterFiles
import CommandKit
import ControlAPI
import Posix
import Supervision

/// The common part of `start`, `stop`, `restart`, `kill`, `pause` and their like: requests the operation for each node, then
/// waits until the status shows its effect.
struct NodeAction: Sendable {
    enum Outcome {
        case waiting
        case done
        case failed(Sentence)
        /// The node was stopped or paused before it was ready.
        case halted(NodeStatus)
    }

    let operation: Route.Operation
    var parameters: @Sendable (inout APIQuery) -> Void = { _ in }
    var body: [UInt8] = []
    /// Whether the operand `all` skips the nodes that are not running.
    var needsProcess = false
    /// The past participle for reports, such as `stopped`.
    let participle: String
    /// Compares a node's status before the operation with the present one.
    let outcome: @Sendable (_ before: NodeStatus?, _ now: NodeStatus) -> Outcome

    /// Runs the operation on the nodes that the command line names.
    @Sendable func run(_ invocation: Invocation) throws(Failure) {
        let selection = try NodeSelection(invocation)
        let client = try ControlClient(invocation)
        var names = try names(of: selection, client, invocation)
        if needsProcess, names.isEmpty { throw Failure(.failed, "no node is running") }
        if operation == .rebind, case .all = selection {
            // If no node has a NAT, the daemon's refusal for the first one says what to write.
            let behindNAT = try client.status().nodes.filter { $0.nat != nil && !$0.isJob }.map(\.name)
            names = behindNAT.isEmpty ? Array(names.prefix(1)) : behindNAT
        }
        if operation == .resume, case .all = selection {
            let paused = try client.status().pausedNodes
            if !paused.isEmpty { names = paused }
        }
        let action = try prepared(client, invocation)
        var report = try action.perform(on: names, client, invocation.console, until: invocation.deadlineForNodes())
        if startsNodes { try report.compare(client, invocation.console) }
        try report.show(invocation)
    }

    /// Returns the nodes to act on: the selected ones, and in an update the jobs with `job: always` that come before them.
    func names(of selection: NodeSelection, _ client: ControlClient, _ invocation: Invocation) throws(Failure)
        -> [NodeName]
    {
        let updates = startsNodes && invocation.arguments.has(ChangeNotes.option)
        let inRanges = startsNodes ? try NodeSelection.namesOnlyInRanges(of: invocation) : []
        if let typed = selection.typedNames, !updates, inRanges.isEmpty { return typed }
        let nodes = try client.status().nodes
        // The daemon reports a file with an error when it matters.
        let plan = nodes.contains(where: \.isJob) ? try? client.layout.loadPlan() : nil
        // A range is often typed in place of `all`, and must not run a seed either.
        let leftOut = nodes.filter { inRanges.contains($0.name) && !isPartOfAll($0, plan) }.map(\.name)
        let selected =
            selection.typedNames?.filter { !leftOut.contains($0) } ?? nodes.filter { isPartOfAll($0, plan) }.map(\.name)
        guard updates, let plan else { return selected }
        let starting = nodes.filter { selected.contains($0.name) && (operation == .restart || $0.pid == nil) }
        let earlierRoles = Set(starting.flatMap { plan.role(named: $0.role)?.prerequisites ?? [] })
        let roles = plan.roles.filter { $0.job == .always && $0.nodes > 0 && earlierRoles.contains($0.name ?? "") }
        // `--rolling` follows this order.
        let jobs = roles.sorted(on: \.prerequisites.count).flatMap { role in nodes.filter { $0.role == role.name } }
        return (jobs.map(\.name) + selected).distinct
    }

    /// Returns whether the operand `all` selects this node.
    ///
    /// `stop all` selects every node, but the other commands leave out some jobs:
    /// - `restart all` leaves out the jobs with `job: once` or `nodes: 0`.
    /// - `start all` leaves out the same jobs, and those that are done.
    /// - Faults such as `kill all` leave out every job that is not paused.
    ///
    /// - Parameter plan: what cluster.yaml says now. `job: once` protects the data as soon as the user has saved it.
    private func isPartOfAll(_ node: NodeStatus, _ plan: ClusterPlan?) -> Bool {
        let runsOnce = node.jobKind == .once || plan?.role(named: node.role)?.job == .once
        return switch operation {
        case .stop: true
        case .restart: !node.runsOnRequest && !runsOnce
        case .start: !node.runsOnRequest && !runsOnce && !node.isDone
        default: (!node.isJob || node.state == .paused) && (node.pid != nil || !needsProcess)
        }
    }

    private var startsNodes: Bool { operation == .start || operation == .restart }

    /// Runs the build before a restart or an update, and returns the action with what `--update` needs.
    func prepared(_ client: ControlClient, _ invocation: Invocation) throws(Failure) -> NodeAction {
        let updates = startsNodes && invocation.arguments.has(ChangeNotes.option)
        guard updates || operation == .restart else { return self }
        let comparison = try client.compare(.settings, for: updates ? .update : .plain)
        try Build(comparison)?.run(in: client.layout, invocation.console, until: invocation.deadline)
        var action = self
        action.parameters = { $0.updates = updates }
        if updates {
            action.body = ShellVariables(environment: CurrentProcess.environment()).json.bytes()
            if let plan = try? client.layout.loadPlan(),
                let note = OverriddenVariables.note(for: plan, in: client.layout)
            {
                invocation.console.note(note)
            }
        }
        return action
    }

    func perform(
        on names: [NodeName],
        _ client: ControlClient,
        _ console: Console,
        until deadline: Instant
    ) throws(Failure) -> NodeReport {
        let watch = try StatusWaiter(client, console: console)
        let before = try client.status()
        let jobs = before.nodes.filter {
            $0.isJob && names.contains($0.name) && (operation == .restart || operation == .start && $0.pid == nil)
        }
        let announcements = jobs.map { ($0.jobKind == .always ? JobReason.always : .requested).announcement(of: $0) }
        announcements.distinct.forEach(console.note)
        var report = try begin(on: names, in: before, client, until: deadline)
        if operation == .start {
            let running = before.nodes.filter { $0.pid != nil && [.starting, .ready, .unready].contains($0.state) }
            report.alreadyRunning = Set(running.map(\.name))
        }
        if startsNodes { report.add(earlier: try earlierNodes(startedWith: names, after: before, client)) }
        if !report.done.isEmpty { try wait(for: &report, Self.byName(before), watch, until: deadline) }
        return report
    }

    /// Returns the dependencies that the daemon has started together with the named nodes.
    private func earlierNodes(startedWith names: [NodeName], after before: ClusterStatus, _ client: ControlClient)
        throws(Failure) -> [NodeName]
    {
        let isAtRest = { (node: NodeStatus) in [.created, .stopped, .failed].contains(node.state) }
        let resting = before.nodes.filter { $0.role != nil && isAtRest($0) && !$0.isDone && !names.contains($0.name) }
        if resting.isEmpty { return [] }
        let started = try client.status().nodes.filter { !isAtRest($0) || $0.isDone && $0.jobKind == .always }
        return started.map(\.name).filter(Set(resting.map(\.name)).contains)
    }

    /// Returns when the daemon has carried out the requests. A restarted node, for instance, has a new process then, but need
    /// not be ready.
    func begin(
        on names: [NodeName],
        in status: ClusterStatus,
        _ client: ControlClient,
        until deadline: Instant
    ) throws(Failure) -> NodeReport {
        var report = NodeReport([], participle)
        let patient = try ControlClient(client.layout, client.waiter.until(deadline))
        try report.request(for: names, among: status, patient, ignoringTimeout: true) {
            APICall(operation, on: $0, body: body, query: parameters)
        }
        return report
    }

    private func wait(
        for report: inout NodeReport,
        _ before: [NodeName: NodeStatus],
        _ watch: StatusWaiter,
        until deadline: Instant
    ) throws(Failure) {
        let accepted = report.done
        let outcomes = { (status: ClusterStatus) -> [(NodeName, Outcome)] in
            let now = Self.byName(status)
            return accepted.map { name in
                if startsNodes, status.mesh.blocked > 0, let node = now[name], !node.waitsFor.isEmpty {
                    let reason: Sentence = node.reason.map { ": \($0)" } ?? ""
                    return (name, .failed("\(node: name) cannot start yet\(reason)"))
                }
                return (name, now[name].map { outcome(before[name], $0) } ?? .failed("\(node: name) was removed"))
            }
        }
        let (_, status) = try watch.look(until: deadline) { status in
            outcomes(status).allSatisfy { if case .waiting = $0.1 { false } else { true } }
        }
        if startsNodes { report.status = status }
        let nodes = Self.byName(status)
        for (name, outcome) in outcomes(status) {
            let isWaiting = nodes[name]?.waitsFor.isEmpty == false
            let command: Sentence = isWaiting ? "status" : "logs \(node: name)"
            let advice: Sentence = "Find out why with: supervisor \(command)"
            switch outcome {
            case .done: continue
            case .failed(let reason): report.fail(name, Failure(.failed, reason, advice: advice))
            case .halted(let node): report.fail(name, node.haltFailure)
            case .waiting:
                let state: Sentence = nodes[name]?.stateText ?? "\(node: name) is gone"
                let problem: Sentence = "timed out while waiting for \(node: name). At the moment, \(state)"
                report.fail(name, Failure(.timedOut, problem, advice: advice))
            }
        }
    }

    private static func byName(_ status: ClusterStatus) -> [NodeName: NodeStatus] {
        Dictionary(status.nodes.map { ($0.name, $0) }, uniquingKeysWith: { first, _ in first })
    }
}

extension NodeAction.Outcome {
    static func whenReady(_ now: NodeStatus) -> NodeAction.Outcome {
        switch now.state {
        case .ready: .done
        case .failed: .failed(now.failureText)
        case .stopped, .paused: now.isDone ? .done : .halted(now)
        case .created, .starting, .unready, .stopping, .backoff: .waiting
        }
    }

    static func when(_ isDone: Bool) -> NodeAction.Outcome { isDone ? .done : .waiting }
}
