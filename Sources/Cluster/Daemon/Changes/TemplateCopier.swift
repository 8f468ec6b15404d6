import Basics
import ClusterConfig
import ControlAPI
import NodeDisk
import Planning

/// Copies the template's changes into the folders of nodes.
///
/// A node gets files only while it has no process. A running program may have them open, or write to them as it stops.
struct TemplateCopier {
    let nodes: NodeRegistry
    let store: any NodeStore
    let events: EventLog

    /// Copies the files that the updates select. A running node gets them later, from ``finishDelayedCopy(to:)``.
    func copy(for updates: [(node: Node, update: ChangePlan.Update)], from latest: LoadedConfiguration) throws(APIError)
    {
        if updates.isEmpty { return }
        lazy var members =
            updates.contains(where: \.update.hasNewSettings) ? nodes.all.map(latest.settings(for:)) : nodes.wanted
        // All folders are compared before any is written, so that a mistake in the template changes nothing.
        let differences = try updates.map { node, update throws(APIError) in
            let stored = StoredNode(
                settings: update.hasNewSettings ? update.diff.wanted : node.wanted,
                folder: node.folder
            )
            let plan = update.hasNewSettings ? latest.plan : node.configuration.plan
            return try store.changedFiles(of: stored, among: members, in: plan, detail: .everything)
        }
        for ((node, update), difference) in zip(updates, differences) {
            let files = difference.only(update.files)
            if !node.hasAnyProcess {
                try install(files, in: node)
            } else if update.files != .nothing || !files.paths.isEmpty {
                node.delayCopy(DelayedCopy(selection: update.files, expected: files.paths))
            }
            let copied = Set(files.paths)
            recordUpdate(
                of: node,
                update.diff,
                copied: files,
                skipped: difference.paths.filter { !copied.contains($0) }
            )
        }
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
            node.recordCopyFailure(error.message)
        }
    }

    /// Completes a copy that was interrupted by a crash of the daemon, so that the node does not run a mix of two
    /// versions.
    func finishInterruptedCopy(to node: Node) {
        node.delayCopy(DelayedCopy(selection: .all, expected: []))
        finishDelayedCopy(to: node)
    }

    /// Warns about files that the user has deleted from the template, but that the node keeps because they may be data.
    /// The files are removed from ``InstalledFiles``, so the warning appears only once.
    func spare(_ paths: [String], in node: Node) throws(APIError) {
        var files = FileChanges()
        files.spared = paths
        try store.install(files, in: node.stored)
        warn(node, ofSpared: paths)
    }

    private func install(_ files: FileChanges, in node: Node) throws(APIError) {
        do {
            try store.install(files, in: node.stored)
            node.recordCopyFailure(nil)
        } catch {
            node.recordCopyFailure(error.message)
            throw error
        }
        warn(node, ofSpared: files.spared)
        warn(
            node,
            keeps: files.keptWithOldPeers,
            "it was changed in the node's folder, so its list of peers was not updated"
        )
    }

    private func warn(_ node: Node, ofSpared paths: [String]) {
        let cause = "you deleted \(paths.count == 1 ? "this file" : "these files") from the template"
        warn(node, keeps: paths, "\(cause), but the node has changed its own copy or may be using it")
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
