import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision

// This folder protects the user's data from three losses: a command deletes it, a job runs again and overwrites it, or
// a node restarts in an empty folder after an edit of cluster.yaml.
//
//     DataMarks    says which nodes `keep_data` protects from `down`, `remove` and a reset
//     JobRules     says when a job runs; JobInputs narrows the files and variables that count for it
//     OnceRule     says whether a job with `job: once` is due; StoreRoles finds the roles that it works on
//     OnceJobs     applies that rule, with the list of PendingJobs that each new store keeps beside its data
//     ReadyHooks   keeps the hook `ready` of a role from running again over kept data
//     RoleRenames  gives the nodes of a renamed role their new name, or refuses to start it empty
//     FolderData   finds what a program has stored, and refuses a `directory` that lacks it

/// The nodes whose folders `keep_data` protects. A node keeps its mark until cluster.yaml says `keep_data: false`,
/// because the file of another branch may lack the key or the whole role.
struct DataMarks {
    let nodes: NodeRegistry
    let reader: ConfigurationReader
    let layout: Layout

    /// Returns the protected nodes. It reads cluster.yaml first, so that a new mark needs no `up --update`.
    func protectedNodes() -> [Node] {
        if layout.mentionsKeptData {
            // If cluster.yaml cannot be parsed, we cannot tell which roles have `keep_data`, so all nodes are
            // protected.
            guard let latest = try? reader.read() else { return nodes.all }
            for node in nodes.all { node.updateKeepDataMark(from: latest) }
        }
        return nodes.all.filter(\.keepsData)
    }

    /// Throws if `remove` without `--force` would delete a protected folder.
    func checkRemoval(of chosen: [Node]) throws(APIError) {
        let protected = protectedNodes().filter { node in chosen.contains { $0 === node } }
        if protected.isEmpty { return }
        let (nodesAndFolders, their) =
            chosen.count == 1 ? ("the node but keep its folder", "its") : ("the nodes but keep their folders", "their")
        let lines: [Sentence] = [
            "`keep_data` protects \(nodes: protected.map(\.name)); nothing was removed",
            Advice.remove(chosen, keepingFolders: true).offered("To remove \(nodesAndFolders)"),
            Advice.remove(chosen, isForced: true).offered("To remove \(their) data as well"),
        ]
        throw APIError(.conflict, lines.joined(separator: "\n"))
    }
}

extension Node: AdvisedNode {
    var role: String? { wanted.role?.name }
    var isJob: Bool { wanted.isJob }
    var jobKind: JobKind? { wanted.job }
    var comesWithSupervisor: Bool { wanted.traits.comesWithSupervisor }
    var laterJobs: [any AdvisedNode] {
        isJob ? [] : services.allNodes().filter { $0.mayHaveFilled(self) && !wanted.comesAfter($0.wanted) }
    }

    /// Whether `down` and `remove` must keep this node. A job is kept if it comes before or after a role with
    /// `keep_data`. Otherwise the next `up` would take it for a new job, run it, and overwrite that role's data.
    var keepsData: Bool { isMarked || isJob && services.allNodes().contains { $0.isMarked && mayHaveFilled($0) } }

    func mayHaveFilled(_ other: Node) -> Bool {
        guard isJob, !wanted.runsOnRequest else { return false }
        if jobKind != .whenChanged, other.isMarked, !other.isJob, !comesAfterServer { return true }
        // After a rename, only the settings of the last start may still agree on the names.
        let pairs = [(wanted, other.wanted), (lastStart.settings, other.lastStart.settings)]
        return pairs.contains { $0.comesAfter($1) || $1.comesAfter($0) }
    }

    private var comesAfterServer: Bool { services.allNodes().contains { !$0.isJob && wanted.comesAfter($0.wanted) } }
}
