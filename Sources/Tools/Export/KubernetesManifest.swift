import Basics
import ClusterConfig
import CommandKit
import Hashing
import Supervision

/// The objects that run a cluster on Kubernetes 1.28 or later.
struct KubernetesManifest {
    private let deployment: Deployment
    private let sets: [NodeSet]
    private let images: NodeImages
    private let namespace: String?
    /// The variables that all nodes have in common.
    private let common: [String: String]
    private let supplied: PodSecrets

    /// - Parameter claims: the value of `--volumes`.
    init(_ written: ClusterPlan, _ files: ProgramFiles, _ images: NodeImages, namespace: String?, claims: VolumeClaims?)
        throws(Failure)
    {
        let plan = written.sharingSubstitutePeers
        guard plan.name.first?.isLetter == true, plan.name.count <= 50 else {
            throw Failure(
                .configuration,
                "the cluster's name is \(plan.name); on Kubernetes it has to begin with a letter and have at most 50 characters",
                advice: "Change `name` in cluster.yaml"
            )
        }
        var place = Self.place(of: plan)
        let grouped = NodeSet.all(of: try Deployment(plan, files, at: place).nodes, keeping: claims ?? .none)
        if claims == nil { try Self.requireOneSetForEachRole(grouped, of: written, files) }
        if plan.hosts == .shared {
            place.host = { [names = grouped.flatMap(\.pods), service = plan.name] in
                "\(names[$0.number - 1]).\(service)"
            }
        }
        let deployment = try Deployment(plan, files, at: place)
        self.deployment = deployment
        sets = grouped.map {
            NodeSet(name: $0.name, nodes: $0.nodes.map { deployment.nodes[$0.place] }, claim: $0.claim)
        }
        supplied = PodSecrets(deployment)
        self.images = images
        self.namespace = namespace
        common = deployment.nodes.dropFirst().reduce(deployment.nodes[0].variables) { common, node in
            common.filter { node.variables[$0.key] == $0.value }
        }
        .filter { !PodVariable.isIn($0.value) && files.deferred.references(in: $0.value).isEmpty }
        .merging(supplied.defaults) { own, _ in own }
    }

    /// With one set for each role, the names of the volumes are the same in every export.
    private static func requireOneSetForEachRole(_ sets: [NodeSet], of plan: ClusterPlan, _ files: ProgramFiles)
        throws(Failure)
    {
        var sets = sets.filter { !$0.isJob }
        // A cluster of one node that 0.29.0 has deployed may have its data in `data-node-b-1`. That version named the
        // StatefulSets as if there were three nodes, so repeat its grouping to detect this case.
        if plan.nodes == 1, plan.roles.isEmpty {
            var grown = plan
            grown.nodes = 3
            let nodes = try Deployment(grown.sharingSubstitutePeers, files, at: place(of: plan)).nodes
            let all = NodeSet.all(of: nodes, keeping: .none)
            if all.last?.nodes.count == 2 { sets = all }
        }
        if sets.contains(where: { $0.name != $0.nodes[0].baseOfSets }) {
            throw VolumeClaims.missing(forSets: sets.map(\.name))
        }
    }

    private var notesOnSets: [String] {
        guard sets.contains(where: { !$0.isJob && $0.name != $0.nodes[0].baseOfSets }) else { return [] }
        return [
            "the nodes are in the StatefulSets \(ReadableText.few(sets.filter { !$0.isJob }.map(\.name))); delete any other "
                + "that you have applied before, and give every later export \(VolumeClaims.optionWithNames)"
        ]
    }

    var notes: [String] {
        deployment.notes + images.notes(on: deployment.nodes) + notesOnVariables + notesOnPorts + notesOnRoles
            + notesOnHostNames
            + notesOnSets
            + (setsRenewedByHand.isEmpty
                ? [] : ["Kubernetes does not restart these pods after a change; see the comment at the top"])
    }

