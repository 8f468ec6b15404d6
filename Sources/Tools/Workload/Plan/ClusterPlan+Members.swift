import ClusterConfig

extension ClusterPlan {
    /// The nodes that `up` starts, without the jobs. Only these get requests and faults.
    package var foundingMembers: [NodeSettings] { (1...nodes).map { node($0) }.filter { !$0.isJob } }
    package var memberRoleNames: [String] { memberRoles.compactMap(\.name) }
}
