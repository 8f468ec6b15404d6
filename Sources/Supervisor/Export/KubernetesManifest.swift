import Basics
import ClusterConfig
import CommandKit
import Hashing
import JSON
import Supervision

/// The objects that run a cluster on Kubernetes 1.28 or later.
struct KubernetesManifest {
    private let deployment: Deployment
    private let sets: [NodeSet]
    private let images: NodeImages
    private let namespace: String?
    /// The variables that all nodes have in common.
    private let common: [String: String]
    let notes: [String]

    /// The variables that Kubernetes fills in, with the fields of the pod that they come from.
    private static let podFields = [
        (name: "POD_INDEX", path: "metadata.labels['apps.kubernetes.io/pod-index']"),
        (name: "POD_IP", path: "status.podIP"), (name: "POD_NAMESPACE", path: "metadata.namespace"),
    ]

    /// Private-use characters that stand for text that Kubernetes fills in.
    private enum Variable {
        static let name = "\u{E000}", host = "\u{E001}", address = "\u{E002}", namespace = "\u{E003}"
        static let index = "\u{E004}"

        static func isIn(_ text: String) -> Bool {
            [name, host, address, namespace, index].contains(where: text.contains)
        }
    }

    /// - Parameter main: the number of the node whose StatefulSet is called `node`; nil for the default.
    init(
        _ plan: ClusterPlan,
        _ templates: NodeTemplates,
        _ images: NodeImages,
        namespace: String?,
        main: Int?
    ) throws(Failure) {
        guard plan.name.first?.isLetter == true, plan.name.count <= 50 else {
            throw Failure(
                .configuration,
                "the cluster's name is \(plan.name); on Kubernetes it has to begin with a letter and have at most 50 characters",
                advice: "Change `name` in cluster.yaml"
            )
        }
        var place = Self.place(of: plan)
        let pods = try PodNames(plan, templates, at: place, main: main)
        if plan.hosts == .shared {
            place.host = { [names = pods.all, service = plan.name] in "\(names[$0 - 1]).\(service)" }
        }
        deployment = try Deployment(pods.plan, templates, at: place)
        sets = NodeSet.all(of: deployment.nodes, main: pods.main)
        var names: Set<String> = []
        if let twice = sets.first(where: { !names.insert($0.name).inserted }) {
            throw Failure(
                .configuration,
                "two StatefulSets would be called \(twice.name), because the nodes of a role differ and need several",
                advice: "Rename the role \(twice.name) in cluster.yaml"
            )
        }
        self.images = images
        self.namespace = namespace
        common = deployment.nodes.dropFirst().reduce(deployment.nodes[0].variables) { common, node in
            common.filter { node.variables[$0.key] == $0.value }
        }
        .filter { !Variable.isIn($0.value) }
        notes = deployment.notes + Self.notes(on: deployment.nodes) + Self.notesOnPorts(of: deployment) + pods.notes
    }

    /// Returns the place with the nodes' names as their hosts, which is enough to see whose settings are the same.
    private static func place(of plan: ClusterPlan) -> Place {
        let service = plan.name
        // Separate hosts keep their names, each through a Service of its own.
        let ownHost = plan.hosts == .separate ? Variable.name : Variable.host
        let isHealthSupported = plan.allRoles.allSatisfy {
            [nil, LifecyclePolicy().health].contains($0.lifecycle.health)
        }
        var place = Place(
            name: "Kubernetes",
            supportedKeys: Set(
                ["worker.tty", "health.ready", "mesh.start"] + (isHealthSupported ? ["health"] : [])
            ),
            folder: NodeImages.folder,
            host: { plan.exportedName(of: $0) },
            shared: (Variable.name, ownHost, Variable.index),
            changesAddresses: true,
            bind: "\(Variable.address),127.0.0.1",
            secrets: "/run/secrets/\(service)"
        )
        // A pod's resolver completes a name from any of these lengths.
        let domains = [""] + ["", ".svc", ".svc.cluster.local"].map { ".\(Variable.namespace)\($0)" }
        place.clientHosts = (clientServices(of: plan) + [service, Variable.host]).flatMap { host in
            domains.map { host + $0 }
        }
        .filter { $0 != ownHost }
        return place
    }

