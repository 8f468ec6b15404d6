import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// How a node differs from what the files say.
struct Drift {
    let node: Node
    /// The node's settings according to the current cluster.yaml.
    let wanted: NodeSettings
    /// The keys of cluster.yaml that have changed since the node started. The node needs a restart to apply them.
    var keys: [String] = []
    /// The programs, files and variables that have changed since the node started.
    var inputs: [String] = []
    /// The node needs these programs to start, but they no longer exist.
    var missing: [String] = []
    var files = FileChanges()
    /// What has changed since a job with `job: once` has started. Such changes do not make it run again.
    var edits: [String] = []
    /// The node's program uses these files and folders.
    var paths: [String] = []
    /// The command names these files, and they have appeared while a node ran.
    var outputs: [String] = []
    /// The scan could not follow these words of the command.
    var unresolved: [String] = []
    /// The inherited variables that a restart would change. The program may not read them, so they cause none.
    var variables: [String] = []

    var stored: StoredNode { StoredNode(settings: wanted, folder: node.folder) }

    /// Lists the changes for a message. After a change of port, it omits the files that are filled from the roster.
    var reasons: [String] {
        let edited = files.edited.filter { $0.roster == nil || !keys.contains("port") }.map(\.path)
        let names = inputs.filter { !files.deleted.contains($0) }
        return keys + Set(names + edited + files.deleted.map { "\($0) (deleted)" }).sorted()
    }
}

/// Reads the files, and compares the nodes with them. It changes no node and no folder.
final class Comparer {
    private let applied: AppliedConfiguration
    private let layout: Layout
    private let nodes: NodeRegistry
    private let store: any NodeStore
    private let platform: any Platform
    private let isCopy: Bool
    private let hasLives: Bool
    /// cluster.yaml at the latest status, which parses it only after a change.
    private var seen: (file: FileInfo?, applied: Configuration, latest: Configuration?)

    init(_ parts: SharedParts, _ store: any NodeStore, _ platform: any Platform) {
        applied = parts.applied
        layout = parts.layout
        nodes = parts.nodes
        isCopy = parts.copy != nil
        hasLives = parts.hasLives
        self.store = store
        self.platform = platform
        seen = (try? FileInfo(at: layout.configFile, followingLinks: true), applied.current, applied.current)
    }

    private var data: FolderData { FolderData(layout: layout) }

    // MARK: Reading

    /// Loads cluster.yaml.
    ///
    /// - Parameters:
    ///   - shell: the variables of the user's command; nil for those of the cluster.
    ///   - isExact: whether a variable that the shell lacks is unset, instead of keeping its value.
    func read(in shell: [String: String]?, isExact: Bool) throws(APIError) -> Configuration {
        let current = applied.current
        if hasLives { return current }
        // The variables of a test are not meant for the nodes of its copy.
        let environment = (isCopy ? nil : shell).map { isExact ? $0 : current.completing($0) } ?? current.environment
        var plan = try store.loadPlan(variables: environment)
        plan.hostBlock = current.plan.hostBlock
        let isSame = plan == current.plan && environment == current.environment
        let latest = isSame ? current : Configuration(plan, environment: environment)
        latest.renames = RoleRenames(of: nodes.all, in: plan, layout) { !data.entries(of: $0.lastSettings).isEmpty }
        return latest
    }

    /// Throws if the daemon cannot give a configuration to these nodes, while the others stay as they are.
    func check(_ latest: Configuration, for covered: [Node]) throws(APIError) {
        let option = layout.file.map { " --file \(ReadableText.forShell($0))" } ?? ""
        if let setting = latest.plan.fixedSetting(differingFrom: applied.current.plan) {
            throw APIError(
                .conflict,
                "\(layout.configName) has changed in what a running cluster cannot follow: \(setting)\n"
                    + "Apply the change with: supervisor down --keep && supervisor up\(option)"
            )
        }
        // Nodes that kept their ports would dial the old ones of the others, and might hold their new ones.
        let numbers = Set(covered.map(\.number))
        let left = nodes.all.filter {
            !numbers.contains($0.number) && $0.wanted(by: latest).leavesPorts(of: $0.planned)
        }
        if left.isEmpty { return }
        let problem = "\(layout.configName) has other ports for \(NodeName.text(of: left.map(\.name)))"
        let advice = Advice.update(outOfDate: [], resuming: left.contains { $0.state == .paused })
        throw APIError(.conflict, advice.offered("\(problem), and all nodes have to move together\nMove them with"))
    }

