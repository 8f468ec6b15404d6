import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Applies the ``OnceRule`` to the cluster: reads what the stores still need, and keeps their ``PendingJobs`` current.
///
/// A store's list begins in the node's own folder. If the store works in a `directory` elsewhere, the list moves there
/// when the first job starts. It cannot begin there, because programs such as PostgreSQL's `initdb` refuse a folder
/// that is not empty.
struct OnceJobs {
    let nodes: NodeRegistry
    let layout: Layout
    let events: EventLog

    // MARK: Planning

    /// Returns the rule for a request.
    ///
    /// - Parameters:
    ///   - existing: the settings that the request gives the existing nodes, in the order of the registry.
    ///   - additions: the nodes that the request creates.
    func rule(for existing: [NodeSettings], and additions: UpPlan, renames: RoleRenames) -> OnceRule {
        let search = DataSearch(in: layout)
        var subjects = zip(nodes.all, existing).map { node, settings in
            let keepsRunning = node.hasProcess && node.settings.workingDirectory == settings.workingDirectory
            let listed = pendingJobs(of: settings, checkingDirectoryWith: keepsRunning ? nil : search)
            let renamed = Set(listed.map { renames.names[$0] ?? $0 })
            return OnceRule.Subject(settings: settings, isMarked: node.isMarked, pendingJobs: renamed)
        }
        for (node, folder) in additions.create {
            let listed =
                folder == .fromTemplate
                ? pendingJobs(ofNew: node) : pendingJobs(of: node, checkingDirectoryWith: search)
            subjects.append(OnceRule.Subject(settings: node, isMarked: node.keepsData == true, pendingJobs: listed))
        }
        return rule(for: subjects, searchingWith: search)
    }

    private func rule(for subjects: [OnceRule.Subject], searchingWith search: DataSearch) -> OnceRule {
        let all = subjects.map(\.settings)
        // If a placeholder cannot be filled in, the search uses the text as it is. `Preflight` refuses such a request.
        let filled = { (node: NodeSettings) in (try? node.filled(among: all)) ?? node }
        return OnceRule(
            subjects,
            findData: { search.firstFile(of: filled($0)) },
            findDatabase: { search.firstDatabase(of: filled($0)) }
        )
    }

    /// Takes the jobs that are no longer due off all lists. Their stores are about to be used without them.
    func keepOnly(_ dueJobs: Set<String>, renames: RoleRenames) throws(APIError) {
        try withAPIError(.internalError, "cannot update the list of pending jobs") {
            try changeLists { Set($0.map { renames.names[$0] ?? $0 }).intersection(dueJobs) }
        }
    }

    /// Lists the jobs as pending in the folders that a reset has just emptied.
    func listPendingJobsAfterReset() throws(SystemCallError) {
        guard nodes.all.contains(where: { $0.jobKind == .once }) else { return }
        let subjects = nodes.all.map {
            OnceRule.Subject(settings: $0.wanted, isMarked: $0.isMarked, pendingJobs: pendingJobs(ofNew: $0.wanted))
        }
        let lists = rule(for: subjects, searchingWith: DataSearch(in: layout)).pendingJobsOfNewNodes
        for node in nodes.all { try ownList(of: node.wanted).write(lists[node.number] ?? []) }
    }

    // MARK: Running

    /// Returns whether the stores of a job still need it.
    func isPending(_ job: Node) -> Bool { !job.wanted.runsOnRequest && obstacle(to: job) == nil }

    /// Returns whether a node may get its process now. Any node may, except for a job with `job: once` that is neither
    /// pending nor requested. A store may have been restored while the job waited, so this looks at the disk again.
    func admit(_ node: Node) -> Bool {
        guard node.settings.job == .once, !node.isRequestedByName else { return true }
        if node.wanted.runsOnRequest { return false }
        if let obstacle = obstacle(to: node) {
            events.record(.warning, node: node.name, message: obstacle.announcement(of: node))
            return false
        }
        for store in nodes.all { DaemonLog.noting { try moveListToDirectory(of: store.wanted) } }
        return true
    }

