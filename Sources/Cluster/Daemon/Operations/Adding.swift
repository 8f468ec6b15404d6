import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix
import Supervision

/// Adding runs `up` and `add`. It starts stopped nodes and creates new ones. With `--update`, it also restarts the nodes
/// that are out of date.
final class Adding {
    private let update: Update
    private let layout: Layout
    private let nodes: NodeRegistry
    private let network: Network
    private let mode: Mode
    private let events: EventLog
    private let waiters: Waiters
    private let hooks: Hooks
    private let executor: Executor
    private let onceJobs: OnceJobs
    private var store: any NodeStore { update.store }
    private var saver: StateSaver { update.saver }
    private var comparer: Comparer { update.comparer }
    /// The nodes that were removed because their folders were deleted.
    private var deleted: [Reconciler.Seat] = []
    private var hasHadRequest = false

    init(_ parts: SharedParts, _ update: Update, _ hooks: Hooks, _ executor: Executor) {
        layout = parts.layout
        nodes = parts.nodes
        network = parts.network
        mode = parts.mode
        events = parts.events
        waiters = parts.waiters
        self.update = update
        self.hooks = hooks
        self.executor = executor
        onceJobs = parts.onceJobs
    }

    /// - Parameters:
    ///   - updates: whether existing nodes are brought up to date, running or not.
    ///   - done: gets the nodes that are being started, and the paths that were skipped.
    func begin(_ request: AddNodes, updates: Bool, done: @escaping (Result<NodeNames, APIError>) -> Void) {
        hasHadRequest = true
        removeIfFolderIsLost(nodes.all)
        let areGone = { [unowned self] in !nodes.all.contains { isDeleted($0) } }
        guard areGone() else { return waiters.once(areGone) { self.begin(request, updates: updates, done: done) } }
        done(Result { () throws(APIError) in try perform(request, updates: updates) })
    }

    /// Removes the nodes whose folders were deleted, so that nothing keeps a port without a folder.
    func removeIfFolderIsLost(_ candidates: [Node]) {
        DaemonLog.noting {
            for node in candidates where !isDeleted(node) {
                guard try store.isLost(node.stored, inUseBy: node.process?.pid) else { continue }
                deleted.append((node.number, node.planned.role))
                let message = "\(node.name): its folder was deleted; `supervisor up` makes it again"
                events.record(.nodeState, node: node.name, message: message)
                // The removal must not delete a new folder that has taken the name meanwhile.
                node.keepFolder()
                node.remove()
            }
        }
    }

    /// Restarts the servers whose intercepted calls nobody answers any more. A job may still finish without them.
    func replaceCutOff(_ candidates: [Node]) {
        let servers = candidates.filter { $0.isWanted && !$0.isJob }
        for node in servers {
            let reason = "the daemon and the wire process were killed, and since then it cannot connect"
            events.record(.warning, node: node.name, message: "\(node.name): restarting, because \(reason)")
        }
        // If the request of `up` has not arrived yet, only stop these servers. That request then starts them and the
        // nodes that have died, in the dependency order of `after`.
        let awaitsUp = !hasHadRequest && servers.contains { $0.role != nil }
        if mode.current == .running { executor.begin(awaitsUp ? .stop(.request) : .restart, for: servers) }
    }

    private func isDeleted(_ node: Node) -> Bool { deleted.contains { $0.number == node.number } }

    /// What a request is going to do.
    private struct Decision {
        /// What the files say, or the configuration in force if that cannot be applied.
        let configuration: Configuration
        /// The nodes whose settings the request may change; nil if the files cannot be applied.
        let drifts: [Drift]?
        let changes: Changes
        /// The roles with `job: once` that their stores still need.
        let dueJobs: Set<String>
    }

