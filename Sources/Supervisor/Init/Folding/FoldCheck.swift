import ClusterConfig
import ClusterFiles

/// Proves a fold. It reads the drafts before and after as `up` would, and requires that each node gets the same.
enum FoldCheck {
    static func compare(_ folded: Draft, with earlier: Draft, role: String, services: [ComposeService])
        throws(FoldObstacle)
    {
        let before = try nodes(of: earlier)
        let after = try nodes(of: folded)
        let aliases = Dictionary(
            uniqueKeysWithValues: after.map { ($0.number, NodeAliases(role: $0.role, hostName: $0.configuredHostName)) }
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
                "directory": old.worker.directory == nil || new.workingDirectory == old.workingDirectory,
                "health": new.readiness == old.readiness && new.lifecycle == old.lifecycle,
            ]
            if let key = agreements.first(where: { !$0.value })?.key {
                throw FoldObstacle("\(name) would get another `\(key)`")
            }
            guard position != nil, aliases.nodes(named: name.lowercased()) != [new.number] else { continue }
            throw FoldObstacle(
                "the name \(name) would not lead to the node with the host name \(new.configuredHostName ?? "")"
            )
        }
    }

    /// Returns the nodes of a draft, with their placeholders filled in. Each variable gets its own name as its value.
    private static func nodes(of draft: Draft) throws(FoldObstacle) -> [NodeSettings] {
        let text = draft.text(withRemarks: false)
        let names = ShellLexer.Dialect.anyShell.references(in: text).map(\.name)
        do {
            let plan = try ClusterPlan.parse(
                text,
                file: "",
                variables: Dictionary(zip(names, names)) { first, _ in first }
            )
            let all = (1...plan.nodes).map(plan.node)
            return try all.map { node in
                var filled = try node.filled(among: all)
                filled.readiness = try node.readiness.map { try node.values(among: all).fill($0) }
                return filled
            }
        } catch {
            throw FoldObstacle((error as? ConfigErrors)?.list.first?.message ?? "\(error)")
        }
    }
}
