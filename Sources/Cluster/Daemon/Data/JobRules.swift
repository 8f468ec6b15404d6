import ClusterConfig
import ClusterFiles

/// Decides which jobs `up`, `add` and a save run. A run may overwrite the user's data, so it needs a reason.
struct JobRules {
    enum Request {
        /// `up`, which also starts the nodes that the user has stopped.
        case up
        /// A save under `--watch`.
        case save
        case add
    }

    let request: Request
    /// The roles that serve after the request, and those with `keep_data`.
    let roles: StoreRoles
    /// The servers whose nodes all begin with new folders.
    let fresh: Set<String>
    let once: OnceRule

    /// Returns why an existing job runs; nil if it does not.
    ///
    /// - Parameters:
    ///   - siblings: all nodes of the job's role.
    ///   - starting: the nodes that the request is known to start or restart.
    func reason(toRun job: UpPlanner.ExistingNode, among siblings: [UpPlanner.ExistingNode], starting: [NodeSettings])
        -> JobReason?
    {
        if job.settings.runsOnRequest || job.state == .paused { return nil }
        let wasStopped = job.state == .stopped && !job.isDone
        if wasStopped, request != .up { return nil }
        // A job that waits for its process gets the new settings and the new store anyway.
        if job.state == .starting, job.activity == .idle { return nil }
        return switch job.settings.job {
        case .once: reason(toRunOnce: job, among: siblings)
        case .always: reason(toRunAlways: job, starting: starting)
        case .whenChanged: reason(toRunWhenChanged: job)
        case nil: nil
        }
    }

    /// Returns why a job runs whose node the request creates; nil if it does not.
    ///
    /// - Parameter isDone: whether the node gets back the folder of a job that had succeeded.
    func reason(toRunNew job: NodeSettings, isDone: Bool) -> JobReason? {
        if request == .add { return .requested }
        switch job.job {
        case .once: return once.obstacle(to: job) == nil ? .first : nil
        case .always: return .always
        case .whenChanged, nil:
            return isDone ? newStore(of: job, earlier: job.prerequisites).map(JobReason.newStore) : .first
        }
    }

    private func reason(toRunOnce job: UpPlanner.ExistingNode, among siblings: [UpPlanner.ExistingNode]) -> JobReason? {
        guard once.obstacle(to: job.settings) == nil else { return nil }
        if let store = once.newStore(of: job.settings) { return .newStore(store) }
        if request == .add || job.activity == .running || job.activity == .restarting { return nil }
        // If only some nodes of the job have failed, the others have done their part.
        if job.isDone, !siblings.allSatisfy(\.isDone) { return nil }
        return .unfinished
    }

    private func reason(toRunAlways job: UpPlanner.ExistingNode, starting: [NodeSettings]) -> JobReason? {
        if job.activity == .restarting { return nil }
        if request == .up { return .always }
        if let store = roles.stores(after: job.settings.prerequisites).intersection(fresh).min() {
            return .newStore(store)
        }
        if request == .add { return nil }
        if starting.contains(where: { $0.comesAfter(job.settings) }) { return .always }
        return job.changes.isEmpty ? nil : .changed(job.changes.names)
    }

    private func reason(toRunWhenChanged job: UpPlanner.ExistingNode) -> JobReason? {
        if let store = newStore(of: job.settings, earlier: job.lastPrerequisites) { return .newStore(store) }
        if job.activity == .restarting { return nil }
        if !job.changes.isEmpty { return .changed(job.changes.names) }
        return request == .up && !job.isDone && job.activity != .running ? .unfinished : nil
    }

    /// Returns a store of a job with `job: true` that begins empty, and so lacks the job's work.
    ///
    /// Such a job has no store unless it comes after a server. A role that has only joined `after` does not make it run.
    private func newStore(of job: NodeSettings, earlier: Set<String>) -> String? {
        if job.prerequisites.isDisjoint(with: roles.servers) { return nil }
        let stores = roles.stores(after: job.prerequisites)
        return (stores.isSubset(of: fresh) ? stores : stores.intersection(fresh).intersection(earlier)).min()
    }
}