    /// Returns the place with the nodes' names as their hosts, which is enough to see whose settings are the same.
    private static func place(of plan: ClusterPlan) -> Place {
        let service = plan.name
        // Separate hosts keep their names, each through a Service of its own.
        let ownHost = plan.hosts == .separate ? PodVariable.name : PodVariable.host
        var place = Place(
            engine: .kubernetes,
            host: { plan.exportedName(of: $0) },
            shared: (PodVariable.name, ownHost, PodVariable.index),
            changesAddresses: true,
            bind: "\(PodVariable.address),127.0.0.1",
            secrets: "/run/secrets/\(service)"
        )
        // A pod's resolver completes a name from any of these lengths.
        let domains = [""] + ["", ".svc", ".svc.cluster.local"].map { ".\(PodVariable.namespace)\($0)" }
        place.clientHosts = (clientServices(of: plan) + [service, PodVariable.host]).flatMap { host in
            domains.map { host + $0 }
        }
        .filter { $0 != ownHost }
        return place
    }

    /// Names the Services that clients use: one for the cluster, or one for each role.
    private static func clientServices(of plan: ClusterPlan) -> [String] {
        plan.allRoles.map { $0.name?.asHostName ?? "\(plan.name)-client" }
    }

    private var notesOnVariables: [String] {
        let nodes = deployment.nodes
        var notes = PodVariable.fields.filter { field in nodes.contains { $0.variables[field.name] != nil } }
            .map { "\($0.name): your value is not used, because Kubernetes sets this variable" }
        if nodes.contains(where: { !$0.hasShell && $0.readiness?.contains(where: PodVariable.isIn) == true }) {
            notes.append("health.ready contains the node's name, so the image needs `sh` to fill it in")
        }
        let deferred = deployment.variables.deferred
        if nodes.contains(where: { !$0.hasShell && !($0.readiness ?? []).flatMap(deferred.references).isEmpty }) {
            notes.append("health.ready contains a variable, so the image needs `sh` to fill it in")
        }
        return notes + TargetVariables.notes(on: deployment.variables.supplied, commentIn: "at the top")
    }

    private var notesOnPorts: [String] {
        guard deployment.runsOwnPrograms else { return [] }
        let plan = deployment.plan
        let service = plan.roles.isEmpty ? "\(plan.name)-client" : "of a role"
        let notes = ["UDP: pods reach a node by its name, but the Service \(service) carries only TCP"]
        guard plan.allRoles.contains(where: { $0.worker.port == nil && $0.worker.portByIndex == nil }) else {
            return notes
        }
        let all =
            plan.roles.contains { $0.worker.port != nil || $0.worker.portByIndex != nil }
            ? "roles without `port`" : "every pod"
        let pods = plan.overrides.values.contains { $0.port != nil } ? "pods without a port in overrides" : all
        let consequence =
            plan.hosts == .separate
            ? "PORT and {{port}} are \(plan.basePort) in \(pods), and literal ports stay as they are; "
                + "set worker.port to have the same port here and there"
            : "PORT is \(plan.basePort) in \(pods), in the command too; if the program takes it as an id, give it its name instead"
        return notes + [consequence]
    }

    /// Under `up` with separate hosts, a role's name resolves to all of its nodes, whatever their ports.
    private var notesOnRoles: [String] {
        let nodes = deployment.nodes
        guard deployment.plan.hosts == .separate, !deployment.plan.roles.isEmpty else { return [] }
        let served = Set(nodes.filter { !$0.ports.isEmpty }.compactMap { $0.role?.name.asHostName })
        let unknown = nodes.filter { !$0.isJob }.compactMap { $0.role?.name }.distinct.filter { !served.contains($0) }
        return [
            "roles: a role's name leads only to ready nodes, and only to `port` and `ports`; "
                + "list its other ports there, or dial a node such as \(nodes[0].name)"
        ] + unknown.map { "\($0): this name does not resolve on Kubernetes; dial \($0.asHostName)-1 instead" }
    }

    /// The host names, such as `peer1`, that resolve to a node under `up` and are not yet the name of a Service.
    private var hostNames: [(name: String, node: ExportedNode)] {
        guard deployment.plan.hosts == .separate else { return [] }
        let taken = Set(deployment.nodes.map(\.name) + Self.clientServices(of: deployment.plan) + [name])
        return deployment.nodes.flatMap { node in
            let names = ([node.hostName?.lowercased()].compactMap(\.self) + node.dialledNames).distinct
            return names.filter { !taken.contains($0) }.map { ($0, node) }
        }
    }

