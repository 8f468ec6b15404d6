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
