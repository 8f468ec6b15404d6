import ClusterConfig

extension ClusterPlan {
    /// The nodes that `up` starts, without the jobs. Only these get requests and faults.
    package var foundingMembers: [NodeSettings] { nodeNames.map(node).filter { !$0.isJob } }
    package var memberRoleNames: [String] { memberRoles.compactMap(\.name) }
}
