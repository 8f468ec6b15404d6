import ClusterConfig
import ClusterFiles

extension Layout {
    /// Reads cluster.yaml, and reports its errors as a command's failure.
    package func loadPlan(deferring deferred: DeferredVariables? = nil) throws(Failure) -> ClusterPlan {
        do {
            return try ClusterPlan.load(self, deferring: deferred)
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
    ///
    /// This also makes the console mask the cluster's secrets, because the output of these commands ends up in CI logs.
    package func builtPlan(in layout: Layout) throws(Failure) -> ClusterPlan {
        console.secrets.add(from: layout)
        var plan = try layout.loadPlan()
        try Build(plan)?.run(in: layout, console, until: deadline)
        // The build may have written an `env_file`.
        if plan.hooks.build != nil { console.secrets.add(from: layout) }
        plan.hooks.build = nil
        return plan
    }
}