    /// The host names that get a Service. Its name has to be a single label of the DNS (RFC 1035), and it leads to one node.
    private var hostNamesWithService: [(name: String, node: ExportedNode)] {
        let counts = Dictionary(hostNames.map { ($0.name, 1) }, uniquingKeysWith: +)
        return hostNames.filter { name, _ in
            let isLabel = name.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-") }
            return isLabel && name.first?.isLetter == true && name.last != "-" && counts[name] == 1
        }
    }

    private var notesOnHostNames: [String] {
        let served = Set(hostNamesWithService.map(\.name))
        let others = hostNames.filter { !served.contains($0.name) }
        guard let first = others.first else { return [] }
        return [
            "\(ReadableText.few(others.map(\.name).distinct)): no Service can have such a name, so it does not resolve on "
                + "Kubernetes; make the programs dial names such as \(first.node.name)"
        ]
    }

    /// The user restarts the pods of these sets by hand. Kubernetes would restart one pod of each set at the same time,
    /// and so take down at least half of a role.
    private var setsRenewedByHand: [NodeSet] {
        let crowded = Dictionary(grouping: sets, by: \.nodes[0].role?.name).filter { _, sets in
            sets.count > 1 && sets.count * 2 >= sets.map(\.nodes.count).reduce(0, +)
        }
        return sets.filter { !$0.isJob && crowded[$0.nodes[0].role?.name] != nil }
    }

    // MARK: Text

    private var name: String { deployment.plan.name }

    var text: String {
        let ownNames = deployment.plan.hosts == .separate ? deployment.nodes.map { (name: $0.name, node: $0) } : []
        let names = (ownNames + hostNamesWithService).map { service(named: $0.name, for: $0.node) }
        let objects = [settings, nameService] + clientServices + names + [budget, network] + workloads
        return objects.joined(separator: "---\n").withoutBlankLines
    }