    // MARK: Comparing

    /// Compares nodes with a configuration, and with the template as it was last read.
    ///
    /// - Parameters:
    ///   - joining: nodes that are about to be created.
    ///   - inDetail: whether to find the files that are no reason for a restart, too.
    func compare(
        _ some: [Node],
        with latest: Configuration,
        joinedBy joining: [NodeSettings] = [],
        inDetail: Bool = false
    ) throws(APIError) -> [Drift] {
        if some.isEmpty { return [] }
        var views: [ObjectIdentifier: [NodeSettings]] = [:]
        // Both sides get the present members, so that `add` and `remove` make no difference.
        func members(by configuration: Configuration) -> [NodeSettings] {
            let view =
                views[ObjectIdentifier(configuration)] ?? nodes.all.map { $0.wanted(by: configuration) } + joining
            views[ObjectIdentifier(configuration)] = view
            return view
        }
        return try some.map { node throws(APIError) in
            var drift = Drift(node: node, wanted: node.wanted(by: latest))
            guard latest.plan.describes(drift.wanted) else { return drift }
            drift.files = try store.changedFiles(
                of: drift.stored,
                among: members(by: latest),
                in: latest.plan,
                inDetail: inDetail
            )
            let start = node.started ?? Node.Start(settings: node.planned, configuration: node.configuration)
            if start.settings != drift.wanted || start.configuration.plan != latest.plan {
                drift.keys = try withAPIError(.configuration, layout.configFile) {
                    let new = try drift.wanted.filled(among: members(by: latest))
                    let old = try start.settings.filled(among: members(by: start.configuration))
                    let comparable = new.isJob ? latest.renames.undone(in: new, towards: old) : new
                    return comparable.keys(needingRestartAfter: old)
                }
            }
            compareInputs(of: &drift, with: start, in: latest)
            if drift.wanted.isJob { drift.narrowToJob(startedWith: start.settings, in: layout) }
            let hasRunAsJob = start.settings.isJob && (node.isDone || node.isRunningJob)
            if drift.wanted.job == .once, hasRunAsJob, !drift.wanted.runsOnRequest { drift.setAsideEdits(since: start) }
            return drift
        }
    }

    private func compareInputs(of drift: inout Drift, with start: Node.Start, in latest: Configuration) {
        let (wanted, mapped) = (drift.wanted, drift.node.ledger.mapped)
        var now = platform.inputs(of: wanted, environment: latest.environment)
        var before = wanted.isJob ? drift.node.inputsOfLastRun(asOf: wanted, now, latest.renames) : start.inputs
        for (name, input) in now.all where name != .dotEnv && input.mayBeData {
            // One node may have created the file before this node started, so the records of all nodes count.
            let isOutput =
                before?[name] == nil && input.kind == .unknown
                || nodes.all.contains { $0.started?.inputs?[name] == .output }
            guard let path = input.path, isOutput || mapped.written.contains(path) else { continue }
            if input.state.exists, before?[name] != nil { drift.outputs.append(path) }
            now.all[name] = nil
            before?[name] = nil
        }
        let followsMappings = !wanted.isJob && (wanted.sources == nil || wanted.hooks.build != nil)
        let named = Set(now.all.values.compactMap(\.path))
        drift.paths = Array(named.union(now.watched)) + (followsMappings ? mapped.paths : [])
        drift.unresolved = Array(now.unresolved)
        let complete = (try? wanted.withVariablesOfFiles(in: layout, inheriting: latest.environment)) ?? wanted
        let inherited = NodeEnvironment(inherited: drift.node.environment)
        drift.variables = inherited.names(differingIn: latest.environment, for: complete)
            .filter { now.all[.variable($0)] == nil && before?[.variable($0)] == nil }
        drift.missing = now.all.filter { name, input in
            input.state == .missing && (name.text == wanted.worker.command.first || before?[name]?.exists == true)
        }.keys.map(\.text).sorted()
        // Another command, or other `sources` of a server, have other inputs, which need no mention.
        guard let before, !drift.keys.contains("command"), wanted.isJob || !drift.keys.contains("sources") else {
            return
        }
        drift.inputs = now.changes(since: before).map(\.text).map { name in
            name.hasPrefix("/") ? layout.name(of: name) : String(name.trimmingPrefix("../"))
        }
        // A file that the command names was compared above, with a fingerprint from the node's very start.
        if followsMappings { drift.inputs += mapped.changed.filter { !named.contains($0) }.map(layout.name) }
    }

