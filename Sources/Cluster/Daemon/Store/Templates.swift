import ClusterConfig
import ClusterFiles
import ControlAPI

/// Holds the template as it was last read, and renders it.
final class Templates {
    private let layout: Layout
    private(set) var current: TemplateFolder
    /// Counts the changes of its files, so that what derives from them can be cached.
    private(set) var revision = 0

    init(_ template: TemplateFolder, _ layout: Layout) {
        current = template
        self.layout = layout
    }

    /// - Parameter interest: nil to read the template even if no file seems to have changed.
    func reload(_ name: String, for interest: TemplateFolder.Interest?) throws(APIError) {
        if let interest, current.name == name, try current.isCurrent(in: layout, for: interest) { return }
        let new = try TemplateFolder.load(name, layout)
        // A checkout of another branch must not give the nodes the built-in template.
        if current.name == name, current.isOnDisk, !new.isOnDisk {
            throw APIError(
                .configuration,
                "the template \(name) is gone; put it back, or write `template: none` into cluster.yaml"
            )
        }
        if !new.hasSameSources(as: current) { revision += 1 }
        current = new
    }

    func files(of node: NodeSettings, among all: [NodeSettings]) throws(APIError) -> [NodeFile] {
        if current.name != node.template { try reload(node.template, for: nil) }
        return try current.render(node.values(among: all))
    }

    /// Returns those of a node's files that contain the id of any node.
    func withIDs(_ files: [NodeFile], of node: NodeSettings, among all: [NodeSettings]) -> [NodeFile] {
        let paths = current.template.pathsWithIDs(node.values(among: all))
        return files.filter { paths.contains($0.path) }
    }
}
