import ClusterConfig
import ControlAPI
import Supervision

// Every command that starts nodes takes the same four steps. The commands differ only in the first.
//
//     ChangeRequest   says what the command asks for
//     ClusterFacts    has all that the decision depends on; the daemon's `FactFinder` gathers it
//     ChangePlanner   computes a ChangePlan from the request and the facts, using `JobRules` and `NodeStep`
//     ChangeExecutor  carries out the plan, in the daemon

/// What `up`, `add`, `start`, `restart`, `undelete` or a save under `--watch` asks of the nodes.
package struct ChangeRequest {
    /// Which of the user's changes the existing nodes get.
    package enum Changes {
        case none
        /// The settings in cluster.yaml, for the nodes that are not running.
        case settings
        /// Settings, files and programs, as with `--update`.
        case all
    }

    /// The nodes that a request may start or restart.
    enum Scope {
        case cluster
        /// The listed nodes and roles, plus all dependencies of the roles in `leadingTo`.
        case part(nodes: Set<NodeName> = [], roles: Set<String> = [], leadingTo: Set<String> = [])
    }

    var scope = Scope.cluster
    package var changes: Changes
    /// Whether all stopped nodes in the scope start. If false, a crashed node starts only when it is out of date.
    var startsStoppedNodes = true
    /// The nodes that the user has named, and whether each starts or restarts. A named job runs, whatever its kind.
    package var named: [NodeName: NodeStep.Action] = [:]
    /// The nodes to create; nil for none.
    package var additions: AddNodes?
    /// The variables of the user's shell; nil for those that the cluster has.
    package var shell: [String: String]?
}

extension ChangeRequest {
    /// Creates the request of `undelete`.
    ///
    /// - Parameter nodes: the nodes that have come back; nil to start the whole cluster.
    package init(returning nodes: [NodeSettings]?, shell: [String: String]?) {
        self.init(
            scope: nodes.map(Self.scope) ?? .cluster,
            changes: .settings,
            additions: AddNodes(.present),
            shell: shell
        )
    }

    /// Creates the request of `up`, of `add`, or of a save under `--watch`.
    package init(_ body: AddNodes, updating: Bool) {
        self.init(changes: updating ? .all : .settings, additions: body, shell: body.environment)
        if !body.roles.isEmpty { scope = .part(roles: Set(body.roles), leadingTo: Set(body.roles)) }
        if body.isAdd { changes = .none }
        // `--watch` sends the amount `present` when a file is saved.
        if body.isAdd || body.amount == .present { startsStoppedNodes = false }
    }

    /// Creates the request of `start` or `restart`.
    package init(
        _ action: NodeStep.Action,
        _ nodes: [NodeSettings],
        updating: Bool,
        haveAllRun: Bool,
        isInHunt: Bool = false
    ) {
        self.init(changes: updating ? .all : .none)
        // Dependencies start too, unless the request only restarts servers that have run before.
        let needsEarlierRoles = action == .start || !haveAllRun || nodes.contains(where: \.isJob)
        // In a hunt, only the story says which nodes run.
        scope = needsEarlierRoles && !isInHunt ? Self.scope(of: nodes) : .part(nodes: Set(nodes.map(\.name)))
        for node in nodes { named[node.name] = action }
    }

    /// Returns a scope that contains the nodes and their dependencies.
    private static func scope(of nodes: [NodeSettings]) -> Scope {
        // An update may change `after`, so include both the current dependencies and the ones in cluster.yaml.
        let (earlier, own) = (Set(nodes.flatMap(\.prerequisites)), Set(nodes.compactMap(\.role?.name)))
        return .part(nodes: Set(nodes.map(\.name)), roles: earlier, leadingTo: own)
    }

    package var needsClusterFile: Bool { changes != .none || additions != nil }

    /// Whether a running node restarts because it is out of date. A request that names nodes restarts no others.
    var restartsOutOfDateNodes: Bool { changes == .all && named.isEmpty }

    package func covers(_ node: NodeSettings, in cluster: ClusterPlan) -> Bool {
        guard case .part(let nodes, let roles, let later) = scope else { return true }
        if nodes.contains(node.name) { return true }
        guard let role = node.role?.name else { return false }
        return roles.contains(role) || later.contains { cluster.role(named: $0)?.prerequisites.contains(role) == true }
    }

    /// Returns whether the request may run a job that the user has not named.
    package func mayRun(_ job: ExistingNode, in cluster: ClusterPlan) -> Bool {
        // `start web` needs only the jobs that `web` would otherwise wait for.
        if !named.isEmpty, job.isDone || job.hasProcess { return false }
        return covers(job.settings, in: cluster)
    }

    /// Returns whether the request may give a node a new process.
    package func mayStart(_ node: ExistingNode, in cluster: ClusterPlan) -> Bool {
        if let action = named[node.name] { return action == .restart || !node.hasProcess }
        guard covers(node.settings, in: cluster) else { return false }
        switch node.state {
        case .created, .stopped, .failed, .backoff, .stopping: return startsStoppedNodes || restartsOutOfDateNodes
        case .starting, .ready, .unready: return restartsOutOfDateNodes
        // Stopping a paused node would resume it.
        case .paused: return false
        }
    }
}

extension AddNodes {
    /// Whether the request comes from `add`, which only creates nodes.
    package var isAdd: Bool {
        if case .more = amount { true } else { false }
    }
}