    /// Compares all nodes with the files, and notes in the ledger what is out of date.
    ///
    /// - Parameters:
    ///   - withNodes: false to compare only the settings.
    ///   - withLists: whether to find the files and keys that list earlier members.
    func compareAll(
        in shell: [String: String]? = nil,
        isExact: Bool = false,
        withNodes: Bool = true,
        withLists: Bool = false
    ) -> Comparison {
        var (latest, drifts, problem) = (applied.current, [Drift](), String?.none)
        do throws(APIError) {
            // A shell that lacks a variable which cluster.yaml needs is no reason to call the file wrong.
            let exact = isExact ? try? read(in: shell, isExact: true) : nil
            latest = if let exact { exact } else { try read(in: shell, isExact: false) }
            try check(latest, for: nodes.all)
            try data.check(latest, for: nodes.all, among: nodes.all)
            // A build may follow and write the same libraries again, so their present content has to be known.
            if isExact, withNodes || latest.plan.hooks.build != nil { platform.observe(nodes.all) }
            if withNodes {
                try store.reloadTemplates(of: latest.plan, for: .sources)
                drifts = try compare(nodes.all, with: latest, inDetail: withLists)
            }
        } catch {
            problem = error.message
        }
        var comparison = Comparison(latest.plan, in: layout)
        comparison.problem = problem
        comparison.written = Set(nodes.all.flatMap { $0.ledger.mapped.written }).sorted()
        comparison.linked = Set(nodes.all.flatMap { $0.planned.links(in: layout).map(\.source) }).sorted()
        comparison.settings = unappliedKeys(of: latest)
        let listed = withNodes && problem == nil ? latest.plan.templates.flatMap(store.pathsInProject) : []
        comparison.paths = Set(drifts.flatMap(\.paths) + listed).sorted()
        comparison.outputs = Set(drifts.flatMap(\.outputs)).subtracting(comparison.paths).sorted()
        comparison.unresolved = Set(drifts.flatMap(\.unresolved)).sorted()
        comparison.nodes = drifts.map { note($0, withLists: withLists) }
        return comparison
    }

    private func note(_ drift: Drift, withLists: Bool) -> Comparison.Node {
        var lacking = drift
        let node = drift.node
        // A node that has yet to get its process gets the new program, and its planned settings, without an update.
        if !keepsProcess(node), node.state != .failed, !node.isDone {
            lacking.inputs = []
            if node.planned == drift.wanted { lacking.keys = [] }
        }
        if let delivery = node.ledger.delivery {
            lacking.files.edited.removeAll { delivery.isComplete || $0.roster != nil }
            lacking.files.incidental = []
            if delivery.isComplete { lacking.files.deleted = [] }
        }
        node.ledger.outOfDate = lacking.reasons
        var compared = Comparison.Node(name: node.name)
        compared.role = drift.wanted.role?.name
        compared.outOfDate = node.ledger.outOfDate
        compared.changed = node.ledger.renewal.reasons
        compared.kept = drift.files.kept
        if withLists, !node.isJob, !node.planned.traits.discoversPeers {
            compared.oldLists = keysWithOldLists(of: node) + lacking.files.rendered.incidental.map(\.path)
        }
        compared.isJob = node.planned.isJob
        compared.jobKind = drift.wanted.job
        compared.comesWithSupervisor = node.comesWithSupervisor
        compared.keepsData = node.keepsData
        compared.changedVariables = node.ledger.renewal.variables
        guard keepsProcess(node) || node.state == .failed || node.hasFinished, !node.planned.traits.comesWithSupervisor
        else { return compared }
        compared.variables = node.isJob ? [] : drift.variables
        compared.areVariablesKnown = !node.hasProcess || node.started?.isOfEarlierDaemon == false
        if drift.wanted.sources == nil, !drift.wanted.runsOnRequest, drift.wanted.job != .once {
            let since = node.started?.time ?? (node.isDone ? node.history.exitedAt : nil)
            compared.guessedSince = since.map { Int($0.milliseconds) }
        }
        return compared
    }

