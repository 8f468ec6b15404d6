import ClusterConfig

extension ClusterPlan {
    /// The words of the nodes' commands, hooks and variables, any of which may be a path from a node's folder.
    package var nodeWords: Set<String> {
        let nodes = (1...max(nodes, overrides.keys.max() ?? 1)).map(node)
        let texts = nodes.flatMap { $0.program.command + $0.environment.values } + commands.flatMap(\.command)
        return Set(Set(texts).flatMap { $0.split { $0.isWhitespace || "=:,;'\"<>()".contains($0) }.map(String.init) })
    }
}
