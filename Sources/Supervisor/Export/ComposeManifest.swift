import Basics
import ClusterConfig
import CommandKit
import Supervision

/// A file for Docker Compose or podman-compose: all nodes on one machine, each in a container.
struct ComposeManifest {
    private let deployment: Deployment
    private let images: NodeImages

    init(_ plan: ClusterPlan, _ templates: NodeTemplates, _ images: NodeImages) throws(Failure) {
        let place = Place(
            name: "Compose",
            supportedKeys: ["worker.tty", "restart.policy", "stop.signal", "health.ready", "after"],
            folder: NodeImages.folder,
            host: { plan.exportedName(of: $0) },
            changesAddresses: true
        )
        deployment = try Deployment(plan, templates, at: place)
        self.images = images
    }

    var notes: [String] { deployment.notes + notesOnPorts + notesOnOrder }

    private var notesOnOrder: [String] {
        let unchecked = Set(
            deployment.nodes.flatMap(prerequisites).filter { check(of: $0) == nil }.compactMap(\.role?.name)
        )
        if unchecked.isEmpty { return [] }
        return [
            "after: without health.ready, Compose waits only for the start of \(ReadableText.list(unchecked.sorted()))"
        ]
    }

    private var notesOnPorts: [String] {
        let moved = deployment.nodes.lazy.map { ($0.name, $0.ports.filter { $0.local != $0.number }) }
        guard let (name, ports) = moved.first(where: { !$0.1.isEmpty }) else { return [] }
        let pairs = ReadableText.list(
            ports.map { "\($0.number) at \($0.isPublishable ? "\($0.local)" : "a free port")" }
        )
        return [
            "ports: the nodes cannot share a port of this machine, so \(name) publishes \(pairs); "
                + "`docker compose ps` lists all"
        ]
    }

    var text: String {
        let hasSecrets = deployment.nodes.contains(where: \.isBuiltIn)
        return """
            \(header(hasSecrets: hasSecrets))
            x-node: &node
              restart: \(Self.restart(deployment.plan.lifecycle))
              \(deployment.plan.worker.usesTerminal ? "tty: true" : "")
              user: "65532:65532"
              read_only: true
              cap_drop: [ALL]
              security_opt: ["no-new-privileges:true"]
              stop_signal: \(deployment.plan.lifecycle.stop.signal)
              stop_grace_period: \(deployment.plan.lifecycle.stop.timeout.roundedUpToSeconds)s
            services:
              \(deployment.nodes.flatMap(service).indented(2))
            volumes:
              \(deployment.nodes.map { "\($0.name): {}" }.indented(2))
            \(hasSecrets ? "secrets:" : "")
              \(hasSecrets ? "mesh-secret: {file: ./mesh-secret}" : "")
              \(hasSecrets ? "client-token: {file: ./client-token}" : "")
            """.withoutBlankLines
    }

    private func header(hasSecrets: Bool) -> String {
        """
        # The cluster "\(deployment.plan.name)" from cluster.yaml.
        # Start it, also after a change, with: docker compose up --detach --remove-orphans
        \(deployment.runsOwnPrograms ? "# In your own image, the folder /data has to belong to user 65532." : "")
        \(hasSecrets ? Self.secretCommands : "")
        """
    }

    private static let secretCommands = """
        # Make the secrets first. The nodes prove to each other that they know the one, clients send the other.
        # User 65532 has to be able to read both files:
        #   openssl rand -hex 32 > mesh-secret
        #   openssl rand -hex 32 > client-token
        # The nodes read them only when they start. After a change: docker compose up --detach --force-recreate
        """

    private static func restart(_ lifecycle: LifecyclePolicy) -> String {
        switch lifecycle.restart {
        case .always: "unless-stopped"
        case .onFailure: "on-failure"
        case .never: "\"no\""
        }
    }

    /// Returns the settings of `x-node` that a role can change.
    private static func settings(_ lifecycle: LifecyclePolicy, usesTerminal: Bool) -> [String] {
        [
            "  restart: \(restart(lifecycle))", "  tty: \(usesTerminal)", "  stop_signal: \(lifecycle.stop.signal)",
            "  stop_grace_period: \(lifecycle.stop.timeout.roundedUpToSeconds)s",
        ]
    }

    private func prerequisites(of node: ExportedNode) -> [ExportedNode] {
        deployment.nodes.filter { $0.role.map { node.prerequisites.contains($0.name) } ?? false }
    }

    private func check(of node: ExportedNode) -> [String]? {
        node.isBuiltIn ? ["/node-worker", "--check", "/data"] : node.readiness
    }

    private func service(_ node: ExportedNode) -> [String] {
        var lines = ["\(node.name):", "  <<: *node", "  image: \(text(images.image(of: node)))"]
        let common = Self.settings(deployment.plan.lifecycle, usesTerminal: deployment.plan.worker.usesTerminal)
        lines += Self.settings(node.lifecycle, usesTerminal: node.usesTerminal).filter { !common.contains($0) }
        let awaited = prerequisites(of: node).map {
            "    \($0.name): {condition: \(check(of: $0) == nil ? "service_started" : "service_healthy")}"
        }
        if !awaited.isEmpty { lines += ["  depends_on:"] + awaited }
        if !node.isBuiltIn {
            lines += ["  entrypoint: \(texts(node.command))", "  working_dir: /data", "  tmpfs: [/tmp]"]
        }
        lines += ["  environment:"] + node.sortedVariables.map { "    \($0.name.yamlScalar): \(text($0.value))" }
        lines.append("  volumes: [\"\(node.name):/data\"]")
        if !node.ports.isEmpty {
            // cluster.yaml does not say which protocol a port is for.
            let protocols = deployment.plan.hosts == .separate && !node.isBuiltIn ? ["", "/udp"] : [""]
            let ports = node.ports.flatMap { port in protocols.map { port.published + $0 } }
            lines.append("  ports: \(texts(ports))  # for clients on this machine only")
        }
        if node.isBuiltIn { lines.append("  secrets: [mesh-secret\(node.isPublic ? ", client-token" : "")]") }
        if let check = check(of: node) {
            lines.append(
                "  healthcheck: {test: \(texts(["CMD"] + check)), interval: 5s, timeout: 5s, start_period: 30s}"
            )
        }
        return lines
    }

    private func texts(_ texts: [String]) -> String { "[" + texts.map(text).joined(separator: ", ") + "]" }

    /// Returns a text in quotes, in which Compose replaces no variables.
    private func text(_ text: String) -> String { text.doublingDollars.yamlQuoted }
}

extension ExportedPort {
    /// Whether ``local`` is a port. Nothing limits `base_port` for the sake of ports that have their own numbers.
    fileprivate var isPublishable: Bool { local <= UInt16.max }

    /// The entry under `ports`. Without a port of the machine, Docker chooses one.
    fileprivate var published: String { "127.0.0.1:\(isPublishable ? "\(local)" : ""):\(number)" }
}
