import Basics
import ClusterConfig
import ControlAPI

extension Comparison {
    /// Creates a comparison without any nodes, which has the plan's roles, templates, `sources` and build hook.
    package init(_ plan: ClusterPlan, in layout: Layout) {
        self.init(
            file: layout.configName,
            configuredNodes: plan.nodes,
            template: plan.template,
            build: plan.hooks.build,
            buildSeconds: plan.hooks.buildTimeout.seconds
        )
        roles = plan.roles.map { Role(name: $0.name ?? "", nodes: $0.nodes, template: $0.template) }
        sources = plan.allRoles.compactMap(\.sources).distinct
        guessesSources = plan.guessesSources
    }

    package var templates: [String] { roles.isEmpty ? [template] : Set(roles.map(\.template)).sorted() }
}
