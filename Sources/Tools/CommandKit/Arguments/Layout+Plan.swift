import ClusterConfig
import ClusterFiles

extension Layout {
    /// Reads cluster.yaml, and reports its errors as a command's failure.
    package func loadPlan() throws(Failure) -> ClusterPlan {
        do {
            return try ClusterPlan.load(self)
        } catch {
            throw Failure(error)
        }
    }

    /// Throws if the directory is the folder of a node that the user has written, and not that of a cluster.
    package func refuseNodeFolder() throws(Failure) {
        guard OriginalNode.isNodeFolder(self), let slash = directory.lastIndex(of: "/") else { return }
        throw Failure(
            .failed,
            "\(directory) looks like the folder of a single node",
            advice: "Rename it to \(directory[..<slash])/node-1, and the other nodes will be copies of it"
        )
    }
}

extension Invocation {
    /// Reads cluster.yaml and runs its hook `build`, for a verb that makes copies of the cluster. The copies do not build.
    package func builtPlan(in layout: Layout) throws(Failure) -> ClusterPlan {
        var plan = try layout.loadPlan()
        try Build(plan)?.run(in: layout, console, until: deadline)
        plan.hooks.build = nil
        return plan
    }
}
