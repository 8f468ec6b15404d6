import ClusterConfig
import ClusterFiles
import Posix

extension Layout {
    /// Reads cluster.yaml for the cluster in this directory, and reports its errors as a command's failure.
    package func loadPlan() throws(Failure) -> ClusterPlan {
        do {
            return try ClusterPlan.load(self)
        } catch {
            throw Failure(error)
        }
    }

    /// Reads cluster.yaml for a temporary copy or an export. These get only the variables of the user's shell, because a
    /// value that the existing cluster has kept may lead to real data.
    package func loadPlanForOtherCluster(
        shell: [String: String] = CurrentProcess.environment(),
        deferring deferred: DeferredVariables? = nil
    ) throws(Failure) -> ClusterPlan {
        do {
            return try ClusterPlan.load(self, variables: shell, deferring: deferred)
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
        let planBeforeBuild = try layout.loadPlanForOtherCluster()
        guard let build = Build(planBeforeBuild) else { return planBeforeBuild }
        try build.run(in: layout, console, until: deadline)
        // The build may have written an `env_file`.
        console.secrets.add(from: layout)
        var plan = try layout.loadPlanForOtherCluster()
        plan.hooks.build = nil
        return plan
    }
}
