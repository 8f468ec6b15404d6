/// When a job runs. The raw values are those of the key `job` in cluster.yaml.
package enum JobKind: String, CaseIterable, Sendable {
    /// The job runs in the `up` that creates the cluster. After that, it runs only when the user asks for it by name.
    case once
    /// The job runs at every `up`, and in every update that restarts a role after it.
    case always
}
