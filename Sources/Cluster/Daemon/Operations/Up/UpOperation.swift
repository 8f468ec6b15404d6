import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import DaemonNetwork
import Posix
import Supervision

// This folder has the daemon's side of `supervisor up` and `supervisor add`.
//
// `UpOperation` carries out the request. It has `UpPlanner` decide which nodes to create and to start, which gives an
// `UpPlan`. An update, and any request in a cluster that has nodes, takes the longer way in
// UpOperation+ExistingNodes.swift. `UpNotes` and `GrowthNotes` have the remarks for the user.

/// Carries out `up` and `add`: creates the missing nodes, and starts those that do not run.
final class UpOperation {
    let updater: NodeUpdater
    let nodes: NodeRegistry
    private let layout: Layout
    private let network: Network
    private let activity: ClusterActivity
    private let events: EventLog
    private let waiters: Waiters
    private let hooks: Hooks
    private let executor: StepExecutor
    private let isCopy: Bool
    private let deleted: DeletedNodes
    /// Whether this daemon has got an `up` or an `add` yet.
    private(set) var hasHadRequest = false

    private var store: any NodeStore { updater.store }
    private var saver: StateSaver { updater.saver }

    init(
        _ parts: SharedParts,
        _ updater: NodeUpdater,
        _ hooks: Hooks,
        _ executor: StepExecutor,
        _ deleted: DeletedNodes
    ) {
        layout = parts.layout
        nodes = parts.nodes
        network = parts.network
        activity = parts.activity
        events = parts.events
        waiters = parts.waiters
        isCopy = parts.copy != nil
        self.updater = updater
        self.hooks = hooks
        self.executor = executor
        self.deleted = deleted
    }

    /// - Parameter done: gets the nodes that are being started. They are not ready yet.
    func begin(_ request: AddNodes, _ mode: StartMode, done: @escaping (Result<NodeNames, APIError>) -> Void) {
        hasHadRequest = true
        // A node whose folder was deleted is created anew, as soon as its old process has exited.
        deleted.removeIfFolderIsLost(nodes.all)
        guard deleted.haveAllExited else {
            return waiters.once({ [deleted] in deleted.haveAllExited }) { self.begin(request, mode, done: done) }
        }
        done(Result { () throws(APIError) in try perform(request, mode) })
    }

    private func perform(_ request: AddNodes, _ mode: StartMode) throws(APIError) -> NodeNames {
        try activity.check(.addNodes)
        try network.requireForNodes()
        if nodes.all.isEmpty, mode == .plain { return try startNewCluster(request) }
        return try reconcile(request, mode)
    }

    /// The first `up`: reads cluster.yaml, decides on the nodes, makes their folders, and starts them.
    private func startNewCluster(_ request: AddNodes) throws(APIError) -> NodeNames {
        let configuration = try updater.reader.read(in: request.environment)
        try updater.reader.checkCanApply(configuration, to: [])

        let planner = try readFoldersAndMakePlanner(for: configuration, existing: [])
        let additions = try planner.additions(for: request)
        let decision = try planAndCheck(request, by: planner, adding: additions, configuration, reachesAllNodes: true)

        let new = try createNodes(decision)
        // A folder that `remove --keep` has left, or that the user has made, may lack files of the template.
        try updater.prepare(withEarlierFolders(among: new, decision.plan), from: configuration, .plain)
        updater.putInForce(configuration)

        return beginStartsAndRestarts(decision, new: new)
    }

    // MARK: Deciding

    /// Reads the templates, and looks which folders in the cluster's directory already have the name of a node.
    func readFoldersAndMakePlanner(for configuration: LoadedConfiguration, existing: [UpPlanner.ExistingNode])
        throws(APIError)
        -> UpPlanner
    {
        UpPlanner(
            cluster: configuration.plan,
            layout: layout,
            nodes: existing,
            folders: try store.survey(besides: Set(nodes.all.map(\.number)), by: configuration.plan),
            deleted: deleted.seats,
            applied: updater.applied.current.plan,
            isCreated: nodes.isCreated || CreationMark(layout).exists
        )
    }

    /// Decides what starts, and checks that the programs exist and that the ports are free. Nothing is changed yet.
    ///
    /// - Parameters:
    ///   - additions: a plan that so far has only the nodes to create.
    ///   - reachesAllNodes: whether the request may give every existing node the settings of the configuration.
    func planAndCheck(
        _ request: AddNodes,
        by planner: UpPlanner,
        adding additions: UpPlan,
        _ configuration: LoadedConfiguration,
        reachesAllNodes: Bool
    ) throws(APIError) -> UpDecision {
        var planner = planner
        if additions.createsCluster { planner.oldData = OldData.search(among: additions.all, in: layout) }
        var plan = planner.plan(for: request, with: additions)
        // The page moves only when all nodes get the new configuration. A node may then take its old port.
        let pagePort = updater.applied.current.plan.pagePort
        if let pagePort, pagePort != configuration.plan.pagePort, reachesAllNodes {
            plan.vacated.insert(pagePort)
        }
        // On Linux, this runs the checks of `Preflight`.
        try updater.platform.check(plan, in: configuration, isInUse: nodes.hasRunNodes)
        return UpDecision(
            request: request,
            configuration: configuration,
            plan: plan,
            reachesAllNodes: reachesAllNodes,
            existingToStart: nodes.all.filter { plan.starts($0.number) },
            earlierPlan: nodes.all.first?.knownStart?.configuration.plan
        )
    }