    /// Names the Services that clients use: one for the cluster, or one for each role.
    private static func clientServices(of plan: ClusterPlan) -> [String] {
        plan.allRoles.map { $0.name?.asHostName ?? "\(plan.name)-client" }
    }

    private static func notes(on nodes: [ExportedNode]) -> [String] {
        var notes = podFields.filter { field in nodes.contains { $0.variables[field.name] != nil } }
            .map { "\($0.name): your value is not used, because Kubernetes sets this variable" }
        if nodes.contains(where: { $0.readiness?.contains(where: Variable.isIn) == true }) {
            notes.append("health.ready contains the node's name, so the image needs `sh` to fill it in")
        }
        return notes
    }

    private static func notesOnPorts(of deployment: Deployment) -> [String] {
        guard deployment.hasProgramsOnSeparateHosts else { return [] }
        let plan = deployment.plan
        var notes = [
            "UDP: pods reach a node by its name, but the Service \(plan.roles.isEmpty ? "\(plan.name)-client" : "of a role") carries only TCP"
        ]
        if plan.allRoles.contains(where: { $0.readiness == nil && $0.lifecycle.health != nil }) {
            notes.append(
                "the probes connect to PORT over TCP, and restart a program that takes only UDP there; "
                    + "give such a program health.ready"
            )
        }
        if plan.allRoles.contains(where: { $0.worker.port == nil }) {
            let pods =
                plan.overrides.values.contains { $0.port != nil } ? "pods without a port in overrides" : "every pod"
            notes.append(
                "PORT and {{port}} are \(plan.basePort) in \(pods), and literal ports stay as they are; "
                    + "set worker.port to have the same port here and there"
            )
        }
        return notes
    }

    // MARK: Text

    private var name: String { deployment.plan.name }

    var text: String {
        let names = deployment.plan.hosts == .separate ? deployment.nodes.map(service) : []
        let objects = [settings, nameService] + clientServices + names + [budget, network] + sets.map(statefulSet)
        return objects.joined(separator: "---\n").withoutBlankLines
    }

    /// The beginning of each object.
    private func metadata(_ name: String) -> String {
        """
        metadata:
          name: \(name.yamlScalar)
          \(namespace.map { "namespace: \($0.yamlScalar)" } ?? "")
          labels: {app.kubernetes.io/instance: \(self.name.yamlScalar)}
        """
    }

    private var secretCommands: String {
        let option = namespace.map { " --namespace \($0)" } ?? ""
        let label = "app.kubernetes.io/instance=\(name)"
        return """
            # Make the secrets first. The nodes prove to each other that they know the one, clients send the other:
            #   openssl rand -hex 32 > mesh-secret
            #   openssl rand -hex 32 > client-token
            #   kubectl create secret generic \(name)\(option) --from-file=mesh-secret --from-file=client-token
            # The nodes read them only when they start. After a change, restart all nodes together:
            #   kubectl delete pods\(option) --selector \(label)
            """
    }

    private var settings: String {
        """
        # The cluster "\(name)" from cluster.yaml, for Kubernetes 1.28 or later. Give each cluster a namespace of its own.
        \(deployment.nodes.contains(where: \.isBuiltIn) ? secretCommands : "")
        apiVersion: v1
        kind: ConfigMap
        \(metadata(name))
        data:
          \(commonLines.indented(2))

        """
    }

    private var commonLines: [String] {
        common.sorted(on: \.key).map { "\($0.key.yamlScalar): \($0.value.yamlQuoted)" }
    }

