import Basics
import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// Gives nodes the settings and the files for their next processes. It starts and stops no node.
///
/// A node gets files only while it has no process. A running program may have them open, or write to them as it stops.
struct NodeUpdater {
    let applied: AppliedConfiguration
    let nodes: NodeRegistry
    let reader: ConfigurationReader
    let finder: ChangeFinder
    let store: any NodeStore
    let platform: any Platform
    let gate: StartGate
    let saver: StateSaver
    let events: EventLog
    let data: FolderData

    // MARK: `start` and `restart`

    /// Prepares the nodes that `start` or `restart` names. Without `--update`, they keep their settings.
    ///
    /// - Parameter shell: the variables of the user's command.
    func prepareStart(of chosen: [Node], _ mode: StartMode, in shell: [String: String]?) throws(APIError) {
        guard mode == .update, !chosen.isEmpty else { return try prepareWithPresentSettings(chosen) }
        let latest = try reader.read(in: shell, for: .update)
        try reader.checkCanApply(latest, to: chosen)
        try data.check(latest, for: chosen, among: nodes.all)
        try store.reloadTemplates(of: latest.plan, for: .edits)
        platform.observeFiles(of: chosen)
        let starting = try finder.compare(chosen, with: latest)
        // `restart all` may send a request for each node, and only the first request has to look at the other nodes.
        let rest = latest === applied.current ? [] : nodes.all.filter { node in !chosen.contains { $0 === node } }
        let others = try finder.compare(rest, with: latest)

        try requirePrograms(of: starting)
        var plan = UpPlan(existing: starting.map(\.diff.wanted), all: nodes.all.map(latest.settings(for:)))
        plan.replace(starting.map { (old: $0.node.settings, new: $0.diff.wanted) })
        try platform.check(plan, in: latest, isInUse: true)

        try prepare(starting, from: latest, .update)
        applyWithoutRestart(latest, to: others)
        putInForce(latest)
    }

    /// Prepares nodes that start with the settings that they have. Clones of node-1 and jobs still get new files.
    func prepareWithPresentSettings(_ starting: [Node]) throws(APIError) {
        let members = nodes.wanted
        for node in starting {
            do throws(APIError) {
                try store.reloadTemplate(node.wanted.template, for: .edits)
                try copyTemplate(
                    to: [ComparedNode(unchanged: node)],
                    among: members,
                    in: node.configuration.plan,
                    .plain
                )
            } catch {
                if hasClones { throw error }
                // The node keeps its files, so it can start without the template.
                DaemonLog.write("cannot tell whether the template has changed: \(error)")
            }
        }
    }

    // MARK: Settings

    /// Throws if a program is gone, as in the middle of a clean build. The old processes are better than none.
    func requirePrograms(of compared: [ComparedNode]) throws(APIError) {
        let lacking = compared.filter { !$0.diff.program.missing.isEmpty }
        guard let first = lacking.first?.diff else { return }
        let problem =
            "nothing was restarted, because a node's command refers to \(first.program.missing[0]), "
            + "which does not exist"
        let restart = Advice.restart(lacking.map(\.node), of: nodes.all.count).instruction(
            "If the program does not need that file, restart the nodes anyway"
        )
        let advice: Sentence =
            first.changes.contains(.setting(.command)) ? "Create that file, or correct `command`" : restart
        throw APIError(.configuration, "\(problem). \(advice)")
    }

    /// Gives nodes that are about to start their settings from a configuration, and their files from the template.
    func prepare(_ starting: [ComparedNode], from latest: LoadedConfiguration, _ mode: StartMode) throws(APIError) {
        if starting.isEmpty { return }
        let described = starting.filter { latest.plan.hasRole(of: $0.diff.wanted) }
        try copyTemplate(to: described, among: nodes.all.map(latest.settings(for:)), in: latest.plan, mode)
        gate.awaitMoves(of: starting.filter(\.leavesItsPorts).map(\.node))
        for each in starting { each.node.setWanted(each.diff.wanted, from: latest) }
        saver.changed()
    }

    /// Gives a configuration to those of these nodes that can follow it without a new process.
    func applyWithoutRestart(_ latest: LoadedConfiguration, to compared: [ComparedNode]) {
        for each in compared where !each.diff.isOutOfDate {
            each.node.applyWithoutRestart(each.diff.wanted, from: latest)
        }
        saver.changed()
    }

    /// Makes a configuration the one of the cluster as a whole, from which later nodes get their variables.
    func putInForce(_ latest: LoadedConfiguration) {
        applied.current = latest
        saver.changed()
    }

    // MARK: Files

    /// Whether the user's own node-1 is the template.
    private var hasClones: Bool { applied.current.plan.original != nil }

