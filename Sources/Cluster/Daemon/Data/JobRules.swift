import ClusterConfig
import ClusterFiles

/// Decides when `up`, `add` and a save run an existing job. A run may overwrite the user's data, so it needs a reason.
struct JobRules {
    /// The roles that serve, and that have nodes after the request.
    let servers: Set<String>
    /// Those whose nodes all begin with new folders.
    let fresh: Set<String>
    /// Those with `keep_data`.
    let marked: Set<String>

    /// Returns nil if the job is not to run.
    ///
    /// - Parameter startsStopped: whether the request starts the nodes that do not run, as `up` does.
    func reason(toRun job: Reconciler.Present, startsStopped: Bool) -> JobReason? {
        if job.settings.runsOnRequest || job.state == .paused { return nil }
        let wasStopped = job.state == .stopped && !job.isDone
        if wasStopped, !startsStopped { return nil }
        // A job that waits for its process gets the new settings and the new store anyway.
        if job.state == .starting, job.activity == .idle { return nil }
        if let store = newStore(of: job.settings, earlier: job.lastPrerequisites) { return .newStore(store) }
        if job.activity == .restarting { return nil }
        if !job.outOfDate.isEmpty { return .changed(job.outOfDate) }
        return startsStopped && !job.isDone && job.activity != .running ? .unfinished : nil
    }

    /// Returns a store of the job that begins empty, and so lacks its work.
    ///
    /// The job's stores are the marked roles that it comes after, or without such a mark all of them. So a cache that
    /// `down` has deleted does not make a job overwrite the database. Nor does a role that has only joined `after`.
    func newStore(of job: NodeSettings, earlier: Set<String>) -> String? {
        let before = job.prerequisites.intersection(servers)
        let stores = before.isDisjoint(with: marked) ? before : before.intersection(marked)
        return (stores.isSubset(of: fresh) ? stores : stores.intersection(fresh).intersection(earlier)).min()
    }
}
