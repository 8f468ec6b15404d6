import ClusterConfig
import ClusterFiles

// A job is a node that does some work and exits. A job with `job: once` may overwrite a database, and the supervisor
// cannot tell whether a database is empty. So it starts such a job only in the `up` that creates the cluster, in a seal.
//
//     JobRules   decides which jobs a request runs
//     JobNotes   tells the user which jobs run, and which do not
//     JobSeal    keeps a job that has started by itself within its own cluster
//     OldData    is a last check before such a start
//
// The `StartGate` gives a job with `job: once` no process without a `JobPermit`.

/// Decides which jobs a request runs.
struct JobRules {
    enum Request {
        /// `up`, which also starts the nodes that the user has stopped.
        case up
        /// A save under `--watch`.
        case save
        case add
    }

    enum Decision: Equatable {
        case run(JobReason)
        /// The request does not run this `job: once`, and prints the reason.
        case holdBack(JobObstacle)
        case leaveAlone
    }

    var request: Request
    /// Whether the request is the `up` that creates the cluster.
    let createsCluster: Bool
    /// The nodes of the cluster after the request.
    let all: [NodeSettings]
    /// The roles that get their first nodes.
    let newRoles: Set<String>
    /// What the search has found for each role with `job: once`.
    let oldData: [String: OldData]

    /// Decides on a job whose node the request creates.
    func decision(onNew job: NodeSettings) -> Decision {
        if request == .add { return .run(.requested) }
        if job.job == .always { return .run(.always) }
        guard createsCluster else { return .holdBack(.existingCluster) }
        return oldData[job.role?.name ?? ""].map { .holdBack(.oldData($0)) } ?? .run(.newCluster)
    }

    /// - Parameter starting: the nodes that the request is known to start or restart.
    func decision(on job: UpPlanner.ExistingNode, starting: [NodeSettings]) -> Decision {
        if job.settings.runsOnRequest || job.state == .paused { return .leaveAlone }
        if job.settings.job == .always { return reason(toRunAlways: job, starting).map(Decision.run) ?? .leaveAlone }
        guard [.created, .stopped, .failed].contains(job.state) else { return .leaveAlone }
        if job.hasSucceeded {
            let keepsResults = job.settings.rolesWithResults(among: all).isDisjoint(with: newRoles)
            return keepsResults ? .leaveAlone : .holdBack(.existingCluster)
        }
        guard request == .up else { return .leaveAlone }
        return .holdBack(job.hasFailed ? .failure : .existingCluster)
    }

    private func reason(toRunAlways job: UpPlanner.ExistingNode, _ starting: [NodeSettings]) -> JobReason? {
        let isAboutToRun = job.activity == .restarting || job.state == .starting && job.activity == .idle
        if isAboutToRun { return nil }
        if request == .up { return .always }
        let wasStopped = job.state == .stopped && !job.isDone
        if wasStopped { return nil }
        if let role = job.settings.prerequisites.intersection(newRoles).min() { return .newRole(role) }
        if request == .add { return nil }
        if starting.contains(where: { $0.comesAfter(job.settings) }) { return .always }
        return job.changes.isEmpty ? nil : .changed(job.changes.names)
    }
}

/// Why a job with `job: once` does not start by itself.
enum JobObstacle: Equatable {
    case existingCluster
    case oldData(OldData)
    /// Its latest run has not succeeded. Only this obstacle holds back the later roles too.
    case failure
}

/// What allows a job with `job: once` to get a process.
enum JobPermit {
    /// The `up` that creates the cluster. The next request that starts nodes revokes this permit, because the user may
    /// have filled the database by then.
    case newCluster
    /// A request that names the job, as in `supervisor start seed`.
    case request
}