    private var workloads: [String] {
        let (byHand, hash) = (Set(setsRenewedByHand.map(\.name)), settingsHash)
        return sets.flatMap { set -> [String] in
            let image = images.image(of: set.nodes[0])
            let pods = PodTemplate(
                set: set,
                cluster: name,
                image: image,
                common: common,
                settingsHash: hash,
                supplied: supplied
            )
            if set.isJob {
                return zip(set.nodes, set.pods).map {
                    KubernetesJob(node: $0, name: $1, pods: pods, metadata: metadata($1)).text
                }
            }
            return [
                StatefulSet(pods: pods, metadata: metadata(set.name), isRenewedByHand: byHand.contains(set.name)).text
            ]
        }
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

    private var option: String { namespace.map { " --namespace \($0)" } ?? "" }

    private var renewalCommands: String {
        let pods = setsRenewedByHand.flatMap(\.pods).reversed().joined(separator: " ")
        let wait = "until kubectl wait\(option) --for=condition=Ready pod/$pod; do sleep 1; done"
        return pods.isEmpty
            ? ""
            : """
            # Kubernetes would update all StatefulSets at once. After you have applied a change, restart their pods in turn:
            #   for pod in \(pods); do kubectl delete\(option) pod/$pod; \(wait); done
            """
    }

    /// The commands for variables, `env_file`, `job` and `publish`.
    private var serviceCommands: [String] {
        let secrets = deployment.variableFiles.map {
            "kubectl create secret generic \(name)-\($0.name)\(option) --from-env-file \(ReadableText.forShell($0.path))"
        }
        let jobs = sets.filter { $0.isJob && !$0.nodes[0].isSwitchedOff }.flatMap(\.pods)
            .map { "kubectl delete\(option) job/\($0)" }
        let pods = sets.flatMap(\.pods)
        let manualJobs = Deployment.commentOnRunning(deployment.nodes) {
            "kubectl create job\(option) \(pods[$0.place]) --from=cronjob/\(pods[$0.place])"
        }
        let forwards = zip(deployment.nodes, pods).filter { !$0.0.published.isEmpty }.map { node, pod in
            let ports = node.sortedPublished.map { "\($0.outer):\($0.inner)" }
            return "kubectl port-forward\(option) pod/\(pod) \(ports.joined(separator: " "))"
        }
        let references = deployment.variables.supplied
        let variables =
            references.isEmpty
            ? [] : ["kubectl create secret generic \(supplied.name)\(option) --from-env-file \(TargetVariables.file)"]
        let names = TargetVariables.list(references)
        let comment = variables.commented(
            "Write \(names) into \(TargetVariables.file) as NAME=value, and make a Secret. Pods read it only when they start:"
        )
        return comment + secrets.commented("Make a Secret of each env_file first. Pods read it only when they start:")
            + jobs.commented(
                "Kubernetes refuses to change a Job. Delete it before you apply a change, which runs it again:"
            )
            + manualJobs + forwards.commented("To reach a published port at localhost, keep its command running:")
    }

    private var secretCommands: String {
        let label = "app.kubernetes.io/instance=\(name)"
        return """
            # Make the secrets first. The nodes prove to each other that they know the one, clients send the other:
            #   openssl rand -hex 32 > mesh-secret
            #   openssl rand -hex 32 > client-token
            #   printf '%s\\n' mesh-secret client-token >> .gitignore
            #   kubectl create secret generic \(name)\(option) --from-file=mesh-secret --from-file=client-token
            # The nodes read them only when they start. After a change, restart all nodes together:
            #   kubectl delete pods\(option) --selector \(label)
            """
    }

    private var settings: String {
        """
        # The cluster "\(name)" from cluster.yaml, for Kubernetes 1.28 or later. Give each cluster a namespace of its own.
        \(deployment.nodes.contains(where: \.isBuiltIn) ? secretCommands : "")
        # Kubernetes refuses a new `name` or `mesh.start` until you delete the StatefulSets. Their volumes stay.
        \(renewalCommands)
        \(images.commentOnSupervisor(in: deployment).indented(0))
        \(serviceCommands.indented(0))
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
            guard let node = nodes.first(where: { !$0.ports.isEmpty }) else { return nil }
            // If all nodes are private, the Service has only their named ports, which are open to clients.
            let onlyPublic = nodes.contains(where: \.isPublic) ? ", \(name)-public: \"true\"" : ""
            return """
                # For clients: leads to any \(role.name ?? "node") that is ready.
                apiVersion: v1
                kind: Service
                \(metadata(service))
                spec:
                  selector: {app.kubernetes.io/instance: \(name.yamlScalar)\(node.roleLabel(in: name))\(onlyPublic)}
                  \(ports(of: nodes).indented(2))

                """
        }
    }

    private func service(named hostName: String, for node: ExportedNode) -> String {
        """
        # Resolves the name \(hostName) to the address of its pod, for all ports and for UDP too.
        apiVersion: v1
        kind: Service
        \(metadata(hostName))
        spec:
          clusterIP: None
          publishNotReadyAddresses: true
          selector: {app.kubernetes.io/instance: \(name.yamlScalar)\(node.roleLabel(in: name)), apps.kubernetes.io/pod-index: "\(node.ordinal)"}

        """
    }

    /// Kubernetes cannot count the pods that a Job should have, and refuses all evictions if the budget selects one.
    private var budget: String {
        let withoutJobs = "matchExpressions: [{key: batch.kubernetes.io/job-name, operator: DoesNotExist}]"
        return """
            apiVersion: policy/v1
            kind: PodDisruptionBudget
            \(metadata(name))
            spec:
              maxUnavailable: 1
              selector:
                matchLabels: {app.kubernetes.io/instance: \(name.yamlScalar)}
                \(sets.contains(where: \.isJob) ? withoutJobs : "")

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
}

extension ExportedPort {
    /// Kubernetes allows 15 characters, and no `_`.
    var kubernetesName: String {
        guard let name else { return "mesh" }
        return name.count <= 15 && !name.contains("_") && name != "mesh" ? name.yamlScalar : "port-\(number)"
    }
}

extension ClusterPlan {
    /// This plan with one list of known peers for all nodes, if a configured peer does not exist yet, or is a client.
    /// Each node would otherwise get its own replacement for that peer, and need a StatefulSet of its own.
    fileprivate var sharingSubstitutePeers: ClusterPlan {
        let hasReplacedPeer = mesh.knownPeers.map(node).contains { peer in
            peer.isPublic && (peer.name.number > nodes || peer.isBesideMesh && !peer.isJob && !peer.canBeKnownPeer)
        }
        guard hasReplacedPeer else { return self }
        let names = nodeNames
        let lists = Set(names.map { knownNodes(of: $0, existing: names) })
        guard lists.count > 1 else { return self }
        var plan = self
        plan.mesh.knownPeers = Set(lists.joined()).sorted()
        return plan
    }
}
