import ClusterFiles
import CommandKit
import ControlAPI
import Posix

/// What an `up` tells the user about changes: which ones it has applied, and which ones are left.
struct UpChangeReport {
    /// The notes about what this command has done or noticed.
    var notes: [String] = []
    /// The notes that stay true until the user does something. `--watch` does not repeat them at each save.
    var standingNotes: [String] = []
    /// The source of the notes about nodes that cluster.yaml no longer asks for; nil if there cannot be such nodes.
    var surplusNotes: ChangeNotes?
    /// The changes that are still not applied.
    var outOfDate: Set<String> = []
    /// Whether the command has started any node, apart from the jobs that run at every `up`.
    var hasStartedNodes: Bool
}

extension UpChangeReport {
    /// - Parameters:
    ///   - answer: the nodes that the daemon is starting.
    ///   - after: how the cluster differs from its files now that the daemon has answered.
    init(of answer: AffectedNodes, _ after: Comparison, _ up: Up, _ daemon: Up.Daemon) throws(Failure) {
        let layout = daemon.client.layout
        let isUpdate = up.mode == .update
        let changes = ChangeNotes(after, up.console)
        let started = answer.names
        hasStartedNodes = after.nodes.contains { $0.jobKind != .always && started.contains($0.name) }
        outOfDate = after.outOfDate

        // The advice differs for paused nodes. Even a new daemon may have taken some over.
        let isAllApplied = after.outOfDate.isEmpty && after.settings.isEmpty
        let status = isAllApplied ? nil : try daemon.client.status()
        // Do not report stopped nodes as out of date: they are updated when a later `up` starts them.
        var pending = after
        let leftOut = status?.nodes.filter { $0.state == .stopped && !$0.isDone } ?? []
        let namesLeftOut = Set(leftOut.map(\.name))
        pending.nodes.removeAll { namesLeftOut.contains($0.name) }
        for role in Set(leftOut.compactMap(\.role)) { pending.settings.removeAll { $0.hasPrefix("roles.\(role).") } }
        let unapplied = ChangeNotes(pending, up.console).unapplied(paused: status?.pausedNodes ?? [])
        standingNotes = changes.keptFiles(of: isUpdate ? nil : started) + unapplied

        let unexplainedEdits = UnexplainedEdits(comparison: after, layout: layout, console: up.console)
        let search = isUpdate ? unexplainedEdits.search(buildStart: daemon.timeBeforeBuild) : (notes: [], doubt: nil)
        let warnings = changes.oldLists + search.notes + (isUpdate ? changes.otherVariables : [])

        notes = changes.restarts(of: answer.restarted)
        notes += changes.renewals(of: Array(Set(started).subtracting(answer.restarted)))
        notes += changes.newVariables(of: started)
        // An update that has restarted nothing says why, so that the user does not wonder whether it has worked.
        if isUpdate, up.watchMode == nil, !hasStartedNodes, unapplied.isEmpty, let before = daemon.comparison {
            if let applied = ChangeNotes(before, up.console).appliedSettings {
                notes.append(applied)
            } else if started.isEmpty, warnings.isEmpty, standingNotes.isEmpty {
                notes.append(changes.noChange(doubt: search.doubt))
            }
        }
        notes += warnings

        // Without a cluster.yaml, the number of nodes is only a default, which the user may exceed.
        let hasFile = (try? FileInfo(at: layout.path(of: after.file))) != nil
        if up.count != nil || hasFile { surplusNotes = changes }
    }
}
