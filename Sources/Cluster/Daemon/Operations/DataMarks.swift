import ClusterConfig
import ControlAPI

/// The nodes whose folders `keep_data` protects. A node keeps its mark until cluster.yaml says `keep_data: false`,
/// because the file of another branch may lack the key or the whole role.
package struct DataMarks {
    let nodes: NodeRegistry
    let reader: ConfigurationReader

    /// Returns the protected nodes. It reads cluster.yaml first, so that a new mark needs no `up --update`.
    package func protectedNodes() -> [Node] {
        // If cluster.yaml has an error, the nodes keep the marks that they have.
        if let latest = try? reader.read() {
            for node in nodes.all { node.updateKeepDataMark(from: latest) }
        }
        return nodes.all.filter(\.isMarked)
    }

    /// Returns the nodes that a plain `down` keeps. The jobs stay with the data, because they record how they have ended.
    func nodesOutlastingDown() -> [Node] {
        protectedNodes().isEmpty ? [] : nodes.all.filter { $0.isMarked || $0.isJob && !$0.wanted.runsOnRequest }
    }

    /// Throws if `remove` without `--force` would delete a protected folder.
    package func checkRemoval(of chosen: [Node]) throws(APIError) {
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
