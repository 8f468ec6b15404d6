import ClusterConfig
import ClusterFiles
import ControlAPI

/// Holds the templates as they were last read, and renders them.
package final class Templates {
    private let layout: Layout
    private var loaded: [TemplatePlan: TemplateFolder] = [:]
    /// Increases whenever a template's files change, so that caches can tell when they are stale.
    private(set) var revision = 0
    private var reportedOmissions: Set<String> = []

    package init(_ templates: [TemplateFolder], _ layout: Layout) {
        for template in templates { loaded[template.plan] = template }
        self.layout = layout
    }

    /// - Parameter interest: nil to take every change.
    @discardableResult
    func reload(_ plan: TemplatePlan, for interest: TemplateFolder.Interest?) throws(APIError) -> TemplateFolder {
        let old = loaded[plan]
        let new: TemplateFolder
        if old != nil {
            guard let changed = try loaded[plan]?.reloaded(in: layout, for: interest) else { return try named(plan) }
            new = changed
        } else {
            new = try TemplateFolder.load(plan, layout)
        }
        // A checkout of another branch must not give the nodes the built-in template.
        if old?.listing != nil, new.listing == nil, let name = plan.folder {
            throw APIError(
                .configuration,
                "the template \(name) is gone; put it back, or write `template: none` into cluster.yaml"
            )
        }
        if old?.hasSameSources(as: new) != true { revision += 1 }
        loaded[plan] = new
        return new
    }

    /// Returns a template, and reads it only if it is new.
    package func named(_ plan: TemplatePlan) throws(APIError) -> TemplateFolder {
        if let known = loaded[plan] { known } else { try reload(plan, for: nil) }
    }

    func takeOmissions() -> [String] {
        let new = Set(loaded.values.flatMap { $0.listing?.omissions ?? [] }).subtracting(reportedOmissions)
        reportedOmissions.formUnion(new)
        return new.sorted()
    }

    func files(of node: NodeSettings, among all: [NodeSettings]) throws(APIError) -> [NodeFile] {
        try named(node.template).render(node.values(among: all))
    }

    /// Returns those of a node's files that contain the id of any node.
    func withIDs(_ files: [NodeFile], of node: NodeSettings, among all: [NodeSettings]) -> [NodeFile] {
        let paths = loaded[node.template]?.template.pathsWithIDs(node.values(among: all)) ?? []
        return files.filter { paths.contains($0.path) }
    }
}
