import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

/// `up`, `up --update` and `add` in a cluster that already has nodes, some of which may be out of date.
extension UpOperation {
    func startBesideExistingNodes(_ request: AddNodes, _ mode: StartMode) throws(APIError) -> NodeNames {
        let changeable = nodes.all.filter { mayChangeSettings(of: $0, request, mode) }
        let latest: LoadedConfiguration
        do {
            latest = try updater.reader.read(in: request.environment, for: mode)
            try updater.reader.checkCanApply(latest, to: changeable)
        } catch {
            if mode == .update { throw error }
            return try startWithPresentSettings(request, despite: error)
        }
        for node in nodes.all { node.takeMark(from: latest) }
        try updater.data.check(latest, for: changeable, among: nodes.all)

        // Decide. Nothing is written yet, and no node is started or stopped.
        var planner = try makePlanner(for: latest, existing: describeNodes(giving: latest, to: changeable))
        let additions = try planner.additions(for: request)
        let compared = try compare(changeable, with: latest, besides: additions, mode)
        planner.noteChanges(reasonsToRestart(among: compared, mode))
        let plan = try makePlan(for: request, by: planner, adding: additions, latest, comparedCount: compared.count)

        // Act.
        let starting = nodes.all.filter { plan.starts($0.number) }
        let earlier = nodes.all.first?.knownStart?.configuration.plan
        let new = try createNodes(of: plan, from: latest)
        try prepare(starting, and: new, compared, plan, latest, mode)
        return start(plan, of: request, new: new, existing: starting, latest, after: earlier)
    }

    /// A plain `up` starts the stopped nodes even if cluster.yaml cannot be applied, but it creates none.
    private func startWithPresentSettings(_ request: AddNodes, despite problem: APIError) throws(APIError) -> NodeNames
    {
        let current = updater.applied.current
        try updater.data.check(current, for: [], among: nodes.all)
        let planner = try makePlanner(for: current, existing: describeNodes(giving: current, to: []))
        let additions = try planner.additions(for: request)
        // Nodes that have failed would only fail again with their old settings.
        guard additions.create.isEmpty, !nodes.all.allSatisfy({ $0.state == .failed }) else { throw problem }
        let plan = try makePlan(for: request, by: planner, adding: additions, current)

        let starting = nodes.all.filter { plan.starts($0.number) }
        let earlier = nodes.all.first?.knownStart?.configuration.plan
        let new = try createNodes(of: plan, from: current)
        for node in starting { node.recordAppliedChanges(AppliedChanges()) }
        try updater.prepareWithPresentSettings(starting)
        return start(plan, of: request, new: new, existing: starting, current, after: earlier)
    }

    // MARK: Deciding

    /// Returns whether a request may give a node the settings of the latest cluster.yaml.
    private func mayChangeSettings(of node: Node, _ request: AddNodes, _ mode: StartMode) -> Bool {
        if request.isAdd { return false }
        switch state(of: node) {
        case .created, .stopped, .failed, .backoff, .stopping: return true
        case .starting, .ready, .unready: return mode == .update
        // Stopping a paused node would resume it.
        case .paused: return false
        }
    }

    /// A node that waits for its turn to stop counts as stopping.
    private func state(of node: Node) -> NodeState {
        nodes.pendingSteps.action(for: node.number) == nil ? node.state : .stopping
    }

    private func describeNodes(giving latest: LoadedConfiguration, to changeable: [Node]) -> [UpPlanner.Present] {
        let numbers = Set(changeable.map(\.number))
        return nodes.all.map { node in
            UpPlanner.Present(
                settings: numbers.contains(node.number) ? latest.settings(for: node) : node.wanted,
                earlier: node.settings,
                state: state(of: node),
                activity: nodes.activity(of: node),
                membership: node.membership,
                hasFinished: node.hasFinished,
                isDone: node.isDone,
                isMarked: node.isMarked,
                lastPrerequisites: node.lastStart.settings.prerequisites
            )
        }
    }

    private func compare(
        _ chosen: [Node],
        with latest: LoadedConfiguration,
        besides additions: UpPlan,
        _ mode: StartMode
    )
        throws(APIError) -> [ComparedNode]
    {
        // When a role gets its first nodes, the lists of its peers stop being empty. The comparison has to include these
        // new nodes, to find the existing nodes that use such a list.
        let firstOfTheirRoles = additions.create.map(\.settings).filter { node in
            guard let role = node.role else { return false }
            return nodes.members(ofRole: role.name).isEmpty
        }
        if mode == .update { updater.platform.observeFiles(of: chosen) }
        let compared = try updater.finder.compare(chosen, with: latest, joinedBy: firstOfTheirRoles)
        if mode == .update { try updater.requirePrograms(of: compared) }
        return compared
    }

    /// Returns the changes that the request acts on, by node number.
    private func reasonsToRestart(among compared: [ComparedNode], _ mode: StartMode) -> [Int: [Change]] {
        var reasons: [Int: [Change]] = [:]
        for each in compared {
            if mode == .update {
                reasons[each.node.number] = each.diff.changes
            } else if each.diff.wanted.isJob {
                // An edited job runs again even without --update, because the starting nodes may need its migration.
                reasons[each.node.number] = each.diff.changes.filter { $0.origin != .template }
            }
        }
        return reasons
    }

    // MARK: Acting

    /// Gives the nodes the settings and the files for their next processes.
    private func prepare(
        _ starting: [Node],
        and new: [Node],
        _ compared: [ComparedNode],
        _ plan: UpPlan,
        _ latest: LoadedConfiguration,
        _ mode: StartMode
    ) throws(APIError) {
        // An outdated node that stays stopped is prepared too, so that it is up to date whenever it starts.
        let updated = compared.filter { plan.starts($0.node.number) || ($0.diff.isOutOfDate && !$0.node.isDone) }
        let notStarting = compared.filter { !plan.starts($0.node.number) }
        for node in starting + updated.map(\.node) { node.recordAppliedChanges(AppliedChanges()) }
        if mode == .update { try updater.spareFiles(of: notStarting.filter { !$0.diff.isOutOfDate }) }
        try updater.prepare(updated + withEarlierFolders(among: new, plan), from: latest, mode)
        updater.applyWithoutRestart(latest, to: notStarting.filter(\.node.isJob))

        // Without --update, nothing may change for a running node. So the new configuration comes into force only if
        // it reaches all nodes, or if it differs in nothing but the number of nodes.
        let current = updater.applied.current
        let reachesAllNodes = compared.count + new.count == nodes.all.count
        guard mode == .update || reachesAllNodes || latest.keys(differingFrom: current).isEmpty else { return }
        updater.applyWithoutRestart(latest, to: notStarting)
        // An update that had nothing to do must not give later nodes the variables of its shell.
        let wasNeedless = mode == .update && starting.isEmpty && new.isEmpty && latest.plan == current.plan
        if !wasNeedless { updater.putInForce(latest) }
    }
}
