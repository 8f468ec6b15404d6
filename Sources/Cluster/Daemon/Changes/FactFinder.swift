import ClusterConfig
import ClusterFiles
import ControlAPI
import NodeDisk
import Planning

/// Gathers the ``ClusterFacts`` for a request. It starts and stops no node, and writes no file.
struct FactFinder {
    let applied: AppliedConfiguration
    let reader: ConfigurationReader
    let finder: ChangeFinder
    let deleted: DeletedNodes

    private var nodes: NodeRegistry { finder.nodes }
    private var store: any NodeStore { finder.store }
    private var layout: Layout { finder.layout }

    /// Returns the facts, and the configuration whose plan they contain.
    ///
    /// - Throws: if cluster.yaml or a template has an error, or if the daemon cannot apply it.
    func gather(for request: ChangeRequest) throws(APIError) -> (ClusterFacts, LoadedConfiguration) {
        var facts = ClusterFacts(applied.current.plan, applied: applied.current.plan)
        // A script may send one request per node. Describing all nodes for each request would take quadratic time.
        let isLocal = request.named.count == 1 && !request.needsClusterFile
        let plan = facts.cluster
        facts.nodes = nodes.all.filter { !isLocal || request.covers($0.wanted, in: plan) }.map(describe)
        var latest = applied.current
        var problem: APIError?
        if request.needsClusterFile {
            do {
                latest = try readClusterFile(for: request, into: &facts)
            } catch {
                // Without `--update`, stopped nodes still start with the settings that they have, unless all have failed
                // with those.
                if request.changes == .all || nodes.all.allSatisfy({ $0.state == .failed }) { throw error }
                problem = error
            }
            try FolderData(layout: layout).check(latest, for: changeable(in: facts), among: nodes.all)
        }
        try noteOnceJobs(in: &facts, for: request, latest)

        if request.additions != nil {
            facts.folders = try store.survey(besides: Set(nodes.all.map(\.name)), by: latest.plan)
            facts.directory = layout.directory
            facts.configFile = layout.configFile
            facts.deleted = deleted.seats
            facts.isCreated = nodes.isCreated || CreationMark(layout).exists
        } else if request.needsClusterFile {
            try store.reloadTemplates(of: latest.plan, for: .edits)
        }
        facts.new = try facts.newNodes(for: request.additions)
        if let problem, !facts.new.nodes.isEmpty { throw problem }
        if facts.new.createsCluster { facts.oldData = OldData.search(among: facts.new.all, in: layout) }

        let diffs = try compareNodes(with: latest, for: request, facts) + compareFolders(for: request, facts)
        facts.diffs = Dictionary(diffs.map { ($0.wanted.name, $0) }) { first, _ in first }
        return (facts, latest)
    }

    private func describe(_ node: Node) -> ExistingNode {
        let state = nodes.pendingSteps.action(for: node.name) == nil ? node.state : .stopping
        var facts = ExistingNode(node.wanted, earlier: node.settings, state, nodes.activity(of: node))
        facts.membership = node.membership
        facts.hasProcess = node.hasProcess
        facts.isReturning = node.returnDeadline != nil
        facts.awaitsAllFiles = node.ledger.delayedCopy?.selection == .all
        facts.keepsData = node.isMarked
        facts.hasFinished = node.hasFinished
        facts.isDone = node.isDone
        facts.hasFailed = node.hasFailedJob
        facts.hasSucceeded = node.hasSucceededOnPresentNodes
        return facts
    }

    private func changeable(in facts: ClusterFacts) -> [Node] { nodes(in: facts, where: \.isChangeable) }

    private func nodes(in facts: ClusterFacts, where isChosen: (ExistingNode) -> Bool) -> [Node] {
        facts.nodes.filter(isChosen).compactMap { nodes[$0.name] }
    }

    /// Reads cluster.yaml, and notes its settings for the nodes that the request may change.
    private func readClusterFile(for request: ChangeRequest, into facts: inout ClusterFacts) throws(APIError)
        -> LoadedConfiguration
    {
        let latest = try reader.read(in: request.shell, for: request.changes == .all ? .update : .plain)
        var read = facts
        read.cluster = latest.plan
        for (index, node) in facts.nodes.enumerated() where request.changes != .none {
            guard request.mayStart(node, in: latest.plan) else { continue }
            read.nodes[index].isChangeable = true
            read.nodes[index].settings = latest.settings(after: node.settings)
        }
        try reader.checkCanApply(latest, to: changeable(in: read))
        // `keep_data` takes effect as soon as it is in the file, even if this request is refused later.
        for node in nodes.all { node.updateKeepDataMark(from: latest) }
        facts = read
        return latest
    }

    /// Finds the jobs that the user has changed to `job: once`. That edit protects data, so even a request that applies
    /// no settings has to respect it.
    private func noteOnceJobs(in facts: inout ClusterFacts, for request: ChangeRequest, _ latest: LoadedConfiguration)
        throws(APIError)
    {
        let jobs = facts.nodes.enumerated().filter { _, node in
            node.jobKind == .always && request.named[node.name] == nil && request.mayRun(node, in: facts.cluster)
        }
        if jobs.isEmpty { return }
        let file = request.needsClusterFile ? latest : try reader.read()
        for (index, job) in jobs {
            facts.nodes[index].isOnceInFile = file.settings(after: job.settings).job == .once
        }
    }

    /// Compares the changeable nodes with the user's files. An update compares the others too if cluster.yaml has
    /// changed, because they get the settings that need no new process.
    private func compareNodes(with latest: LoadedConfiguration, for request: ChangeRequest, _ facts: ClusterFacts)
        throws(APIError) -> [NodeDiff]
    {
        var chosen = changeable(in: facts)
        if request.changes == .all {
            finder.platform.observeFiles(of: chosen)
            if latest !== applied.current {
                chosen += nodes(in: facts) { !$0.isChangeable && $0.state != .paused }
            }
        }
        // When a role gets its first nodes, the lists of its peers stop being empty. The comparison has to include these
        // new nodes, to find the existing nodes that use such a list.
        let firstOfTheirRoles = facts.new.settings.filter { node in
            node.role.map { nodes.members(ofRole: $0.name).isEmpty } ?? false
        }
        return try finder.compare(chosen, with: latest, joinedBy: firstOfTheirRoles).map(\.diff)
    }

    /// Compares the folders of the nodes that may start with the settings that they have.
    private func compareFolders(for request: ChangeRequest, _ facts: ClusterFacts) throws(APIError) -> [NodeDiff] {
        lazy var members = nodes.wanted
        var diffs: [NodeDiff] = []
        for node in nodes(in: facts, where: { !$0.isChangeable && request.mayStart($0, in: facts.cluster) }) {
            do throws(APIError) {
                try store.reloadTemplate(node.wanted.template, for: .edits)
                let plan = node.configuration.plan
                let folder = try store.changedFiles(of: node.stored, among: members, in: plan, detail: .everything)
                diffs.append(NodeDiff(wanted: node.wanted, folder: folder))
            } catch {
                // Only a clone of the user's node-1 cannot start without the template.
                if facts.applied.original != nil { throw error }
                DaemonLog.write("cannot tell whether the template has changed: \(error)")
            }
        }
        return diffs
    }
}
