import ClusterConfig

/// The object that runs one node of a job on Kubernetes.
struct KubernetesJob {
    /// Kubernetes starts a Job together with the database that it needs. The delay before a retry doubles from 10 s, so
    /// this gives the database about ten minutes.
    private static let retriesInPlaceOfOrder = 6
    static let noteOnOrder =
        "a Job cannot wait for earlier roles, so it gets at least \(retriesInPlaceOfOrder) retries; make it safe to run twice"

    let node: ExportedNode
    /// The name of the Job, and the host name of its pod.
    let name: String
    let pods: PodTemplate
    let metadata: String

    var text: String {
        let minRetries = node.settings.prerequisites.isEmpty ? 0 : Self.retriesInPlaceOfOrder
        // A StatefulSet would add this label and these names itself.
        let template = pods.lines(
            label: "apps.kubernetes.io/pod-index: \"\(node.ordinal)\"",
            settings: [
                "hostname: \(name.yamlScalar)", "subdomain: \(pods.cluster.yamlScalar)", "restartPolicy: Never",
                "volumes: [{name: data, emptyDir: {}}]",
            ]
        )
        return """
            # \(node.name), which runs to its end
            apiVersion: batch/v1
            kind: Job
            \(metadata)
            spec:
              backoffLimit: \(max(node.settings.retriesOfJob, minRetries))
              \(template.indented(2))

            """
    }
}
