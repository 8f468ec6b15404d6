import ClusterConfig
import Planning
import Supervision

/// Caches the comparison of each folder with a revision of the template and a plan.
///
/// Every `status` and `add` asks for all folders, and rendering a list for each node takes the square of their number.
struct ComparedFolders {
    private struct Entry {
        let revision: Int
        let plan: ClusterPlan
        let changes: FileChanges
        /// Whether its incidental changes are still right.
        var isDetailed = true
    }

    private var entries: [NodeName: Entry] = [:]
    private var latestMembers: (roster: NodeRoster, plan: ClusterPlan, nodes: [NodeSettings])?

    /// Returns the nodes of a roster. Folders that were made together have the same one.
    mutating func members(of roster: NodeRoster, in plan: ClusterPlan) -> [NodeSettings] {
        if let latest = latestMembers, latest.roster == roster, latest.plan == plan { return latest.nodes }
        let nodes = roster.nodes(in: plan)
        latestMembers = (roster, plan, nodes)
        return nodes
    }

    func changes(of node: NodeName, revision: Int, plan: ClusterPlan, detail: FileChanges.Detail) -> FileChanges? {
        guard let entry = entries[node], entry.revision == revision, entry.plan == plan else { return nil }
        return entry.isDetailed || detail == .reasonsForRestart ? entry.changes : nil
    }

    mutating func note(_ changes: FileChanges, of node: NodeName, revision: Int, plan: ClusterPlan) {
        entries[node] = Entry(revision: revision, plan: plan, changes: changes)
    }

    mutating func forget(_ node: NodeName) { entries[node] = nil }

    /// Drops all entries except those of up-to-date folders, which stay valid when members or copies change.
    mutating func forgetDetails() {
        entries = entries.compactMapValues { entry in
            guard entry.changes.paths.isEmpty, entry.changes.kept.isEmpty, entry.changes.spared.isEmpty,
                !entry.changes.isUnfinished
            else {
                return nil
            }
            return Entry(revision: entry.revision, plan: entry.plan, changes: FileChanges(), isDetailed: false)
        }
    }
}
