import Basics

/// Why a job runs.
package enum JobReason: Equatable {
    case newCluster, requested
    case changed([String])
    /// A role that the job comes after gets its first nodes.
    case newRole(String)
    /// The job has `job: always`, and the request is an `up`, or an update that starts a later role.
    case always

    package func announcement(of job: any AdvisedNode) -> String {
        let clause =
            switch self {
            case .newCluster: " for the first time, with access only to this cluster"
            case .requested: ", as requested"
            case .changed(let names):
                " again, because \(ReadableText.few(names)) \(names.count == 1 ? "has" : "have") changed"
            case .always: ", because it has `job: always`"
            case .newRole(let role): " again, because \(role) starts with a new folder"
            }
        return "running the job `\(job.role ?? job.name.text)`\(clause)"
    }
}
