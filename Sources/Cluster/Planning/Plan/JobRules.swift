import ClusterConfig
import ControlAPI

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
    enum Decision: Equatable {
        case run(JobReason)
        /// The request does not run this `job: once`, and prints the reason.
        case holdBack(JobObstacle)
        case leaveAlone
    }

    private let request: ChangeRequest
    private let facts: ClusterFacts
    /// The roles that get their first nodes.
    private let newRoles: Set<String>

    init(_ request: ChangeRequest, _ facts: ClusterFacts) {
        self.request = request
        self.facts = facts
        let fresh = facts.new.nodes.filter { $0.folder == .fromTemplate }.compactMap(\.settings.role?.name)
        newRoles = Set(fresh).subtracting(facts.nodes.compactMap(\.role))
    }

    private var isAdd: Bool { request.additions?.isAdd == true }

    /// Decides on a job whose node the request creates.
    func decision(onNew job: NodeSettings) -> Decision {
        if isAdd { return .run(.requested) }
        if job.job == .always { return .run(.always) }
        guard facts.new.createsCluster else { return .holdBack(.existingCluster) }
        return facts.oldData[job.role?.name ?? ""].map { .holdBack(.oldData($0)) } ?? .run(.newCluster)
    }

    /// Decides on an existing job that the user has not named.
    ///
    /// - Parameter starting: the nodes that the request is known to start or restart.
    func decision(on job: ExistingNode, with changes: [Change], starting: [NodeSettings]) -> Decision {
        guard request.mayRun(job, in: facts.cluster) else { return .leaveAlone }
        if job.settings.runsOnRequest || job.state == .paused { return .leaveAlone }
        if job.settings.job == .always, !job.isOnceInFile {
            return reason(toRunAlways: job, changes, starting).map(Decision.run) ?? .leaveAlone
        }
        guard [.created, .stopped, .failed].contains(job.state) else { return .leaveAlone }
        if job.hasSucceeded {
            let keepsResults = job.settings.rolesWithResults(among: facts.new.all).isDisjoint(with: newRoles)
            return keepsResults ? .leaveAlone : .holdBack(.existingCluster)
        }
        guard request.startsStoppedNodes else { return .leaveAlone }
        return .holdBack(job.hasFailed ? .failure : .existingCluster)
    }

    private func reason(toRunAlways job: ExistingNode, _ changes: [Change], _ starting: [NodeSettings]) -> JobReason? {
        let isAboutToRun = job.activity == .restarting || job.state == .starting && job.activity == .idle
        if isAboutToRun { return nil }
        if request.startsStoppedNodes { return .always }
        let wasStopped = job.state == .stopped && !job.isDone
        if wasStopped { return nil }
        if let role = job.settings.prerequisites.intersection(newRoles).min() { return .newRole(role) }
        if isAdd { return nil }
        if starting.contains(where: { $0.comesAfter(job.settings) }) { return .always }
        return changes.isEmpty ? nil : .changed(changes.names)
    }
}

/// Why a job with `job: once` does not start by itself.
package enum JobObstacle: Equatable {
    case existingCluster
    case oldData(OldData)
    /// Its latest run has not succeeded. Only this obstacle holds back the later roles too.
    case failure
}

/// What allows a job with `job: once` to get a process.
package enum JobPermit {
    /// The `up` that creates the cluster. The next request that starts nodes revokes this permit, because the user may
    /// have filled the database by then.
    case newCluster
    /// A request that names the job, as in `supervisor start seed`.
    case request
}

/// A file outside the nodes' folders that may hold the data of a server, although its cluster is new.
package struct OldData: Equatable {
    package let role: String
    package let path: String

    package init(role: String, path: String) {
        self.role = role
        self.path = path
    }
}

extension NodeSettings {
    /// Returns the roles that may hold the results of this job. Only messages depend on this guess.
    package func rolesWithResults(among all: [NodeSettings]) -> Set<String> {
        let servers = all.filter { !$0.isJob }
        let earlier = servers.contains(where: comesAfter) ? servers.filter(comesAfter) : servers
        let kept = earlier.filter { $0.keepsData == true }
        return Set((kept.isEmpty ? earlier : kept).map { $0.role?.name ?? "" })
    }
}
