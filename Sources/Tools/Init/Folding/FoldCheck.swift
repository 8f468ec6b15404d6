import ClusterConfig
import ClusterFiles

/// Proves a fold. It reads the drafts before and after as `up` would, and requires that each node gets the same. That has
/// to hold with the project's own files, and also if the user's shell sets the variables.
struct FoldCheck {
    /// The name of the new role.
    let role: String
    let services: [ComposeService]
    let source: DraftInput

    func compare(_ folded: Draft, with earlier: Draft) throws(FoldObstacle) {
        for shell in Draft.Shell.allCases {
            try compare(nodes(of: folded, shell: shell), with: nodes(of: earlier, shell: shell))
        }
    }

    private func compare(_ after: [NodeSettings], with before: [NodeSettings]) throws(FoldObstacle) {
        let aliases = Dictionary(
            uniqueKeysWithValues: after.map { ($0.name, NodeAliases(role: $0.role, hostName: $0.configuredHostName)) }
        )
        for old in before {
            let position = services.firstIndex { $0.role == old.role?.name }
            let seat = position.map { NodeRole(role, index: $0 + 1) } ?? old.role
            let name = position.map { services[$0].name } ?? old.role?.name ?? ""
            guard let new = after.first(where: { $0.role == seat }) else {
                throw FoldObstacle("\(name) would have no node")
            }
            let agreements: KeyValuePairs<String, Bool> = [
                "command": new.worker.command == old.worker.command,
                "env": new.environment == old.environment,
                "port": old.worker.port == nil && old.usualPort == nil || new.port == old.port,
                "publish": new.published == old.published,
                "directory": Self.directory(of: new) == Self.directory(of: old),
                "template": Self.entries(of: new) == Self.entries(of: old),
                "health": new.readiness == old.readiness && new.lifecycle == old.lifecycle,
            ]
            if let key = agreements.first(where: { !$0.value })?.key {
                throw FoldObstacle("\(name) would get a different `\(key)`")
            }
            guard position != nil, aliases.nodes(named: name.lowercased()) != [new.name] else { continue }
            throw FoldObstacle(
                "the name \(name) would not resolve to the node with the host name \(new.configuredHostName ?? "")"
            )
        }
    }

    private static func entries(of node: NodeSettings) -> [TemplateEntry] {
        node.template.entries.filter { if case .link = $0 { false } else { true } }
            + node.templateLinks.map(TemplateEntry.link)
    }

    /// Returns a node's working directory without the node's name, which changes when the roles get another order.
    private static func directory(of node: NodeSettings) -> Substring {
        node.workingDirectory.trimmingPrefix(node.name.text)
    }

    private func nodes(of draft: Draft, shell: Draft.Shell) throws(FoldObstacle) -> [NodeSettings] {
        do {
            return try draft.nodes(in: source, shell: shell)
        } catch {
            throw FoldObstacle((error as? ConfigErrors)?.list.first?.message ?? "\(error)")
        }
    }
}
