import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning
import Posix

/// Tells commands how the cluster differs from its files. It applies nothing.
package final class ChangeReporter {
    private let applied: AppliedConfiguration
    private let layout: Layout
    private let nodes: NodeRegistry
    private let reader: ConfigurationReader
    private let finder: ChangeFinder
    /// What the latest status has read. A status parses cluster.yaml only if the file has changed since.
    private var lastReading: (file: FileInfo?, applied: LoadedConfiguration, result: LoadedConfiguration?)

    init(_ parts: SharedParts, _ reader: ConfigurationReader, _ finder: ChangeFinder) {
        applied = parts.applied
        layout = parts.layout
        nodes = parts.nodes
        self.reader = reader
        self.finder = finder
        lastReading = (try? FileInfo(at: layout.configFile, followingLinks: true), applied.current, applied.current)
    }

    // MARK: The whole cluster

    /// Compares the cluster with its files. Each node keeps its result, which later answers about its status repeat.
    ///
    /// - Parameters:
    ///   - shell: the variables of the user's command; nil for those that the cluster has.
    ///   - mode: the kind of start whose effect the comparison predicts.
    package func compareAll(
        _ scope: ComparisonScope = .nodes,
        in shell: [String: String]? = nil,
        for mode: StartMode = .plain
    )
        -> Comparison
    {
        var latest = applied.current
        do {
            latest = try readLeniently(in: shell, for: mode)
            let compared = try compareNodes(scope, with: latest, for: mode)
            var comparison = comparisonOfSettings(with: latest)
            if scope != .settings { add(compared, to: &comparison, scope, latest) }
            return comparison
        } catch {
            var comparison = comparisonOfSettings(with: latest)
            comparison.problem = error.message
            return comparison
        }
    }

    /// Reads cluster.yaml. The file is not wrong just because the shell lacks a variable that it needs.
    private func readLeniently(in shell: [String: String]?, for mode: StartMode) throws(APIError) -> LoadedConfiguration
    {
        if mode == .update, let latest = try? reader.read(in: shell, for: .update) { return latest }
        return try reader.read(in: shell, for: .plain)
    }

    private func compareNodes(_ scope: ComparisonScope, with latest: LoadedConfiguration, for mode: StartMode)
        throws(APIError) -> [ComparedNode]
    {
        try reader.checkCanApply(latest, to: nodes.all)
        try FolderData(layout: layout).check(latest, for: nodes.all, among: nodes.all)
        // A build may follow and write the same libraries again, so their present contents have to be known.
        let mayBuild = latest.plan.hooks.build != nil
        if mode == .update, scope != .settings || mayBuild { finder.platform.observeFiles(of: nodes.all) }
        if scope == .settings { return [] }
        try finder.store.reloadTemplates(of: latest.plan, for: .sources)
        let detail: FileChanges.Detail = scope == .nodesAndPeerLists ? .everything : .reasonsForRestart
        return try finder.compare(nodes.all, with: latest, detail: detail)
    }

    private func comparisonOfSettings(with latest: LoadedConfiguration) -> Comparison {
        var comparison = Comparison(latest.plan, in: layout)
        comparison.settings = unappliedKeys(of: latest)
        comparison.written = Set(nodes.all.flatMap { $0.ledger.mapped.written }).sorted()
        comparison.linked = Set(nodes.all.flatMap { $0.wanted.links(in: layout).map(\.source) }).sorted()
        return comparison
    }

    private func add(
        _ compared: [ComparedNode],
        to comparison: inout Comparison,
        _ scope: ComparisonScope,
        _ latest: LoadedConfiguration
    ) {
        let programs = compared.map(\.diff.program)
        let templatePaths = latest.plan.templates.flatMap(finder.store.pathsInProject)
        comparison.paths = Set(programs.flatMap(\.paths)).sorted() + templatePaths
        comparison.outputs = Set(programs.flatMap(\.outputs)).subtracting(comparison.paths).sorted()
        comparison.unresolved = Set(programs.flatMap(\.unresolved)).sorted()
        for each in compared {
            each.node.recordPendingChanges(pendingChanges(of: each.node, each.diff))
            var entry = describe(each.node, each.diff)
            if scope == .nodesAndPeerLists { entry.oldLists = oldPeerLists(of: each.node, each.diff) }
            comparison.nodes.append(entry)
        }
    }

    // MARK: One node

    /// Returns the changes of a node, without those that it is going to get anyway.
    private func pendingChanges(of node: Node, _ diff: NodeDiff) -> [Change] {
        var changes = diff.changes
        let startsAnyway = !keepsProcess(node) && node.state != .failed && !node.isDone
        if startsAnyway {
            // Its next process runs the new program, with the settings that it has been given.
            changes.removeAll { $0.origin == .program }
            if node.wanted == diff.wanted { changes.removeAll { $0.origin == .configuration } }
        }
        if let copy = node.ledger.delayedCopy { changes.removeAll(where: copy.includes) }
        return changes
    }

    private func describe(_ node: Node, _ diff: NodeDiff) -> Comparison.Node {
        var entry = Comparison.Node(name: node.name)
        entry.role = diff.wanted.role?.name
        entry.isJob = node.isJob
        entry.jobKind = diff.wanted.job
        entry.comesWithSupervisor = node.comesWithSupervisor
        entry.keepsData = node.keepsData
        entry.outOfDate = node.ledger.pending.names
        entry.changed = node.ledger.applied.changes.map(\.name)
        entry.changedVariables = node.ledger.applied.shellVariables
        entry.kept = diff.folder.kept

        let hasRunAsItIs = keepsProcess(node) || node.state == .failed || node.hasFinished
        guard hasRunAsItIs, !node.comesWithSupervisor else { return entry }
        entry.variables = node.isJob ? [] : diff.otherShellVariables
        entry.areVariablesKnown = !node.hasProcess || !node.lastStart.isOfEarlierDaemon
        let areFilesGuessed = diff.wanted.sources == nil && !diff.wanted.runsOnRequest && diff.wanted.job != .once
        if areFilesGuessed, let since = node.lastStart.time ?? (node.isDone ? node.history.exitedAt : nil) {
            entry.guessedSince = Int(since.milliseconds)
        }
        return entry
    }

    /// Returns the keys and the files whose lists of peers were made before nodes were added or removed.
    private func oldPeerLists(of node: Node, _ diff: NodeDiff) -> [String] {
        if node.isJob || node.wanted.traits.discoversPeers { return [] }
        let files = node.ledger.delayedCopy == nil ? diff.folder.only(.withPlaceholders).incidental : []
        return keysWithOldPeerLists(of: node) + files.map(\.path)
    }

    /// Returns keys such as `command` or `env.PEERS`.
    private func keysWithOldPeerLists(of node: Node) -> [String] {
        let hooks = node.wanted.hooks.commands
        let announcesNewMembers = hooks[.adding] != nil || hooks[.added] != nil
        guard keepsProcess(node), !announcesNewMembers else { return [] }
        let start = node.lastStart
        guard let membersAtStart = start.members else { return [] }
        let membersNow = NodeRoster(nodes.wanted)
        guard membersAtStart != membersNow,
            let old = try? start.settings.filled(among: membersAtStart.nodes(in: start.configuration.plan)),
            let new = try? start.settings.filled(among: membersNow.nodes(in: start.configuration.plan))
        else { return [] }
        return new.keys(needingRestartAfter: old)
    }

    private func keepsProcess(_ node: Node) -> Bool { nodes.activity(of: node) == .running }

    // MARK: Keys of cluster.yaml

    /// Returns the keys whose latest value is not in force in the whole cluster.
    private func unappliedKeys(of latest: LoadedConfiguration) -> [String] {
        let described = nodes.all.filter { latest.plan.hasRole(of: $0.wanted) }
        let groups = Dictionary(grouping: described) { ObjectIdentifier(configurationInUse(by: $0)) }.values
        var keys = Set(latest.plan.settings(differingFrom: applied.current.plan).filter { affects($0, anyOf: []) })
        for group in groups {
            let differing = latest.plan.settings(differingFrom: configurationInUse(by: group[0]).plan)
            keys.formUnion(differing.filter { affects($0, anyOf: group) })
        }
        return keys.sorted()
    }

    /// A key under `roles.db` or `overrides.node-3` affects only those nodes. It counts as applied once they run with
    /// the new value, even if other nodes still use an older cluster.yaml. Any other key affects the whole cluster.
    private func affects(_ key: String, anyOf nodes: [Node]) -> Bool {
        let parts = key.split(separator: ".").map(String.init)
        guard parts.count > 1, ["roles", "overrides"].contains(parts[0]) else { return true }
        return nodes.contains { $0.role == parts[1] || $0.name.text == parts[1] }
    }

    private func configurationInUse(by node: Node) -> LoadedConfiguration {
        guard keepsProcess(node), let configuration = node.knownStart?.configuration else { return node.configuration }
        return configuration
    }

    // MARK: For the status

    /// Returns the name of the configuration file if it is invalid, or if some of its settings are not in force.
    package func unappliedFile() -> String? {
        guard let latest = readForStatus() else { return layout.configName }
        let hasSameSizes = latest.plan.allRoles.map(\.nodes) == applied.current.plan.allRoles.map(\.nodes)
        return hasSameSizes && unappliedKeys(of: latest).isEmpty ? nil : layout.configName
    }

    /// Returns what has changed since a job with `job: once` has finished; nothing if the files cannot be compared.
    package func edits(ofFinished job: Node) -> [String] {
        guard job.isDone, job.jobKind == .once, !job.isPendingJob, let latest = readForStatus() else { return [] }
        do {
            try finder.store.reloadTemplate(latest.settings(for: job).template, for: .sources)
            return try finder.compare([job], with: latest).flatMap(\.diff.editsOfOnceJob.names)
        } catch {
            // The next `up` reports a template or a placeholder with an error.
            return []
        }
    }

    /// Returns what cluster.yaml says; nil if it is invalid.
    private func readForStatus() -> LoadedConfiguration? {
        let file = try? FileInfo(at: layout.configFile, followingLinks: true)
        if file != lastReading.file || lastReading.applied !== applied.current {
            lastReading = (file, applied.current, try? reader.read())
        }
        return lastReading.result
    }
}