    private func perform(_ request: AddNodes, updates: Bool) throws(APIError) -> NodeNames {
        let decision = try decide(request, updates: updates)
        let changes = decision.changes
        let starting = nodes.all.filter { changes.starts($0.number) }
        let earlier = nodes.all.first?.started?.configuration.plan
        try onceJobs.keepOnly(decision.dueJobs, renames: decision.configuration.renames)
        let new = try create(changes, from: decision.configuration)
        try prepare(starting, besides: new, decision, updates: updates)
        for job in nodes.all where job.jobKind == .once {
            if let reason = changes.jobs[job.number] { job.setRequested(reason == .requested) }
        }
        let renames = decision.configuration.renames.names
        var notes = renames.map { "the nodes of \($0) now have the role \($1), and keep their data" }.sorted()
        notes += JobNotes(nodes: nodes, events: events, changes: changes).announce()
        notes += hooks.skipHooksOverKeptData(for: new, changes, in: decision.configuration.plan)
        // `add` promises an empty node, so only the other requests warn of missing files, and only `add` of old ones.
        let isAdding = if case .more = request.amount { true } else { false }
        if !isAdding { notes += hooks.notesOnMissingSetup(in: new) }
        if isAdding { notes += GrowthNotes.onLinkedData(of: new.map(\.planned), among: nodes.planned, in: layout) }
        executor.begin(changes.steps)
        // Marking a skipped job as done releases the roles that wait for it. That comes after the steps have begun, so
        // that those roles still wait for the jobs that do run.
        for job in nodes.all where changes.skippedJobs[job.number] != nil && !job.isDone { job.assumeDone() }
        hooks.retry()
        saver.saveChanges()
        var answer = NodeNames(
            (starting + new.filter { !$0.isDone }).map(\.name),
            skipped: changes.skipped.map { layout.nodePath(NodeName.name(of: $0)) },
            takenBack: changes.create.filter { if case .kept = $0.source { true } else { false } }.map(\.settings.name),
            restarted: changes.restart.sorted().map(NodeName.name)
        )
        let plan = decision.configuration.plan
        answer.notes = notes
        answer.skippedJobs = nodes.all.filter { changes.skippedJobs[$0.number] != nil }.compactMap(\.role).distinct
        if let earlier, earlier.roleNames != plan.roleNames, renames.isEmpty {
            answer.notes += GrowthNotes.onOrder(
                in: plan,
                after: earlier,
                kept: nodes.all.filter(\.keepsData).map(\.planned)
            )
        }
        answer.notes += GrowthNotes.onTwins(new.map(\.planned), among: nodes.planned, in: plan) { one, other in
            // `.env` and the known peers differ between any two nodes.
            let files = [one, other].map { InstalledFiles(in: layout.nodePath($0.name)).files }
            return files[0].allSatisfy {
                $0 == NodeTemplate.settingsFile || $0 == "known-peers.json" || files[1][$0]?.content == $1.content
            }
        }
        return answer
    }

    // MARK: Deciding

    /// Reads cluster.yaml and the nodes' folders, asks the ``Reconciler`` for a plan, and runs the preflight checks on
    /// that plan. It starts and stops no node, and writes no file.
    private func decide(_ request: AddNodes, updates: Bool) throws(APIError) -> Decision {
        try mode.check(.addNodes)
        try network.requireForNodes()
        let covered = nodes.all.filter { state(of: $0).isCovered(by: request.amount, updates: updates) }
        let (latest, obstacle) = try configuration(for: request, covering: covered, updates: updates)
        let compared = obstacle == nil ? covered : []
        for node in nodes.all where obstacle == nil { node.takeMark(from: latest) }
        try update.data.check(latest, for: compared, among: nodes.all)
        var reconciler = try reconciler(giving: latest, to: Set(compared.map(\.number)))
        let additions = try reconciler.additions(for: request)
        // Nodes that have failed would only fail again with their old settings.
        if let obstacle, !additions.create.isEmpty || nodes.all.allSatisfy({ $0.state == .failed }) { throw obstacle }
        // When a role gets its first nodes, the peer lists of that role stop being empty. The comparison has to include
        // these new nodes, to find the existing nodes that use such a list.
        let founders = additions.create.map(\.settings).filter {
            $0.role.map { nodes.members(ofRole: $0.name).isEmpty } == true
        }
        if updates { update.platform.observe(compared) }
        let drifts = try comparer.compare(compared, with: latest, joinedBy: founders)
        if updates { try update.requirePrograms(of: drifts) }
        // An edited job runs again even without --update, because the starting nodes may need its migration.
        let reasons = Dictionary(
            uniqueKeysWithValues: drifts.filter { updates || $0.wanted.isJob }.map {
                ($0.node.number, updates ? $0.reasons : $0.keys + $0.inputs.sorted())
            }
        )
        for (index, node) in nodes.all.enumerated() { reconciler.nodes[index].outOfDate = reasons[node.number] ?? [] }
        reconciler.withData = Set(additions.create.map(\.settings).filter(update.data.isInDirectory).map(\.number))
        if latest.plan.roles.contains(where: { $0.job == .once }) {
            reconciler.once = onceJobs.rule(
                for: reconciler.nodes.map(\.settings),
                and: additions,
                renames: latest.renames
            )
        }
        var changes = reconciler.changes(for: request, with: additions)
        let page = update.applied.current.plan.pagePort
        if let page, page != latest.plan.pagePort, drifts.count == nodes.all.count { changes.vacated.insert(page) }
        try update.platform.check(changes, in: latest, isInUse: nodes.hasRunNodes)
        return Decision(
            configuration: latest,
            drifts: obstacle == nil ? drifts : nil,
            changes: changes,
            dueJobs: reconciler.once.dueJobs
        )
    }

