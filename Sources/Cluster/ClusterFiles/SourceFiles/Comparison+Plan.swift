import Basics
import ClusterConfig
import ControlAPI
import Posix

extension Comparison {
    /// Creates a comparison without any nodes, which has the plan's roles, templates, `sources` and build hook.
    /// A template that is a list has no folder, so it appears as `none`. The daemon adds its files to the paths.
    package init(_ plan: ClusterPlan, in layout: Layout) {
        self.init(
            file: layout.configName,
            configuredNodes: plan.nodes,
            template: plan.template.folder ?? TemplatePlan.nameOfNone,
            build: plan.hooks.build,
            buildSeconds: plan.hooks.buildTimeout.seconds
        )
        roles = plan.roles.map {
            Role(name: $0.name ?? "", nodes: $0.nodes, template: $0.template.folder ?? TemplatePlan.nameOfNone)
        }
        sources = plan.allRoles.compactMap(\.sources).distinct
        guessesSources = plan.guessesSources
    }

    /// Returns whether a file is probably the data of a node that reaches it through a link of its template.
    package func isLinkedData(_ path: String) -> Bool {
        linked.contains(where: path.isWithin) && !NameHint(path).isHandWritten && !FileKind.isCode(path)
    }

    package var templates: [String] { roles.isEmpty ? [template] : Set(roles.map(\.template)).sorted() }
}

extension Comparison {
    /// Returns the words with which a message tells the user where to write the key `sources`, such as "`sources` in the
    /// role web". The candidates are the nodes that may need the key.
    ///
    /// With roles, the key belongs in a role. At the top level, all other roles would inherit it.
    package func placeOfSources(for candidates: [Node]) -> String {
        let roles = candidates.compactMap(\.role).distinct
        if roles.count == 1 { return "`sources` in the role `\(roles[0])`" }
        if roles.count > 1 { return "`sources` in each role that is affected (\(roles.joined(separator: ", ")))" }
        return self.roles.isEmpty ? "`sources`" : "`sources` in each role that is affected"
    }

    /// The place of `sources` for the nodes whose files the supervisor has to guess.
    package var placeOfSources: String { placeOfSources(for: nodes.filter { $0.guessedSince != nil }) }
}
