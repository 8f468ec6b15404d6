import ClusterConfig
import ControlAPI
import Supervision
import TestSupport

@testable import Planning

/// A cluster as a test describes it. It gathers the facts for a request as the daemon does, but from its own values.
struct DescribedCluster {
    var facts: ClusterFacts
    /// What a comparison would find, by node number.
    var changes: [NodeName: [Change]] = [:]

    /// - Parameters:
    ///   - states: the states of the nodes, beginning with node-1; nil leaves a number free.
    ///   - edited: what cluster.yaml says now, if the user has edited it.
    init(_ yaml: String, _ states: [NodeState?] = [], edited: String? = nil) throws {
        let applied = try ClusterPlan.parse(yaml, file: "cluster.yaml", variables: [:])
        let latest = try ClusterPlan.parse(edited ?? yaml, file: "cluster.yaml", variables: [:])
        facts = ClusterFacts(latest, applied: applied)
        facts.directory = "/cluster"
        for case (let index, let state?) in states.enumerated() {
            let settings = applied.node(NodeName(index + 1))
            let hasProcess = [.starting, .ready, .unready, .paused, .stopping].contains(state)
            let activity: NodeStep.Subject.Activity = state == .stopping ? .stopping : hasProcess ? .running : .idle
            var node = ExistingNode(settings, earlier: settings, state, activity)
            node.hasProcess = hasProcess
            facts.nodes.append(node)
        }
    }

    subscript(name: NodeName) -> ExistingNode {
        get { facts.nodes.filter { $0.name == name }[0] }
        set { facts.nodes = facts.nodes.map { $0.name == name ? newValue : $0 } }
    }

    /// Makes these jobs ones that have succeeded.
    mutating func finish(_ jobs: NodeName...) {
        for job in jobs {
            self[job].isDone = true
            self[job].hasFinished = true
            self[job].hasSucceeded = true
        }
    }

    /// Returns the plan for a command line such as `up web --update` or `restart 1 2`. `save` stands for a save under
    /// `--watch`.
    func plan(_ command: String) throws -> ChangePlan {
        let words = command.split(separator: " ").map(String.init)
        let numbers = words.compactMap { Int($0) }
        let roles = words.dropFirst().filter(RoleName.isValid)
        let updates = words.contains("--update")
        let named = facts.nodes.map(\.settings).filter { numbers.contains($0.name.number) }
        switch words[0] {
        case "up":
            var body = AddNodes(numbers.first.map(AddNodes.Amount.upTo) ?? .configured)
            body.roles = roles
            return try plan(ChangeRequest(body, updating: updates))
        case "add":
            return try plan(ChangeRequest(AddNodes(.more(numbers.first ?? 1), role: roles.first), updating: false))
        case "save": return try plan(ChangeRequest(AddNodes(.present), updating: true))
        case "start": return try plan(ChangeRequest(.start, named, updating: updates, haveAllRun: true))
        case "restart": return try plan(ChangeRequest(.restart, named, updating: updates, haveAllRun: true))
        default: preconditionFailure("\(words[0]) is not a command")
        }
    }

    func plan(_ request: ChangeRequest) throws -> ChangePlan {
        var facts = facts
        if !request.needsClusterFile { facts.cluster = facts.applied }
        for (index, node) in facts.nodes.enumerated() {
            let mayStart = request.mayStart(node, in: facts.cluster)
            let latest = facts.cluster.node(node.name, as: node.settings.role)
            if mayStart, request.changes != .none {
                facts.nodes[index].isChangeable = true
                facts.nodes[index].settings = latest
            }
            if facts.nodes[index].isChangeable || request.changes == .all && node.state != .paused {
                var diff = facts.diffs[node.name] ?? NodeDiff(wanted: latest)
                diff.changes = changes[node.name] ?? []
                facts.diffs[node.name] = diff
            } else if mayStart {
                facts.diffs[node.name] = NodeDiff(wanted: node.settings)
            }
        }
        facts.new = try facts.newNodes(for: request.additions)
        return try ChangePlanner.plan(request, given: facts)
    }
}

extension ChangePlan {
    var started: [NodeName] { actions.filter { $0.value == .start }.keys.sorted() }
    var restarted: [NodeName] { actions.filter { $0.value == .restart }.keys.sorted() }
    var created: [NodeName] { new.settings.map(\.name) }
    var withNewSettings: [NodeName] { updates.filter(\.hasNewSettings).map(\.name) }
    var files: [NodeName: FileChanges.Selection] {
        Dictionary(uniqueKeysWithValues: updates.map { ($0.name, $0.files) })
    }
}
