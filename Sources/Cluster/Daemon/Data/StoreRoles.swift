import ClusterConfig

/// Finds the stores of a job or a hook, which are the roles whose data it works on.
struct StoreRoles {
    /// The roles that serve and have nodes.
    let servers: Set<String>
    /// The roles whose nodes `keep_data` protects.
    let marked: Set<String>

    /// - Parameter marked: those of the nodes that `keep_data` protects.
    init(of nodes: [NodeSettings], marked: [NodeSettings]) {
        servers = Set(nodes.filter { !$0.isJob }.compactMap(\.role?.name))
        self.marked = Set(marked.compactMap(\.role?.name))
    }

    /// Returns the stores of a role, given the roles that it comes after. The result is empty if the role comes after no
    /// server and no server has `keep_data`.
    ///
    /// If one of the earlier servers has `keep_data`, the others are not stores. Otherwise a cache that `down` has
    /// deleted would count as a new store beside the database.
    func stores(after prerequisites: Set<String>) -> Set<String> {
        let earlier = prerequisites.intersection(servers)
        if earlier.isEmpty { return marked.intersection(servers) }
        return earlier.isDisjoint(with: marked) ? earlier : earlier.intersection(marked)
    }
}