    /// Returns the keys, such as `command` or `env.PEERS`, whose peer lists are stale because nodes were added or
    /// removed after this node started. Returns none if the node has an `adding` or `added` hook, which announces new
    /// members.
    private func keysWithOldLists(of node: Node) -> [String] {
        guard keepsProcess(node), let start = node.started, let members = start.members,
            [.adding, .added].allSatisfy({ node.planned.hooks.commands[$0] == nil }),
            members != NodeRoster(nodes.planned),
            let old = try? start.settings.filled(among: members.nodes(in: start.configuration.plan)),
            let new = try? start.settings.filled(among: NodeRoster(nodes.planned).nodes(in: start.configuration.plan))
        else { return [] }
        return new.keys(needingRestartAfter: old)
    }

    private func keepsProcess(_ node: Node) -> Bool { nodes.activity(of: node) == .running }

    private func unappliedKeys(of latest: Configuration) -> [String] {
        let users = Dictionary(grouping: nodes.all.filter { latest.plan.describes($0.planned) }) {
            ObjectIdentifier(inUse(by: $0))
        }
        // A changed key under `roles.db` or `overrides.node-3` affects only those nodes. It counts as applied once they
        // run with the new value, even if other nodes still use an older cluster.yaml.
        func keys(of configuration: Configuration, for nodes: [Node]) -> [String] {
            latest.keys(differingFrom: configuration).filter { key in
                let parts = key.split(separator: ".").map(String.init)
                guard parts.count > 1, ["roles", "overrides"].contains(parts[0]) else { return true }
                return nodes.contains { $0.role == parts[1] || $0.name == parts[1] }
            }
        }
        return Set(keys(of: applied.current, for: []) + users.values.flatMap { keys(of: inUse(by: $0[0]), for: $0) })
            .sorted()
    }

    private func inUse(by node: Node) -> Configuration {
        (keepsProcess(node) ? node.started?.configuration : nil) ?? node.configuration
    }

    // MARK: For the status

    /// Returns the name of the configuration file if it is invalid, or if some of its settings are not in force.
    func unappliedFile() -> String? {
        guard let latest = latestForStatus(),
            latest.plan.allRoles.map(\.nodes) == applied.current.plan.allRoles.map(\.nodes)
        else { return layout.configName }
        return unappliedKeys(of: latest).isEmpty ? nil : layout.configName
    }

    /// Returns what has changed since a job with `job: once` has finished; nothing if the files cannot be compared.
    func edits(ofFinished job: Node) -> [String] {
        guard job.isDone, job.jobKind == .once, let latest = latestForStatus() else { return [] }
        do {
            try store.reloadTemplate(job.wanted(by: latest).template, for: .sources)
            return try compare([job], with: latest).flatMap(\.edits)
        } catch {
            // The next `up` reports a template or a placeholder with an error.
            return []
        }
    }

    /// Returns what cluster.yaml says; nil if it is invalid.
    private func latestForStatus() -> Configuration? {
        let present = try? FileInfo(at: layout.configFile, followingLinks: true)
        if present != seen.file || seen.applied !== applied.current {
            seen = (present, applied.current, try? read(in: nil, isExact: false))
        }
        return seen.latest
    }
}
