import Basics

/// Why a job runs.
package enum JobReason: Equatable {
    case first, requested, unfinished
    case changed([String])
    case newStore(String)

    package func announcement(of job: any AdvisedNode) -> String {
        let clause =
            switch self {
            case .first: " for the first time"
            case .requested: ", as requested"
            case .unfinished: ", because it is not done"
            case .changed(let names):
                " again, because \(ReadableText.few(names)) \(names.count == 1 ? "has" : "have") changed"
            case .newStore(let role): " again, because \(role) is made anew"
            }
        return "running the job \(job.role ?? job.name)\(clause)"
    }
}
