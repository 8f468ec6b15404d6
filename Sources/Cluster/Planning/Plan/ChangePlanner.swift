import Basics
import ClusterConfig
import ControlAPI
import Supervision

/// Decides everything that a request does.
package struct ChangePlanner {
    private let request: ChangeRequest
    private let facts: ClusterFacts
    /// The existing nodes that the request is about, except those whose role has left cluster.yaml.
    private let covered: [ExistingNode]
    private var plan: ChangePlan
    private var needs = MachineNeeds()

    /// - Throws: if the request has to be refused.
    package static func plan(_ request: ChangeRequest, given facts: ClusterFacts) throws(APIError) -> ChangePlan {
        var planner = ChangePlanner(request, facts)
        try planner.requirePrograms()
        try planner.requireNodesOfRoles()
        try planner.requireNodesOfHook()
        planner.chooseNamedNodes()
        planner.chooseServers()
        planner.chooseJobs()
        planner.chooseUpdates()
        planner.chooseLiveUpdates()
        planner.orderSteps()
        if request.needsClusterFile { planner.listNeeds() }
        return planner.plan
    }

    private init(_ request: ChangeRequest, _ facts: ClusterFacts) {
        self.request = request
        self.facts = facts
        covered = facts.nodes.filter {
            request.covers($0.settings, in: facts.cluster) && facts.cluster.hasRole(of: $0.settings)
        }
        plan = ChangePlan(new: facts.new)
        guard request.additions?.roles.isEmpty == false else { return }
        plan.newStopped = Set(facts.new.settings.filter { !request.covers($0, in: facts.cluster) }.map(\.name))
    }

    private var isUpdate: Bool { request.changes == .all }

    private var coveredNewNodes: [NodeSettings] { facts.new.settings.filter { !plan.newStopped.contains($0.name) } }

    /// Returns the changes of a node that count as a reason for a new process.
    private func changes(of node: ExistingNode) -> [Change] {
        isUpdate && node.isChangeable ? facts.diffs[node.name]?.changes ?? [] : []
    }

    /// Refuses an update if a program is gone, as in the middle of a clean build. The old processes are better than none.
    private func requirePrograms() throws(APIError) {
        let lacking = covered.filter { $0.isChangeable && facts.diffs[$0.name]?.program.missing.isEmpty == false }
        guard isUpdate, let first = lacking.first, let diff = facts.diffs[first.name] else { return }
        let problem =
            "nothing was restarted, because a node's command refers to \(diff.program.missing[0]), "
            + "which does not exist"
        let restart = Advice.restart(lacking, of: facts.nodes.count).instruction(
            "If the program does not need that file, restart the nodes anyway"
        )
        let advice: Sentence =
            diff.changes.contains(.setting(.command)) ? "Create that file, or correct `command`" : restart
        throw APIError(.configuration, "\(problem). \(advice)")
    }

    /// Refuses `up ROLE` if the role has no node that `up` would start.
    private func requireNodesOfRoles() throws(APIError) {
        for role in request.additions?.roles ?? [] {
            if facts.new.all.contains(where: { $0.role?.name == role && !$0.runsOnRequest }) { continue }
            let jobs = facts.nodes.filter { $0.role == role }
            let advice =
                jobs.isEmpty
                ? Advice.add(role: role, isJob: facts.cluster.role(named: role)?.isJob == true) : Advice.start(jobs)
            throw APIError(
                .conflict,
                advice.offered("`up` does not start \(role), because it has `nodes: 0`. To start it")
            )
        }
    }

    /// Refuses to create only a part of a cluster that has a `ready` hook. The hook would wait for the other nodes for
    /// ever.
    private func requireNodesOfHook() throws(APIError) {
        let hasMembers = facts.nodes.contains { $0.membership == .member }
        guard !plan.newStopped.isEmpty, facts.cluster.hooks.commands[.ready] != nil, !hasMembers else { return }
        throw APIError(
            .conflict,
            "cannot start only some roles of a new cluster, because its hook `ready` waits for all nodes\n"
                + "Type `supervisor up`, or move the hook into the role that it works on"
        )
    }

    // MARK: Who starts

    private mutating func chooseNamedNodes() {
        plan.actions = request.named
        for node in facts.nodes where request.named[node.name] != nil && request.mayStart(node, in: facts.cluster) {
            if node.isJob { plan.jobs[node.name] = .requested }
            noteReplacement(of: node)
        }
    }

    private mutating func chooseServers() {
        for node in coveredNewNodes where !node.isJob { plan.actions[node.name] = .start }
        for node in covered where !node.isJob && request.named[node.name] == nil {
            let isOutOfDate = !changes(of: node).isEmpty
            switch node.state {
            case .starting, .ready, .unready:
                // A node that has not spawned yet will start with the new settings anyway.
                guard isOutOfDate, node.activity != .idle else { continue }
                plan.actions[node.name] = .restart
                noteReplacement(of: node)
            case .stopping:
                if request.startsStoppedNodes { plan.actions[node.name] = .start }
                if isOutOfDate { needs.vacated.formUnion(node.earlier.listeningPorts) }
            case .created, .stopped, .failed, .backoff:
                // A save gives a crashed node another chance, but leaves a node alone that the user has stopped.
                let wasStoppedByUser = node.state == .stopped && !node.hasFinished
                guard request.startsStoppedNodes || isOutOfDate && !wasStoppedByUser else { continue }
                plan.actions[node.name] = .start
                needs.idle.append(node.settings)
            case .paused: continue
            }
        }
    }

    private mutating func noteReplacement(of node: ExistingNode) {
        if node.settings.listeningPorts != node.earlier.listeningPorts { needs.withNewPorts.append(node.settings) }
        needs.vacated.formUnion(node.earlier.listeningPorts)
    }

    private mutating func chooseJobs() {
        guard facts.cluster.roles.contains(where: \.isJob) else { return }
        let rules = JobRules(request, facts)
        for job in coveredNewNodes where job.isJob {
            note(rules.decision(onNew: job), on: job.name)
            if plan.jobs[job.name] != nil { plan.actions[job.name] = .start }
        }
        // The later jobs come first, because a job with `job: always` runs if one of them does.
        let jobs = covered.filter { $0.isJob && request.named[$0.name] == nil }
        for job in jobs.sorted(on: { -$0.settings.prerequisites.count }) {
            let changes = changes(of: job)
            let starting = facts.new.all.filter { plan.actions[$0.name] != nil }
            note(rules.decision(on: job, with: changes, starting: starting), on: job.name)
            // The process of a role that was a server until now has to stop. The `StartGate` then skips the job.
            let wasServer = job.activity == .running && changes.contains(.setting(.job))
            guard plan.jobs[job.name] != nil || wasServer else { continue }
            plan.actions[job.name] = job.activity == .running ? .restart : .start
        }
    }

    private mutating func note(_ decision: JobRules.Decision, on job: NodeName) {
        switch decision {
        case .run(let reason): plan.jobs[job] = reason
        case .holdBack(let obstacle): plan.heldJobs[job] = obstacle
        case .leaveAlone: break
        }
    }

    private mutating func orderSteps() {
        let existing = facts.nodes.map {
            NodeStep.Subject(present: $0.earlier, next: $0.settings, activity: $0.activity, isReturning: $0.isReturning)
        }
        let new = facts.new.settings.filter { plan.actions[$0.name] != nil }
        let all = existing + new.map { NodeStep.Subject(present: $0, next: $0, activity: .idle) }
        plan.steps =
            request.named.isEmpty
            ? NodeStep.plan(plan.actions, among: all, sparingJobs: true)
            : NodeStep.plan(named: plan.actions, among: all)
    }

    // MARK: Settings and files

    private mutating func chooseUpdates() {
        let updated: [(node: ExistingNode, diff: NodeDiff)] = facts.nodes.compactMap { node in
            guard let diff = facts.diffs[node.name] else { return nil }
            let starts = plan.actions[node.name] != nil && request.mayStart(node, in: facts.cluster)
            // Update stopped nodes too, so that they are up to date when they start later.
            let isBehind = node.isChangeable && diff.isOutOfDate && !node.isDone
            let hasLostRole = node.isChangeable && !facts.cluster.hasRole(of: node.settings)
            return (starts || isBehind) && !hasLostRole ? (node, diff) : nil
        }
        let doPortsMove = updated.contains { $0.node.settings.leavesPorts(of: $0.node.earlier) }
        for (node, diff) in updated {
            let files = node.awaitsAllFiles ? .all : files(for: node.settings, doPortsMove: doPortsMove)
            plan.updates.append(.init(diff: diff, hasNewSettings: node.isChangeable, files: files))
        }
        // A folder that was kept, or that the user has made, may be older than the template.
        for (node, folder) in facts.new.nodes where folder != .fromTemplate {
            let files = files(for: node, doPortsMove: doPortsMove)
            plan.updates.append(.init(diff: NodeDiff(wanted: node), hasNewSettings: false, files: files))
        }
    }

    private func files(for node: NodeSettings, doPortsMove: Bool) -> FileChanges.Selection {
        // Clones must run the same code as the user's node-1.
        if isUpdate || facts.applied.original != nil { return .all }
        // A job that ran with old files would be out of date at once, and run a second time.
        if node.isJob { return .all }
        return doPortsMove ? .withPlaceholders : .nothing
    }

    private mutating func chooseLiveUpdates() {
        guard request.needsClusterFile else { return }
        // Without `--update`, nothing may change for a running node.
        let mayApply =
            isUpdate || facts.nodes.allSatisfy(\.isChangeable)
            || facts.cluster.settings(differingFrom: facts.applied).isEmpty
        // An update that has found nothing to do must not give later nodes the variables of its shell.
        let startsNone = facts.new.nodes.isEmpty && plan.updates.allSatisfy { plan.actions[$0.name] == nil }
        let isIdleUpdate = isUpdate && startsNone && facts.cluster == facts.applied
        plan.appliesClusterFile = mayApply && !isIdleUpdate

        let updated = Set(plan.updates.map(\.name))
        for node in facts.nodes where !updated.contains(node.name) && (node.isChangeable || isUpdate) {
            // A finished job has no process that a new setting could disturb, so it always follows cluster.yaml.
            guard let diff = facts.diffs[node.name], !diff.isOutOfDate, mayApply || node.isJob else { continue }
            plan.liveUpdates.append(diff)
            if isUpdate, !diff.folder.spared.isEmpty { plan.sparedFiles[node.name] = diff.folder.spared }
        }
    }

    private mutating func listNeeds() {
        needs.all = facts.new.all
        needs.hasNewNodes = !facts.new.nodes.isEmpty
        let existing = request.changes == .none ? [] : covered.map(\.settings)
        needs.programs = (existing + coveredNewNodes).sorted(on: \.name)
        needs.withNewPorts = coveredNewNodes + needs.withNewPorts
        // A node may take the port that the page leaves.
        if plan.appliesClusterFile, let port = facts.applied.pagePort, port != facts.cluster.pagePort {
            needs.vacated.insert(port)
        }
        plan.needs = needs
    }
}