    /// Pods read the ConfigMap only when they start. With this hash in their template, a change restarts them.
    private var settingsHash: String { SHA256.hash(Array(commonLines.joined(separator: "\n").utf8)).description }

    /// Returns the `ports` of a Service. Clients get all: those of Redis use the first, those of etcd a named one.
    private func ports(of nodes: [ExportedNode]) -> [String] {
        let all = nodes.flatMap(\.ports)
        var seen: Set<String?> = []
        return ["ports:"]
            + all.filter { seen.insert($0.name).inserted }.map { port in
                let differs = all.contains { $0.name == port.name && $0.number != port.number }
                let target = differs ? ", targetPort: \(port.kubernetesName)" : ""
                return "  - {name: \(port.kubernetesName), port: \(port.number)\(target)}"
            }
    }

    /// This Service gives each pod a DNS name. It omits the ports if there are roles, since their port names may clash.
    private var nameService: String {
        """
        # Gives each pod a name in the DNS, such as \(sets[0].pods[0]).\(name). Nodes need the names before they are ready.
        apiVersion: v1
        kind: Service
        \(metadata(name))
        spec:
          clusterIP: None
          publishNotReadyAddresses: true
          selector: {app.kubernetes.io/instance: \(name.yamlScalar)}
          \(deployment.plan.roles.isEmpty ? ports(of: deployment.nodes).indented(2) : "")

        """
    }

    private var clientServices: [String] {
        zip(deployment.plan.allRoles, Self.clientServices(of: deployment.plan)).compactMap { role, service in
            let nodes = deployment.nodes.filter { $0.role?.name == role.name }
            guard let node = nodes.first, role.name == nil || nodes.contains(where: { !$0.ports.isEmpty }) else {
                return nil
            }
            return """
                # For clients: leads to any \(role.name ?? "node") that is ready.
                apiVersion: v1
                kind: Service
                \(metadata(service))
                spec:
                  selector: {app.kubernetes.io/instance: \(name.yamlScalar)\(roleLabel(of: node)), \(name)-public: "true"}
                  \(ports(of: nodes).indented(2))

                """
        }
    }

    /// Returns the label of a node's role with a comma before it; empty without a role.
    private func roleLabel(of node: ExportedNode) -> String {
        node.role.map { ", \(name)-role: \($0.name.asHostName.yamlScalar)" } ?? ""
    }

    private func service(of node: ExportedNode) -> String {
        """
        # Resolves the name \(node.name) to the address of its pod, for all ports and for UDP too.
        apiVersion: v1
        kind: Service
        \(metadata(node.name))
        spec:
          clusterIP: None
          publishNotReadyAddresses: true
          selector: {app.kubernetes.io/instance: \(name.yamlScalar)\(roleLabel(of: node)), apps.kubernetes.io/pod-index: "\(node.ordinal)"}

        """
    }

    private var budget: String {
        """
        apiVersion: policy/v1
        kind: PodDisruptionBudget
        \(metadata(name))
        spec:
          maxUnavailable: 1
          selector:
            matchLabels: {app.kubernetes.io/instance: \(name.yamlScalar)}

        """
    }

    private var network: String {
        // Programs of the user's own may need other servers.
        let egress = """
              # Nodes dial the addresses that other nodes tell them. This keeps them inside the mesh.
              egress:
                - to:
                    - podSelector:
                        matchLabels: {app.kubernetes.io/instance: \(name.yamlScalar)}
                - ports:
                    - {port: 53, protocol: UDP}
                    - {port: 53, protocol: TCP}
            """
        return """
            # Only the nodes, and pods in this namespace with the label \(name)-client: "true", can connect to a node.
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            \(metadata(name))
            spec:
              podSelector:
                matchLabels: {app.kubernetes.io/instance: \(name.yamlScalar)}
              policyTypes: [Ingress\(deployment.runsOwnPrograms ? "" : ", Egress")]
              ingress:
                - from:
                    - podSelector:
                        matchLabels: {app.kubernetes.io/instance: \(name.yamlScalar)}
                    - podSelector:
                        matchLabels: {\(name)-client: "true"}
            \(deployment.runsOwnPrograms ? "" : egress)

            """
    }

