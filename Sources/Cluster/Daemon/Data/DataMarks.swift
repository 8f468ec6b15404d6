import ClusterConfig
import ClusterFiles
import ControlAPI

// The rules that keep a user's data from being deleted, overwritten or left behind.
//
//     DataMarks    says which nodes `keep_data` protects from `down`, `remove` and a reset
//     JobRules     says when a job runs; JobInputs narrows the files and variables that count for it
//     RoleRenames  gives the nodes of a renamed role their new name, or refuses to start it empty
//     FolderData   finds what a program has stored, and refuses a `directory` that lacks it

/// The nodes whose folders `keep_data` protects. A node keeps its mark until cluster.yaml says `keep_data: false`,
/// because the file of another branch may lack the key or the whole role.
struct DataMarks {
    let nodes: NodeRegistry
    let comparer: Comparer
    let layout: Layout

    /// Returns the protected nodes. It reads cluster.yaml first, so that a new mark needs no `up --update`.
    func protectedNodes() -> [Node] {
        if layout.mentionsKeptData {
            // While the file has an error, it may mean any node.
            guard let latest = try? comparer.read(in: nil, isExact: false) else { return nodes.all }
            for node in nodes.all { node.takeMark(from: latest) }
        }
        return nodes.all.filter(\.keepsData)
    }

    /// Throws if `remove` without `--force` would delete a protected folder.
    func checkRemoval(of chosen: [Node]) throws(APIError) {
        let protected = protectedNodes().filter { node in chosen.contains { $0 === node } }
        if protected.isEmpty { return }
        let lines = [
            "`keep_data` protects \(NodeName.text(of: protected.map(\.name))); nothing was removed",
            Advice.remove(chosen, keepingFolders: true).offered("To keep the folders"),
            Advice.remove(chosen, isForced: true).offered("To remove them too"),
        ]
        throw APIError(.conflict, lines.joined(separator: "\n"))
    }
}

extension Node: AdvisedNode {
    var role: String? { planned.role?.name }
    var isJob: Bool { planned.isJob }
    var laterJobs: [any AdvisedNode] {
        isJob ? [] : services.allNodes().filter { $0.mayHaveFilled(self) && $0.planned.comesAfter(planned) }
    }

    /// A job shares the mark of the roles before and after it. Without its record, it would run again over their data.
    var keepsData: Bool { isMarked || isJob && services.allNodes().contains { $0.isMarked && mayHaveFilled($0) } }

    func mayHaveFilled(_ other: Node) -> Bool {
        // After a rename, only the settings of the last start may still agree on the names.
        let pairs = [(planned, other.planned), (lastSettings, other.lastSettings)]
        return isJob && !planned.runsOnRequest && pairs.contains { $0.comesAfter($1) || $1.comesAfter($0) }
    }
}
