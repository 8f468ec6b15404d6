import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

/// Every `up --update`, and `up` and `add` in a cluster that already has nodes.
extension UpOperation {
    /// Creates the missing nodes, and starts the stopped ones. An update also restarts those that are out of date.
    ///
    /// Only the *changeable* nodes are compared with the files. They are the nodes that do not run, and in an update
    /// also the running ones. Each of them then either gets a new process, or takes what it can without one.
    func reconcile(_ request: AddNodes, _ mode: StartMode) throws(APIError) -> NodeNames {
        // Steps 1 and 2: gather the facts, and compute the changes.
        let changeable = nodes.all.filter { mayChangeSettings(of: $0, request, mode) }
        let latest: LoadedConfiguration
        do {
            latest = try updater.reader.read(in: request.environment, for: mode)
            try updater.reader.checkCanApply(latest, to: changeable)
        } catch {
            if mode == .update { throw error }
            return try startWithPresentSettings(request, despite: error)
        }
        // `keep_data` takes effect as soon as it is in the file, even if this request is refused below.
        for node in nodes.all { node.updateKeepDataMark(from: latest) }
        try updater.data.check(latest, for: changeable, among: nodes.all)
        var planner = try readFoldersAndMakePlanner(
            for: latest,
            existing: describeNodes(giving: latest, to: changeable)
        )
        let additions = try planner.additions(for: request)
        let compared = try compare(changeable, with: latest, besides: additions, mode)

        // Step 3: make a plan. Nothing is written yet, and no node is started or stopped.
        if mode == .update {
            planner.noteChanges(Dictionary(uniqueKeysWithValues: compared.map { ($0.node.number, $0.diff.changes) }))
        }
        let reachesAllNodes = changeable.count == nodes.all.count
        let decision = try planAndCheck(
            request,
            by: planner,
            adding: additions,
            latest,
            reachesAllNodes: reachesAllNodes
        )

        // Step 4: act.
        return try carryOut(decision, for: compared, mode)
    }

    private func carryOut(_ decision: UpDecision, for compared: [ComparedNode], _ mode: StartMode) throws(APIError)
        -> NodeNames
    {
        let new = try createNodes(decision)
        let notStarting = compared.filter { !decision.plan.starts($0.node.number) }
        if mode == .update { try updater.forgetSparedFilesAndWarn(of: notStarting.filter { !$0.diff.isOutOfDate }) }

        // The nodes that restart get their new settings and files, and the others what they can take while running.
        try prepareNextProcesses(of: compared, and: new, decision, mode)
        applyWithoutRestart(to: notStarting, decision, mode)
        putInForceIfAllowed(decision, mode)

        return beginStartsAndRestarts(decision, new: new)
    }

    /// A plain `up` starts the stopped nodes even if cluster.yaml cannot be applied, but it creates none.
    private func startWithPresentSettings(_ request: AddNodes, despite problem: APIError) throws(APIError) -> NodeNames
    {
        let current = updater.applied.current
        try updater.data.check(current, for: [], among: nodes.all)
        let planner = try readFoldersAndMakePlanner(for: current, existing: describeNodes(giving: current, to: []))
        let additions = try planner.additions(for: request)
        // Nodes that have failed would only fail again with their old settings.
        guard additions.create.isEmpty, !nodes.all.allSatisfy({ $0.state == .failed }) else { throw problem }
        let decision = try planAndCheck(request, by: planner, adding: additions, current, reachesAllNodes: false)

        for node in decision.existingToStart { node.clearAppliedChanges() }
        try updater.prepareWithPresentSettings(decision.existingToStart)
        return beginStartsAndRestarts(decision, new: [])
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

    private func describeNodes(giving latest: LoadedConfiguration, to changeable: [Node]) -> [UpPlanner.ExistingNode] {
        let numbers = Set(changeable.map(\.number))
        return nodes.all.map { node in
            UpPlanner.ExistingNode(
                settings: numbers.contains(node.number) ? latest.settings(for: node) : node.wanted,
                earlier: node.settings,
                state: state(of: node),
                activity: nodes.activity(of: node),
                membership: node.membership,
                hasFinished: node.hasFinished,
                isDone: node.isDone,
                hasFailed: node.hasFailedJob,
                hasSucceeded: node.hasSucceededOnPresentNodes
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

    // MARK: Acting

    /// Gives the nodes that start their new settings and files.
    ///
    /// A node that is out of date and stays stopped gets them too, so that it is up to date whenever it starts.
    private func prepareNextProcesses(
        of compared: [ComparedNode],
        and new: [Node],
        _ decision: UpDecision,
        _ mode: StartMode
    ) throws(APIError) {
        let updated = compared.filter { each in
            if decision.plan.starts(each.node.number) { return true }
            return each.diff.isOutOfDate && !each.node.isDone
        }
        for node in decision.existingToStart + updated.map(\.node) { node.clearAppliedChanges() }
        let reused = withEarlierFolders(among: new, decision.plan)
        try updater.prepare(updated + reused, from: decision.configuration, mode)
    }

    /// Gives the nodes that do not start the settings that need no new process.
    private func applyWithoutRestart(to notStarting: [ComparedNode], _ decision: UpDecision, _ mode: StartMode) {
        // A finished job has no process that a new setting could disturb, so it always follows cluster.yaml.
        let allowed = mayApplyToWholeCluster(decision, mode) ? notStarting : notStarting.filter(\.node.isJob)
        updater.applyWithoutRestart(decision.configuration, to: allowed)
    }

    private func putInForceIfAllowed(_ decision: UpDecision, _ mode: StartMode) {
        guard mayApplyToWholeCluster(decision, mode) else { return }
        // An update that has found nothing to do must not give later nodes the variables of its shell.
        let startsNothing = decision.existingToStart.isEmpty && decision.plan.create.isEmpty
        let isSameFile = decision.configuration.plan == updater.applied.current.plan
        if mode == .update, startsNothing, isSameFile { return }
        updater.putInForce(decision.configuration)
    }

    /// Returns whether the latest configuration may replace the one in force. Without `--update`, nothing may change
    /// for a running node.
    private func mayApplyToWholeCluster(_ decision: UpDecision, _ mode: StartMode) -> Bool {
        if mode == .update || decision.reachesAllNodes { return true }
        let differsOnlyInNodeCounts = decision.configuration.keys(differingFrom: updater.applied.current).isEmpty
        return differsOnlyInNodeCounts
    }
}
