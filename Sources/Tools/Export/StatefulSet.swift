import ClusterConfig

/// The object that runs a ``NodeSet`` on Kubernetes.
struct StatefulSet {
    static let noteOnOrder =
        "Kubernetes refuses to add or remove this setting in a running cluster; "
        + "first type `kubectl delete statefulset NAME --cascade=orphan`, which leaves the pods running"

    let pods: PodTemplate
    let metadata: String
    /// Whether the user has to delete each pod to apply a change.
    let isRenewedByHand: Bool

    var text: String {
        let node = pods.node
        return """
            # \(pods.set.description)
            apiVersion: apps/v1
            kind: StatefulSet
            \(metadata)
            spec:
              serviceName: \(pods.cluster.yamlScalar)
              replicas: \(pods.set.nodes.count)
              ordinals: {start: \(node.ordinal)}
              podManagementPolicy: \(node.settings.mesh.start == .inTurn ? "OrderedReady" : "Parallel")
              \(isRenewedByHand ? "updateStrategy: {type: OnDelete, rollingUpdate: null}" : "")
              selector:
                matchLabels: {\(pods.selector)}
              \(pods.lines().indented(2))
              \(pods.set.claim == nil ? Self.claimTemplate.indented(2) : "")

            """
    }

    private static let claimTemplate = [
        "volumeClaimTemplates:", "  - metadata: {name: data}", "    spec:", "      accessModes: [ReadWriteOnce]",
        "      resources: {requests: {storage: 1Gi}}  # cannot be changed here later; enlarge the claims instead",
    ]
}