    // MARK: Acting

    /// Makes the folders of the new nodes, and adds the nodes to the cluster: all of them, or none.
    func createNodes(_ decision: UpDecision) throws(APIError) -> [Node] {
        let plan = decision.plan
        let configuration = decision.configuration
        if plan.create.isEmpty { return [] }
        var new: [Node] = []
        do throws(APIError) {
            try store.createFolders(for: plan, by: configuration.plan) { folders throws(SystemCallError) in
                new = folders.map { add($0, from: configuration) }
                try saver.saveNow()
            }
        } catch {
            nodes.forget(new)
            throw error
        }
        deleted.forget(new)
        if new.contains(where: \.runsUsersCode) { nodes.isCreated = true }
        for node in new {
            events.record(.nodeAdded, node: node.name, message: "\(node: node.name): created", state: .created)
        }
        return new
    }

    private func add(_ folder: NewFolder, from configuration: LoadedConfiguration) -> Node {
        let node = nodes.add(folder.node, from: configuration)
        let added = folder.addedFiles
        node.recordAppliedChanges(
            AppliedChanges(changes: added.map { .templateFile($0, hasPlaceholders: false) }, copiedFiles: added)
        )
        return node
    }

    /// Returns the new nodes whose folders were kept or made by the user. Those may be older than the template.
    func withEarlierFolders(among new: [Node], _ plan: UpPlan) -> [ComparedNode] {
        zip(new, plan.create).filter { $1.folder != .fromTemplate }.map { node, _ in ComparedNode(unchanged: node) }
    }

    /// Returns the answer for the command, without waiting for any node.
    func beginStartsAndRestarts(_ decision: UpDecision, new: [Node]) -> NodeNames {
        let notes = prepareJobsAndHooks(decision, new: new) + notesOnSides(of: new.map(\.name))
        executor.begin(decision.plan.steps)
        // Marking a skipped job as done releases the roles that wait for it. That comes after the steps have begun, so
        // that those roles still wait for the jobs that do run.
        for job in skippedJobs(of: decision.plan) where !job.isDone { job.skip() }
        hooks.retry()
        saver.saveChanges()
        return answer(to: decision, new: new, notesOnJobsAndHooks: notes)
    }

    /// Returns a sentence for each group of the partition that some of the new nodes have joined.
    private func notesOnSides(of new: [String]) -> [Sentence] {
        network.faults.partition.filter { $0.contains(where: new.contains) }.map { group in
            let (joined, others) = (group.filter(new.contains), group.filter { !new.contains($0) })
            let verb = joined.count == 1 ? "joins" : "join"
            return "\(nodes: joined) \(verb) the partition on the side of \(nodes: others)"
        }
    }

    /// Gives the jobs that run their permits, and returns the notes about jobs and hooks.
    private func prepareJobsAndHooks(_ decision: UpDecision, new: [Node]) -> [Sentence] {
        let plan = decision.plan
        if !isCopy { nodes.endCreation() }
        if plan.createsCluster { nodes.isBeingCreated = true }
        for job in nodes.all where job.jobKind == .once && plan.jobs[job.number] != nil {
            job.setPermit(plan.jobs[job.number] == .requested ? .request : .newCluster)
        }
        if !isCopy, !plan.create.isEmpty { hooks.mayFindOldData = OldData.existsForHooks(in: plan, layout) }
        var notes = JobNotes(nodes: nodes, events: events, plan: plan).announce()
        // `add` promises an empty node, so it warns of old files. The other requests warn of missing files.
        if decision.request.isAdd {
            notes += GrowthNotes.onLinkedData(of: new.map(\.wanted), among: nodes.wanted, in: layout)
        } else {
            notes += hooks.notesOnMissingSetup(in: new)
        }
        return notes
    }

    private func skippedJobs(of plan: UpPlan) -> [Node] { nodes.all.filter { plan.skips($0.number) } }

    private func answer(to decision: UpDecision, new: [Node], notesOnJobsAndHooks: [Sentence]) -> NodeNames {
        let plan = decision.plan
        var answer = NodeNames(
            (decision.existingToStart + new.filter { !$0.isDone }).map(\.name),
            skipped: plan.skipped.map { layout.nodePath(NodeName.name(of: $0)) },
            takenBack: plan.takenBack.map(\.name),
            restarted: plan.restart.sorted().map(NodeName.name)
        )
        answer.skippedJobs = skippedJobs(of: plan).compactMap(\.role).distinct
        let notes = UpNotes(configuration: decision.configuration, new: new, nodes: nodes, layout: layout)
        answer.notes = notes.onRenames + notesOnJobsAndHooks
        answer.notes += notes.onOrderOfRoles(after: decision.earlierPlan) + notes.onTwins
        return answer
    }
}

/// A request that has passed all checks, and what the daemon is going to do for it.
struct UpDecision {
    let request: AddNodes
    let configuration: LoadedConfiguration
    let plan: UpPlan
    /// Whether the request may give every existing node the settings of the configuration.
    let reachesAllNodes: Bool
    /// The existing nodes that are started or restarted.
    let existingToStart: [Node]
    /// The cluster.yaml with which the existing nodes were started; nil if there are none.
    let earlierPlan: ClusterPlan?
}

extension AddNodes {
    /// Whether the request comes from `add`, which only creates nodes.
    var isAdd: Bool {
        if case .more = amount { true } else { false }
    }
}
