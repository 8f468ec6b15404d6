import ClusterConfig
import ClusterFiles
import ControlAPI

/// Holds the template as it was last read, and renders it.
final class Templates {
    private let plan: ClusterPlan
    private let layout: Layout
    private(set) var current: TemplateFolder

    init(_ setup: ClusterSetup, _ layout: Layout) {
        plan = setup.plan
        current = setup.template
        self.layout = layout
    }

    /// - Parameter withData: whether to read it even if only files have changed that nodes write themselves.
    func reload(withData: Bool) throws(APIError) {
        current = try TemplateFolder.load(plan, layout, unlessLike: withData ? nil : current)
    }

    func files(of node: NodeSettings, among all: [NodeSettings]) throws(APIError) -> [NodeFile] {
        try current.render(plan.values(of: node, among: all))
    }

    /// Returns those of a node's files that contain the id of any node.
    func withIDs(_ files: [NodeFile], of node: NodeSettings, among all: [NodeSettings]) -> [NodeFile] {
        let paths = current.template.pathsWithIDs(plan.values(of: node, among: all))
        return files.filter { paths.contains($0.path) }
    }
}
