import ClusterConfig
import ClusterFiles
import ControlAPI
import Posix

/// The validated configuration of the cluster: the plan and the template.
struct ClusterSetup: Sendable {
    var plan: ClusterPlan
    let template: TemplateFolder
    /// Whether nodes may be started with this configuration.
    private(set) var canStart = true

    /// Loads cluster.yaml, or the defaults if there is none, and the template.
    ///
    /// - Throws: ``ControlAPI/APIError/Code/configuration`` with file, line and column of every error.
    static func load(_ layout: Layout) throws(APIError) -> ClusterSetup {
        let plan = try ClusterPlan.load(layout)
        return ClusterSetup(plan: plan, template: try TemplateFolder.load(plan.template, layout))
    }

    /// Returns a configuration that suffices to stop nodes, even if cluster.yaml or the template is invalid.
    ///
    /// It disables restarts and health checks.
    static func forStopping(_ layout: Layout) throws(APIError) -> ClusterSetup {
        var plan = (try? ClusterPlan.load(layout)) ?? ClusterPlan()
        plan.lifecycle.restart = .never
        plan.lifecycle.health = nil
        return ClusterSetup(plan: plan, template: try TemplateFolder.builtIn(), canStart: false)
    }
}
