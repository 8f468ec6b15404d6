import Basics

/// Why a job runs.
package enum JobReason: Equatable {
    case first, requested, unfinished
    case changed([String])
    case newStore(String)
    /// The job has `job: always`, and the request is an `up`, or an update that starts a later role.
    case always

    package func announcement(of job: any AdvisedNode) -> String {
        let clause =
            switch self {
            case .first: " for the first time"
            case .requested: ", as requested"
            case .unfinished: ", because it has not succeeded yet"
            case .changed(let names):
                " again, because \(ReadableText.few(names)) \(names.count == 1 ? "has" : "have") changed"
            case .always: ", because it has `job: always`"
            case .newStore(let role): " again, because \(role) starts with a new folder"
            }
        return "running the job `\(job.role ?? job.name)`\(clause)"
    }
}