    private func statefulSet(_ set: NodeSet) -> String {
        let node = set.nodes[0]
        let plan = deployment.plan
        let labels =
            "{app.kubernetes.io/instance: \(name.yamlScalar), app.kubernetes.io/component: \(set.name.yamlScalar)\(roleLabel(of: node))"
            + (node.isPublic ? ", \(name)-public: \"true\"}" : "}")
        return """
            # \(set.description)
            apiVersion: apps/v1
            kind: StatefulSet
            \(metadata(set.name))
            spec:
              serviceName: \(name.yamlScalar)
              replicas: \(set.nodes.count)
              ordinals: {start: \(node.ordinal)}
              podManagementPolicy: \(plan.mesh.start == .inTurn ? "OrderedReady" : "Parallel")
              selector:
                matchLabels: {app.kubernetes.io/instance: \(name.yamlScalar), app.kubernetes.io/component: \(set.name.yamlScalar)}
              template:
                metadata:
                  labels: \(labels)
                  annotations: {settings-sha256: \(settingsHash.yamlQuoted)}  # restarts the pods when the ConfigMap changes
                spec:
                  automountServiceAccountToken: false
                  enableServiceLinks: false
                  terminationGracePeriodSeconds: \(node.lifecycle.stop.timeout.roundedUpToSeconds)
                  securityContext:
                    runAsNonRoot: true
                    runAsUser: 65532
                    runAsGroup: 65532
                    fsGroup: 65532  # lets the nodes write to their volumes
                    seccompProfile: {type: RuntimeDefault}
                  topologySpreadConstraints:
                    - maxSkew: 1
                      topologyKey: kubernetes.io/hostname
                      whenUnsatisfiable: ScheduleAnyway
                      labelSelector:
                        matchLabels: {app.kubernetes.io/instance: \(name.yamlScalar)}
                  containers:
                    - name: node
                      image: \(images.image(of: node).yamlQuoted)
                      \(node.isBuiltIn ? "" : "command: \(texts(node.command, in: set))")
                      \(node.isBuiltIn ? "" : "workingDir: /data")
                      \(node.usesTerminal ? "tty: true" : "")
                      envFrom:
                        - configMapRef: {name: \(name.yamlScalar)}
                      env:
                        \(environment(of: set).indented(12))
                      \(node.ports.isEmpty ? "" : "ports:")
                        \(node.ports.map { "- {name: \($0.kubernetesName), containerPort: \($0.number)}" }.indented(12))
                      \(probes(of: node, in: set).indented(10))
                      resources:
                        requests: {cpu: 20m, memory: 32Mi}
                        \(node.isBuiltIn ? "limits: {memory: 256Mi}" : "")
                      securityContext:
                        allowPrivilegeEscalation: false
                        readOnlyRootFilesystem: true
                        capabilities: {drop: [ALL]}
                      volumeMounts:
                        - {name: data, mountPath: /data}
                        \(node.isBuiltIn ? secretsMount : "- {name: tmp, mountPath: /tmp}")
                  volumes:
                    \(node.isBuiltIn ? secretsVolume : "- {name: tmp, emptyDir: {}}")
              volumeClaimTemplates:
                - metadata: {name: data}
                  spec:
                    accessModes: [ReadWriteOnce]
                    resources: {requests: {storage: 1Gi}}

            """
    }

    private var secretsMount: String { "- {name: secrets, mountPath: /run/secrets/\(name), readOnly: true}" }
    /// The mode is 0440 in decimal, because readers of YAML 1.1 and 1.2 disagree about a leading zero.
    private var secretsVolume: String {
        "- {name: secrets, secret: {secretName: \(name.yamlScalar), defaultMode: \(0o440)}}"
    }

