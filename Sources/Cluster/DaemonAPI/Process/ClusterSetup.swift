import ClusterConfig
import ClusterFiles
import ControlAPI

/// The validated configuration of the cluster: the plan and the templates.
struct ClusterSetup: Sendable {
    var plan: ClusterPlan
    let templates: [TemplateFolder]
    /// Whether nodes may be started with this configuration.
    private(set) var canStart = true

    /// Loads cluster.yaml, or the defaults if there is none, and the template.
    ///
    /// - Throws: ``ControlAPI/APIError/Code/configuration`` with file, line and column of every error.
    static func load(_ layout: Layout, variables: [String: String]) throws(APIError) -> ClusterSetup {
        let plan = try ClusterPlan.load(layout, variables: variables)
        let templates = try plan.templates.map { template throws(APIError) in try TemplateFolder.load(template, layout)
        }
        return ClusterSetup(plan: plan, templates: templates)
    }

    /// Returns a configuration that suffices to stop nodes, even if cluster.yaml or the template is invalid.
    static func forStopping(_ layout: Layout, variables: [String: String]) -> ClusterSetup {
        var plan = (try? ClusterPlan.load(layout, variables: variables)) ?? ClusterPlan()
        plan.prepareForStopping()
        return ClusterSetup(plan: plan, templates: [], canStart: false)
    }
}