    /// A node that waits for its turn to stop counts as stopping.
    private func state(of node: Node) -> NodeState {
        nodes.agenda.action(for: node.number) == nil ? node.state : .stopping
    }

    /// Returns what the files say. If that cannot be applied, returns what is in force, and the reason.
    private func configuration(for request: AddNodes, covering covered: [Node], updates: Bool) throws(APIError) -> (
        Configuration, obstacle: APIError?
    ) {
        do {
            let latest = try comparer.read(in: request.environment, isExact: updates)
            try comparer.check(latest, for: covered)
            return (latest, nil)
        } catch {
            if updates { throw error }
            return (update.applied.current, error)
        }
    }

    private func reconciler(giving latest: Configuration, to covered: Set<Int>) throws(APIError) -> Reconciler {
        let present = nodes.all.map { node in
            Reconciler.Present(
                settings: covered.contains(node.number) ? node.wanted(by: latest) : node.planned,
                earlier: node.settings,
                state: state(of: node),
                activity: nodes.activity(of: node),
                membership: node.membership,
                hasFinished: node.hasFinished,
                isDone: node.isDone,
                isMarked: node.isMarked,
                lastPrerequisites: node.lastSettings.prerequisites
            )
        }
        return Reconciler(
            plan: latest.plan,
            layout: layout,
            nodes: present,
            folders: try store.survey(besides: Set(nodes.all.map(\.number)), by: latest.plan),
            deleted: deleted,
            applied: update.applied.current.plan
        )
    }

    // MARK: Acting

    /// Gives the nodes the settings and files for their next processes.
    private func prepare(_ starting: [Node], besides new: [Node], _ decision: Decision, updates: Bool) throws(APIError)
    {
        let (changes, latest) = (decision.changes, decision.configuration)
        let renewed =
            decision.drifts?.filter { changes.starts($0.node.number) || !$0.reasons.isEmpty && !$0.node.isDone } ?? []
        for node in starting + renewed.map(\.node) { node.ledger.renewal = .init() }
        guard let drifts = decision.drifts else { return try update.keepSettings(of: starting) }
        let others = drifts.filter { !changes.starts($0.node.number) }
        if updates { try update.spareFiles(of: others.filter(\.reasons.isEmpty)) }
        // A folder that was kept, or that the user has made, may be older than the template.
        let inPlace = zip(new, changes.create).filter { $1.source != .template }.map {
            Drift(node: $0.0, wanted: $0.0.planned)
        }
        try update.renew(renewed + inPlace, from: latest, isRequested: updates)
        for drift in others where drift.node.isJob && drift.reasons.isEmpty {
            drift.node.follow(drift.wanted, from: latest)
        }
        // Without --update, nothing changes for nodes that run.
        let coversAll = drifts.count + new.count == nodes.all.count
        if updates || coversAll || latest.keys(differingFrom: update.applied.current).isEmpty {
            update.apply(latest, to: others, startsNodes: !updates || !(starting + new).isEmpty)
        }
    }

    /// Adds the new nodes to the cluster: all of them, or none.
    private func create(_ changes: Changes, from configuration: Configuration) throws(APIError) -> [Node] {
        var new: [Node] = []
        if changes.create.isEmpty { return new }
        do throws(APIError) {
            try store.create(changes, by: configuration.plan) { folders throws(SystemCallError) in
                for (stored, added) in folders {
                    let node = nodes.add(stored, from: configuration)
                    node.ledger.renewal = .init(reasons: added, updated: added)
                    if node.isJob, changes.jobs[node.number] == nil { node.assumeDone() }
                    new.append(node)
                }
                try saver.saveNow()
            }
        } catch {
            nodes.forget(new)
            throw error
        }
        deleted.removeAll { seat in new.contains { $0.number == seat.number } }
        for node in new {
            events.record(.nodeAdded, node: node.name, message: "\(node.name): created", state: .created)
        }
        return new
    }
}

extension NodeState {
    /// Whether the request may change the settings of a node in this state. A paused node keeps them, because
    /// stopping it would resume it.
    fileprivate func isCovered(by amount: AddNodes.Amount, updates: Bool) -> Bool {
        if case .more = amount { return false }
        return switch self {
        case .created, .stopped, .failed, .backoff, .stopping: true
        case .starting, .ready, .unready: updates
        case .paused: false
        }
    }
}
