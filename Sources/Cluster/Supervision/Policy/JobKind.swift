/// When a job runs. The raw values are those of the key `job` in cluster.yaml.
package enum JobKind: String, CaseIterable, Sendable {
    /// The job runs when its store has been created empty, and each `up` retries it until it succeeds. After that, it
    /// runs only when the user asks for it by name.
    case once
    /// The job runs at every `up`, and in every update that restarts a role after it.
    case always
    /// The job runs again when its command, its variables or its sources have changed, or when its store is new.
    case whenChanged = "true"
}
