import ClusterConfig

/// Finds the stores of a job with `job: once` or `job: always`, which are the roles whose data the job works on.
struct StoreRoles {
    /// The roles that serve and have nodes.
    let servers: Set<String>
    /// The roles whose nodes `keep_data` protects.
    let marked: Set<String>

    /// Returns the stores of a role that comes after these roles; none if nothing says where its data is.
    ///
    /// If one of the earlier servers has `keep_data`, the others are not stores. Otherwise a cache that `down` has
    /// deleted would count as a new store beside the database.
    func stores(after prerequisites: Set<String>) -> Set<String> {
        let earlier = prerequisites.intersection(servers)
        if earlier.isEmpty { return marked.intersection(servers) }
        return earlier.isDisjoint(with: marked) ? earlier : earlier.intersection(marked)
    }
}

extension StoreRoles {
    init(of nodes: [(settings: NodeSettings, isMarked: Bool)]) {
        servers = Set(nodes.filter { !$0.settings.isJob }.compactMap(\.settings.role?.name))
        marked = Set(nodes.filter(\.isMarked).compactMap(\.settings.role?.name))
    }
}
