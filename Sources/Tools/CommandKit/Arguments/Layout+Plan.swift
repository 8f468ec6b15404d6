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
