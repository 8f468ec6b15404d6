import ClusterConfig

extension ClusterPlan {
    /// Returns the keys that have other values in another plan, except those that only say which nodes there are.
    package func settings(differingFrom other: ClusterPlan) -> [String] {
        if self == other { return [] }
        // Nobody has edited a `ui.port` that only follows `base_port`.
        let isPageAtBase = [self, other].allSatisfy { $0.pagePort == $0.basePort }
        return keys(differingFrom: other).filter { key in
            if key == "ui.port" { return !isPageAtBase }
            return !Self.saysWhichNodesExist(key)
        }
    }

    /// Returns true for `nodes`, `roles.NAME` and `roles.NAME.nodes`.
    private static func saysWhichNodesExist(_ key: String) -> Bool {
        let parts = key.split(separator: ".")
        guard parts[0] == "roles" else { return key == "nodes" }
        return parts.count == 2 || parts.dropFirst(2) == ["nodes"]
    }
}