    /// Copies the template's changes into the folders of stopped nodes. A running node gets them later, from
    /// ``finishDelayedCopy(to:)``.
    private func copyTemplate(
        to starting: [ComparedNode],
        among members: [NodeSettings],
        in plan: ClusterPlan,
        _ mode: StartMode
    ) throws(APIError) {
        let havePortsMoved = starting.contains(where: \.leavesItsPorts)
        // All folders are compared before any is written, so that a mistake in the template changes nothing.
        let differences = try starting.map { each throws(APIError) in
            let stored = StoredNode(settings: each.diff.wanted, folder: each.node.folder)
            return try store.changedFiles(of: stored, among: members, in: plan, detail: .everything)
        }
        for (each, difference) in zip(starting, differences) {
            let node = each.node
            let selection = selection(for: node, mode, hasNewPorts: havePortsMoved || difference.hasOtherPort)
            let files = difference.only(selection)
            if !node.hasAnyProcess {
                try install(files, in: node)
            } else if selection != .nothing {
                node.delayCopy(DelayedCopy(selection: selection, expected: files.paths))
            }
            let skipped = difference.paths.filter { !files.paths.contains($0) }
            recordUpdate(of: node, each.diff, copied: files, skipped: skipped)
        }
    }

    /// Returns which of the template's changes a starting node gets.
    private func selection(for node: Node, _ mode: StartMode, hasNewPorts: Bool) -> FileChanges.Selection {
        if mode == .update { return .all }
        // Clones must run the same code as the user's node-1.
        if hasClones { return .all }
        // A job that ran with old files would be out of date at once, and run a second time.
        if node.isJob { return .all }
        // An earlier update has promised all files, and the node is still stopping.
        if node.ledger.delayedCopy?.selection == .all { return .all }
        return hasNewPorts ? .withPlaceholders : .nothing
    }

    /// Copies the files that a node has been waiting for. Its processes have just exited, and may have written to the
    /// folder as they stopped, so this compares the folder again.
    func finishDelayedCopy(to node: Node) {
        guard let copy = node.takeDelayedCopy() else { return }
        store.forgetComparison(of: node.stored)
        do throws(APIError) {
            let difference = try store.changedFiles(
                of: node.stored,
                among: nodes.all.map(node.configuration.settings(for:)),
                in: node.configuration.plan,
                detail: .everything
            )
            try install(difference.only(copy.selection), in: node)
            let writtenByNode = difference.kept.filter(copy.expected.contains)
            let reason = "the node changed the file while it was stopping, so the supervisor did not overwrite it"
            warn(node, keeps: writtenByNode, reason)
            var applied = node.ledger.applied
            applied.remove(files: writtenByNode)
            node.recordAppliedChanges(applied)
        } catch {
            node.warn(error.message, advice: "Remove the cause, then type: supervisor up --update")
            if node.isWanted { node.failNextStart(because: error.message) }
        }
    }

    /// Warns of the files that have left the template, but that stay in these nodes because they may be data. The folder's
    /// record forgets them, so the warning comes only once.
    func forgetSparedFilesAndWarn(of compared: [ComparedNode]) throws(APIError) {
        for each in compared { try install(FileChanges(spared: each.diff.folder.spared), in: each.node) }
    }

    private func install(_ files: FileChanges, in node: Node) throws(APIError) {
        try store.install(files, in: node.stored)
        warn(
            node,
            keeps: files.spared,
            "you deleted \(files.spared.count == 1 ? "this file" : "these files") from the template, "
                + "but the node has changed its own copy or may be using it"
        )
        warn(
            node,
            keeps: files.keptWithOldPeers,
            "it was changed in the node's folder, so its list of peers was not updated"
        )
    }

    private func warn(_ node: Node, keeps paths: [String], _ reason: String) {
        if paths.isEmpty { return }
        let message: Sentence = "\(node: node.name) keeps its own \(ReadableText.few(paths)): \(reason)"
        events.record(.warning, node: node.name, message: message)
    }

    /// Writes into the node's ledger and the event log what the node gets with its next start.
    private func recordUpdate(of node: Node, _ diff: NodeDiff, copied files: FileChanges, skipped: [String]) {
        let changes = diff.changes.filter { $0.origin != .template } + files.changes
        let otherFiles = files.incidental.filter { $0.kind == .regular && $0.roster == nil }
        var applied = node.ledger.applied
        applied.changes += changes.forDisplay + otherFiles.map(Change.init(templateFile:))
        applied.copiedFiles += files.written.filter { $0.kind == .regular }.map(\.path)
        applied.skippedFiles = skipped
        applied.shellVariables = diff.otherShellVariables
        node.recordAppliedChanges(applied)
        node.recordPendingChanges([])
        if applied.changes.isEmpty { return }
        // The advice on the last crash is about the program that is being replaced.
        node.explainExit(nil)
        let names = ReadableText.few(applied.changes.map(\.name))
        events.record(.nodeState, node: node.name, message: "\(node: node.name): gets the new \(names)")
    }
}

extension ComparedNode {
    /// Stands for a node that keeps its settings, and of which only the folder may be out of date.
    init(unchanged node: Node) {
        self.init(node: node, diff: NodeDiff(wanted: node.wanted))
    }

    fileprivate var leavesItsPorts: Bool { diff.wanted.leavesPorts(of: node.settings) }
}
