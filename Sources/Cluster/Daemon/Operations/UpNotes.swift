import ClusterConfig
import ClusterFiles
import ControlAPI
import Planning

/// The remarks of `up` and `add` about the nodes and roles of one request.
struct UpNotes {
    let configuration: LoadedConfiguration
    /// The nodes that the request has created.
    let new: [Node]
    let nodes: NodeRegistry
    let layout: Layout

    var onRenames: [Sentence] {
        configuration.renames.map { "the role \($0) was renamed to \($1), and its nodes keep their data" }
            .sorted().map { Sentence($0) }
    }

    var onTwins: [Sentence] {
        GrowthNotes.onTwins(
            new.map(\.wanted),
            among: nodes.wanted,
            in: configuration.plan,
            haveSameFiles: haveSameFiles
        )
    }

    /// - Parameter earlier: the cluster.yaml with which the existing nodes were started; nil if there are none.
    func onOrderOfRoles(after earlier: ClusterPlan?) -> [Sentence] {
        guard let earlier, earlier.roleNames != configuration.plan.roleNames, configuration.renames.isEmpty else {
            return []
        }
        let kept = nodes.all.filter(\.keepsData).map(\.wanted)
        return GrowthNotes.onOrder(in: configuration.plan, after: earlier, kept: kept)
    }

    /// Returns a sentence for each group of a partition that some of the new nodes have joined.
    func onSides(of faults: Faults) -> [Sentence] {
        let names = new.map(\.name)
        return faults.partition.filter { $0.contains(where: names.contains) }.map { group in
            let (joined, others) = (group.filter(names.contains), group.filter { !names.contains($0) })
            let verb = joined.count == 1 ? "joins" : "join"
            return "\(nodes: joined) \(verb) the partition on the side of \(nodes: others)"
        }
    }

    private func haveSameFiles(_ one: NodeSettings, _ other: NodeSettings) -> Bool {
        let ownFiles = InstalledFiles(in: layout.nodePath(one.name)).files
        let otherFiles = InstalledFiles(in: layout.nodePath(other.name)).files
        // These two differ between any two nodes.
        let ignored = [NodeTemplate.settingsFile, "known-peers.json"]
        return ownFiles.allSatisfy { path, file in ignored.contains(path) || otherFiles[path]?.content == file.content }
    }
}