    private func environment(of set: NodeSet) -> [String] {
        let own = set.nodes[0].sortedVariables.filter { name, value in
            common[name] != value && !Self.podFields.contains { $0.name == name }
        }
        // Kubernetes replaces only variables that were defined before.
        return Self.podFields.flatMap { ["- name: \($0)", "  valueFrom: {fieldRef: {fieldPath: \"\($1)\"}}"] }
            + own.flatMap { ["- name: \($0.name.yamlScalar)", "  value: \(text($0.value, in: set))"] }
    }

    private func probes(of node: ExportedNode, in set: NodeSet) -> [String] {
        if let readiness = node.readiness {
            let command = texts(fillingInName(readiness, in: set), in: set)
            return ["readinessProbe:", "  exec: {command: \(command)}", "  timeoutSeconds: 5"]
        }
        // With `health.check: none` a program need not listen at all.
        if node.lifecycle.health == nil { return [] }
        guard node.isPublic else {
            // A private node listens on no port. Only the built-in one can be probed, with a command.
            return node.isBuiltIn
                ? ["readinessProbe:", "  exec: {command: [/node-worker, --check, /data]}", "  periodSeconds: 5"] : []
        }
        let alive = ["livenessProbe:", "  tcpSocket: {port: mesh}", "  periodSeconds: 10"]
        guard node.isBuiltIn else {
            return ["readinessProbe:", "  tcpSocket: {port: mesh}", "  periodSeconds: 2"] + alive
        }
        return ["readinessProbe:", "  httpGet: {path: /healthz, port: mesh}", "  periodSeconds: 2"]
            + ["# Not /healthz: a full disk makes a node unready, and a restart does not help."] + alive
    }

    /// Returns a probe's command in which a shell fills in the node's name and host.
    ///
    /// In a probe, Kubernetes replaces a variable that comes from a field of the pod by nothing.
    private func fillingInName(_ command: [String], in set: NodeSet) -> [String] {
        guard command.contains(where: Variable.isIn) else { return command }
        let values = values(in: set, index: "$POD_INDEX")
        let words = command.map { word in
            var (filled, literal) = ("", "")
            for character in word.unicodeScalars.map(String.init) {
                guard let value = values[character] else {
                    literal += character
                    continue
                }
                filled += (literal.isEmpty ? "" : ReadableText.forShell(literal)) + "\"\(value)\""
                literal = ""
            }
            return filled + (literal.isEmpty && !word.isEmpty ? "" : ReadableText.forShell(literal))
        }
        return ["sh", "-c", "exec " + words.joined(separator: " ")]
    }

    /// Returns the values of the variables that follow from a pod's index.
    private func values(in set: NodeSet, index: String) -> [String: String] {
        [
            Variable.name: "\(set.nodes[0].role?.name.asHostName ?? "node")-\(index)",
            Variable.host: "\(set.name)-\(index).\(name)", Variable.index: index,
        ]
    }

    private func texts(_ texts: [String], in set: NodeSet) -> String {
        "[" + texts.map { text($0, in: set) }.joined(separator: ", ") + "]"
    }

    /// Returns a text in quotes, in which Kubernetes replaces only our variables.
    private func text(_ text: String, in set: NodeSet) -> String {
        values(in: set, index: "$(POD_INDEX)").reduce(text.doublingDollars) { $0.replacing($1.key, with: $1.value) }
            .replacing(Variable.address, with: "$(POD_IP)")
            .replacing(Variable.namespace, with: "$(POD_NAMESPACE)")
            .yamlQuoted
    }
}

extension ExportedPort {
    /// Kubernetes allows 15 characters, and no `_`.
    fileprivate var kubernetesName: String {
        guard let name else { return "mesh" }
        return name.count <= 15 && !name.contains("_") && name != "mesh" ? name.yamlScalar : "port-\(number)"
    }
}
