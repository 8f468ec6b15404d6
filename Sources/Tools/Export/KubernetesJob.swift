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
        if node.isSwitchedOff { return suspendedCronJob }
        let minRetries = node.settings.prerequisites.isEmpty ? 0 : Self.retriesInPlaceOfOrder
        return """
            # \(node.name), which runs to its end
            apiVersion: batch/v1
            kind: Job
            \(metadata)
            spec:
              \(spec(retries: max(node.settings.retriesOfJob, minRetries)).indented(2))

            """
    }

    /// A suspended Job would not do: the next `kubectl apply` would interrupt it, and could not change it.
    private var suspendedCronJob: String {
        """
        # \(node.name), which runs only when you create a Job from it
        apiVersion: batch/v1
        kind: CronJob
        \(metadata)
        spec:
          suspend: true
          schedule: "0 0 31 2 *"  # a day that never comes
          jobTemplate:
            spec:
              \(spec(retries: node.settings.retriesOfJob).indented(6))

        """
    }

    private func spec(retries: Int) -> [String] {
        // A StatefulSet would add this label and these names itself.
        let template = pods.lines(
            label: "apps.kubernetes.io/pod-index: \"\(node.ordinal)\"",
            settings: [
                "hostname: \(name.yamlScalar)", "subdomain: \(pods.cluster.yamlScalar)", "restartPolicy: Never",
            ]
        )
        return ["backoffLimit: \(retries)"] + template
    }
}