    /// Takes a job off all lists, once all nodes of its role have succeeded.
    func noteSuccess(of job: Node) {
        guard let role = job.role, nodes.members(ofRole: role).allSatisfy(\.isDone) else { return }
        // A job that is about to run again has worked on a store that was replaced meanwhile.
        if nodes.pendingSteps.action(for: job.number)?.startsProcess == true { return }
        do {
            try changeLists { $0.subtracting([role]) }
        } catch {
            job.warn(
                "cannot record that the job \(role) has succeeded: \(error)",
                advice: "Delete that file yourself, or the next `up` runs the job again"
            )
        }
    }

    /// Handles a job that has ended while no daemon was running, so that its exit code is lost.
    ///
    /// If a server has kept running, the job may have succeeded and the user may have filled the store since. The job is
    /// then taken off all lists. If all processes have died, the job was interrupted and stays pending.
    func noteLostResult(of job: Node) throws(SystemCallError) {
        guard let role = job.role, nodes.all.contains(where: { !$0.isJob && $0.hasProcess }) else { return }
        try changeLists { $0.subtracting([role]) }
    }

    private func obstacle(to job: Node) -> OnceRule.Obstacle? {
        let subjects = nodes.all.map {
            OnceRule.Subject(settings: $0.wanted, isMarked: $0.isMarked, pendingJobs: pendingJobs(of: $0.wanted))
        }
        return OnceRule(subjects).obstacle(to: job.wanted)
    }

    // MARK: The lists

    private func ownList(of node: NodeSettings) -> PendingJobs { PendingJobs(in: layout.nodePath(node.name)) }

    private func listInDirectory(of node: NodeSettings) -> PendingJobs? {
        node.worksOutsideItsFolder(in: layout) ? PendingJobs(in: node.workingPath(in: layout)) : nil
    }

    /// Returns the jobs that an existing store still needs.
    ///
    /// - Parameter search: given if the user may have restored a backup into the node's `directory`. The list in the
    ///   node's own folder is then ignored if that directory has data.
    private func pendingJobs(of node: NodeSettings, checkingDirectoryWith search: DataSearch? = nil) -> Set<String> {
        var own = ownList(of: node).read()
        if !own.isEmpty, search?.firstFile(inDirectoryOf: node) != nil { own = [] }
        return own.union(listInDirectory(of: node)?.read() ?? [])
    }

    /// Returns the jobs that an earlier node has left on the list in a new node's `directory`; nil if there are none.
    private func pendingJobs(ofNew node: NodeSettings) -> Set<String>? {
        guard let listed = listInDirectory(of: node)?.read(), !listed.isEmpty else { return nil }
        return listed
    }

    private func moveListToDirectory(of node: NodeSettings) throws(SystemCallError) {
        let pendingJobs = ownList(of: node).read()
        guard !pendingJobs.isEmpty, let list = listInDirectory(of: node) else { return }
        try list.write(pendingJobs.union(list.read()))
        try ownList(of: node).write([])
    }

    private func changeLists(_ change: (Set<String>) -> Set<String>) throws(SystemCallError) {
        for node in nodes.wanted where node.role != nil {
            for case let list? in [ownList(of: node), listInDirectory(of: node)] {
                let before = list.read()
                let after = change(before)
                if after != before { try list.write(after) }
            }
        }
    }
}

extension OnceRule.Obstacle {
    /// Returns the message that says why a job does not run, with the command that runs it.
    func announcement(of job: Node) -> Sentence {
        let reason =
            switch self {
            case .usedStore(let store): "\(store) has run before and may already have data"
            case .possibleData(let store, let path):
                "\(store) may already have data, such as \(ReadableText.harmless(path))"
            case .ownData(let path): "it may overwrite existing data, such as \(ReadableText.harmless(path))"
            }
        return "not running the job `\(job.role ?? job.name)`, because \(reason)\n"
            + Advice.start([job]).offered("To start it anyway")
    }
}

extension SharedParts {
    var onceJobs: OnceJobs { OnceJobs(nodes: nodes, layout: layout, events: events) }
}
