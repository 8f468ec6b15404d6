import ClusterConfig

/// Private-use characters that stand for text that Kubernetes fills in.
enum PodVariable {
    static let name = "\u{E000}", host = "\u{E001}", address = "\u{E002}", namespace = "\u{E003}", index = "\u{E004}"

    /// The variables that Kubernetes fills in, with the fields of the pod that they come from.
    static let fields = [
        (name: "POD_INDEX", path: "metadata.labels['apps.kubernetes.io/pod-index']"),
        (name: "POD_IP", path: "status.podIP"), (name: "POD_NAMESPACE", path: "metadata.namespace"),
    ]

    static func isIn(_ text: String) -> Bool { [name, host, address, namespace, index].contains(where: text.contains) }
}

/// The pods of a ``NodeSet``, as its ``StatefulSet`` or a ``KubernetesJob`` describes them.
struct PodTemplate {
    let set: NodeSet
    /// The cluster's name.
    let cluster: String
    let image: String
    /// The variables in the ConfigMap.
    let common: [String: String]
    let settingsHash: String
    let supplied: PodSecrets

    var node: ExportedNode { self.set.nodes[0] }
    var selector: String { "\(instance), app.kubernetes.io/component: \(self.set.name.yamlScalar)" }
    private var instance: String { "app.kubernetes.io/instance: \(cluster.yamlScalar)" }

    /// Returns the key `template`, with a further label and further lines of the pod's `spec`.
    func lines(label: String? = nil, settings: [String] = []) -> [String] {
        let isPublic = node.isPublic ? "\(cluster)-public: \"true\"" : nil
        let labels = [selector + node.roleLabel(in: cluster), isPublic, label].compactMap(\.self).joined(
            separator: ", "
        )
        // The last source wins, so `env` in the ConfigMap overrides these.
        let secrets = node.variableFiles.map { "- secretRef: {name: \(cluster)-\($0.name)}" }
        return """
            template:
              metadata:
                labels: {\(labels)}
                annotations: {settings-sha256: \(settingsHash.yamlQuoted)}  # makes the pods out of date when the ConfigMap changes
              spec:
                \((settings + affinity).indented(4))
                automountServiceAccountToken: false
                enableServiceLinks: false
                terminationGracePeriodSeconds: \(node.lifecycle.stop.timeout.roundedUpToSeconds)
                topologySpreadConstraints:
                  - maxSkew: 1
                    topologyKey: kubernetes.io/hostname
                    whenUnsatisfiable: ScheduleAnyway
                    labelSelector:
                      matchLabels: {\(instance)}
                \((node.runsUsersCode ? podOfProgram : podOfBuiltInNode).indented(4))
                containers:
                  - name: node
                    image: \(image.yamlQuoted)
                    \((node.runsUsersCode ? containerOfProgram : containerOfBuiltInNode).indented(8))
                    \(node.settings.worker.usesTerminal ? "tty: true" : "")
                    \(node.settings.worker.takesInput ? "stdin: true" : "")
                    envFrom:
                      \(secrets.indented(10))
                      - configMapRef: {name: \(cluster.yamlScalar)}
                    env:
                      \(environment.indented(10))
                    \(node.ports.isEmpty ? "" : "ports:")
                      \(node.ports.map { "- {name: \($0.kubernetesName), containerPort: \($0.number)}" }.indented(10))
                    \(probes.indented(8))
                    resources:
                      requests: {cpu: 20m, memory: 32Mi}
            """.split(separator: "\n").map { String($0) }
    }

    private var volumes: [String] {
        let data =
            self.set.claim.map { "persistentVolumeClaim: {claimName: \($0)}" } ?? (node.isJob ? "emptyDir: {}" : nil)
        // A client must not get the secret of the mesh.
        let items = node.isBuiltIn ? "" : ", items: [{key: client-token, path: client-token}]"
        // The mode is 0440 in decimal, because readers of YAML 1.1 and 1.2 disagree about a leading zero.
        let secrets = "secret: {secretName: \(cluster.yamlScalar), defaultMode: \(0o440)\(items)}"
        let all = [
            data.map { "  - {name: data, \($0)}" }, node.secrets.isEmpty ? nil : "  - {name: secrets, \(secrets)}",
        ]
        .compactMap(\.self)
        return all.isEmpty ? [] : ["volumes:"] + all
    }

    /// ReadWriteOnce lets two pods on one machine mount the same volume. This anti-affinity rule keeps a node's
    /// old and new pod from running at once when the node moves to another StatefulSet.
    private var affinity: [String] {
        if self.set.claim == nil { return [] }
        let labels = "\(instance)\(node.roleLabel(in: cluster)), apps.kubernetes.io/pod-index: \"\(node.ordinal)\""
        return [
            "affinity:", "  podAntiAffinity:", "    requiredDuringSchedulingIgnoredDuringExecution:",
            "      - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {\(labels)}}}",
        ]
    }

    private var volumeMounts: [String] {
        if node.secrets.isEmpty { return ["volumeMounts: [{name: data, mountPath: /data}]"] }
        return [
            "volumeMounts:", "  - {name: data, mountPath: /data}",
            "  - {name: secrets, mountPath: /run/secrets/\(cluster), readOnly: true}",
        ]
    }

    private var podOfBuiltInNode: [String] {
        [
            "securityContext:", "  runAsNonRoot: true", "  runAsUser: 65532", "  runAsGroup: 65532",
            "  fsGroup: 65532  # lets the nodes write to their volumes", "  seccompProfile: {type: RuntimeDefault}",
        ] + volumes
    }

