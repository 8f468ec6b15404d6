import Basics
import ClusterConfig
import ControlAPI
import NodeDisk
import Planning
import Posix
import Supervision

/// Passes a ``ChangeRequest`` to the planner, and executes the plan. The code is the same for all commands.
struct ChangeExecutor {
    let parts: SharedParts
    let finder: FactFinder
    let copier: TemplateCopier
    let platform: any Platform
    let gate: StartGate
    let hooks: Hooks
    let steps: StepExecutor
    let saver: StateSaver

    private var nodes: NodeRegistry { parts.nodes }

    /// Returns the plan for a request, and the configuration that the plan is based on. Starts and stops no node.
    func plan(_ request: ChangeRequest) throws(APIError) -> (ChangePlan, LoadedConfiguration) {
        let (facts, configuration) = try finder.gather(for: request)
        let plan = try ChangePlanner.plan(request, given: facts)
        // On Linux, this runs the checks of `Preflight`.
        if let needs = plan.needs { try platform.check(needs, in: configuration, isInUse: nodes.hasRunNodes) }
        return (plan, configuration)
    }

    /// Executes a plan without waiting for any node, and returns the messages about jobs that the command prints.
    @discardableResult
    func carryOut(_ plan: ChangePlan, from configuration: LoadedConfiguration) throws(APIError) -> [Sentence] {
        for name in plan.actions.keys + plan.updates.map(\.name) { nodes[name]?.clearAppliedChanges() }
        try createNodes(of: plan, from: configuration)
        try updateNodes(by: plan, from: configuration)
        let notes = prepareJobsAndHooks(for: plan)
        steps.begin(plan.steps)
        // Mark skipped jobs as done only after the other jobs have been scheduled. Otherwise a role that depends on
        // both kinds could start too early.
        for name in plan.heldJobs.keys.sorted() where plan.skips(name) {
            if let job = nodes[name], !job.isDone { job.skip() }
        }
        return notes
    }

    /// Makes the folders of the new nodes, and adds the nodes to the cluster: all of them, or none.
    private func createNodes(of plan: ChangePlan, from configuration: LoadedConfiguration) throws(APIError) {
        if plan.new.nodes.isEmpty { return }
        var new: [Node] = []
        do throws(APIError) {
            try copier.store.createFolders(for: plan.new, by: configuration.plan) { folders throws(SystemCallError) in
                new = folders.map {
                    add($0, from: configuration, isStopped: plan.newStopped.contains($0.node.settings.name))
                }
                try saver.saveNow()
            }
        } catch {
            nodes.forget(new)
            throw error
        }
        finder.deleted.forget(new)
        if new.contains(where: \.runsUsersCode) { nodes.isCreated = true }
        if parts.copy == nil { hooks.mayFindOldData = OldData.existsForHooks(in: plan.new, parts.layout) }
        for node in new {
            parts.events.record(.nodeAdded, node: node.name, message: "\(node: node.name): created", state: node.state)
        }
    }

    private func add(_ folder: NewFolder, from configuration: LoadedConfiguration, isStopped: Bool) -> Node {
        let past = LifecycleRecord(intent: isStopped ? .stopped : .created)
        let node = nodes.add(folder.node, from: configuration, past: past)
        let added = folder.addedFiles
        node.recordAppliedChanges(
            AppliedChanges(changes: added.map { .templateFile($0, hasPlaceholders: false) }, copiedFiles: added)
        )
        return node
    }

    /// Gives the existing nodes their files and their settings.
    private func updateNodes(by plan: ChangePlan, from configuration: LoadedConfiguration) throws(APIError) {
        let updates = plan.updates.compactMap { update in
            nodes[update.name].map { (node: $0, update: update) }
        }
        try copier.copy(for: updates, from: configuration)
        for (name, paths) in plan.sparedFiles.sorted(on: \.key) {
            if let node = nodes[name] { try copier.spare(paths, in: node) }
        }
        let renewed = updates.filter(\.update.hasNewSettings)
        gate.awaitMoves(of: renewed.filter { $1.diff.wanted.leavesPorts(of: $0.settings) }.map(\.node))
        for (node, update) in renewed { node.setWanted(update.diff.wanted, from: configuration) }
        for diff in plan.liveUpdates {
            nodes[diff.wanted.name]?.applyWithoutRestart(diff.wanted, from: configuration)
        }
        if plan.appliesClusterFile { parts.applied.current = configuration }
        saver.changed()
    }

    private func prepareJobsAndHooks(for plan: ChangePlan) -> [Sentence] {
        hooks.retry()
        if parts.copy == nil { nodes.endCreation() }
        if plan.new.createsCluster { nodes.isBeingCreated = true }
        for job in nodes.all where job.jobKind == .once {
            if let reason = plan.jobs[job.name] { job.setPermit(reason == .requested ? .request : .newCluster) }
        }
        return JobNotes(nodes: nodes, events: parts.events, plan: plan).announce()
    }
}