    private var containerOfBuiltInNode: [String] {
        [
            "securityContext:", "  allowPrivilegeEscalation: false", "  readOnlyRootFilesystem: true",
            "  capabilities: {drop: [ALL]}",
        ] + volumeMounts
    }

    /// By default, `fsGroup` would open all files to the group at each start, and some programs refuse such keys.
    private var podOfProgram: [String] {
        ["securityContext: {fsGroup: 65532, fsGroupChangePolicy: OnRootMismatch}  # lets any user write to the volume"]
            + (node.hasShell ? [] : ["shareProcessNamespace: true  # as process 1, the program would miss signals"])
            + volumes
    }

    private var containerOfProgram: [String] {
        let directory = node.containerDirectory.map { "workingDir: \($0 == "/data" ? $0 : $0.yamlQuoted)" }
        return ["command: \(texts(node.containerCommand))", directory].compactMap(\.self) + volumeMounts
    }

    private var deferred: DeferredVariables { supplied.variables.deferred }

    private var environment: [String] {
        let own = node.sortedVariables.filter { name, value in
            let isFromSecret = deferred.whole(value).map { supplied.name(of: $0, in: node) } == name
            return common[name] != value && !isFromSecret && !PodVariable.fields.contains { $0.name == name }
        }
        // Kubernetes replaces only variables that were defined before.
        return PodVariable.fields.flatMap { ["- name: \($0)", "  valueFrom: {fieldRef: {fieldPath: \"\($1)\"}}"] }
            + supplied.entries(of: node)
            + own.flatMap { ["- name: \($0.name.yamlScalar)", "  value: \(text($0.value))"] }
    }

    // MARK: Probes

    /// As under `up`, a slow program is killed only after a limit that the user has set.
    private var probes: [String] {
        let settings = node.settings
        guard let ready = readinessCheck else { return [] }
        let alive = node.isBuiltIn ? livenessCheckOfBuiltInNode : ready
        let hangLimit = settings.hangLimit ?? (node.isBuiltIn && node.isPublic ? .seconds(30) : nil)
        var probes = [probe("readiness", ready, limit: nil)]
        if hangLimit != nil || settings.startupLimit != nil {
            probes.append(probe("startup", alive, limit: settings.startupLimit ?? .day))
        }
        return probes + (hangLimit.map { [probe("liveness", alive, limit: $0)] } ?? [])
    }

    /// A built-in node is unready while it catches up or its disk is full, and a restart does not help with either.
    private var livenessCheckOfBuiltInNode: String {
        node.isPublic
            ? "tcpSocket: {port: mesh}" : "exec: {command: \(texts([ExportedNode.builtInPath, "--check", "/data"]))}"
    }

    private var readinessCheck: String? {
        if node.readiness == nil, node.lifecycle.health == nil { return nil }
        if node.isBuiltIn, node.isPublic { return "httpGet: {path: /readyz, port: mesh}" }
        if let check = node.containerCheck { return "exec: {command: \(texts(fillingInName(check)))}" }
        return node.settings.isReadyByPort ? "tcpSocket: {port: mesh}" : nil
    }

    /// - Parameter limit: how long the check may fail. The first failure comes at once, so one more is allowed.
    private func probe(_ kind: String, _ check: String, limit: Duration?) -> String {
        // A command costs much more than a connection.
        let period: Int64 = check.hasPrefix("exec") ? 10 : 5
        let threshold = limit.map { ", failureThreshold: \(($0.roundedUpToSeconds - 1) / period + 2)" } ?? ""
        return "\(kind)Probe: {\(check), periodSeconds: \(period), timeoutSeconds: 30\(threshold)}"
    }

    /// Returns a probe's command in which a shell fills in the node's name and host, and the variables.
    ///
    /// In a probe, Kubernetes replaces a variable that comes from a field of the pod or from a Secret by nothing.
    private func fillingInName(_ command: [String]) -> [String] {
        guard command.contains(where: { PodVariable.isIn($0) || !deferred.references(in: $0).isEmpty }) else {
            return command
        }
        let values = values(index: "$POD_INDEX")
        let words = command.map { word in
            deferred.forShell(word) { scalar in
                values[String(scalar)] ?? deferred.reference(scalar).map { "$" + supplied.name(of: $0, in: node) }
            }
        }
        return ["sh", "-c", "exec " + words.joined(separator: " ")]
    }

    /// Returns the values of the variables that follow from a pod's index.
    private func values(index: String) -> [String: String] {
        [
            PodVariable.name: "\(node.baseOfSets)-\(index)",
            PodVariable.host: "\(set.name)-\(index).\(cluster)", PodVariable.index: index,
        ]
    }

    private func texts(_ texts: [String]) -> String {
        "[" + texts.map { text($0) }.joined(separator: ", ") + "]"
    }

    /// Quotes a text, and escapes `$` so that Kubernetes expands only the variables that we have added.
    private func text(_ text: String) -> String {
        let referring = deferred.replacing(in: text.doublingDollars) { "$(\(supplied.name(of: $0, in: node)))" }
        return values(index: "$(POD_INDEX)").reduce(referring) { $0.replacing($1.key, with: $1.value) }
            .replacing(PodVariable.address, with: "$(POD_IP)")
            .replacing(PodVariable.namespace, with: "$(POD_NAMESPACE)")
            .yamlQuoted
    }
}

extension ExportedNode {
    /// Returns the label of the node's role with a comma before it; empty without a role.
    func roleLabel(in cluster: String) -> String {
        role.map { ", \(cluster)-role: \($0.name.asHostName.yamlScalar)" } ?? ""
    }
}
