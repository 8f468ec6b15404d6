import Basics
import ClusterConfig
import CommandKit
import Supervision

/// A file for Docker Compose or podman-compose: all nodes on one machine, each in a container.
struct ComposeManifest {
    private let deployment: Deployment
    private let images: NodeImages
    private let variableFiles: [VariableFile]

    init(_ plan: ClusterPlan, _ files: ProgramFiles, _ images: NodeImages) throws(Failure) {
        let place = Place(engine: .compose, host: { plan.exportedName(of: $0) }, changesAddresses: true)
        deployment = try Deployment(plan, files, at: place)
        self.images = images
        variableFiles = deployment.variableFiles
    }

    var notes: [String] {
        deployment.notes + images.notes(on: deployment.nodes) + notesOnPorts
            + TargetVariables.notes(on: references, commentIn: "at the top")
    }

    /// Compose fills in all references itself, and does not read a service's `env_file` for that.
    private var references: [TargetVariables.Reference] {
        deployment.nodes.flatMap { node in node.references(deployment.variables.deferred).map { named($0, in: node) } }
    }

    /// Prefixes a variable's name with the node's role if the `env_file`s of two roles give it different values.
    private func named(_ reference: TargetVariables.Reference, in node: ExportedNode) -> TargetVariables.Reference {
        guard let role = node.role?.name, node.variableFiles.sets(reference.name),
            Set(variableFiles.compactMap { $0.values[reference.name] }).count > 1
        else { return reference }
        let name = "\(role.uppercased().replacing("-", with: "_"))_\(reference.name)"
        return TargetVariables.Reference(name: name, operation: reference.operation, fallback: reference.fallback)
    }

    private var commentOnVariables: String {
        let references = references
        if references.isEmpty { return "" }
        return "# Set \(TargetVariables.list(references)) in your shell, or in the file .env beside this one. "
            + "Keep that file out of git."
    }

    private var notesOnPorts: [String] {
        let moved = deployment.nodes.lazy.map { ($0.name, $0.ports.filter { $0.local != $0.number }) }
        guard let (name, ports) = moved.first(where: { !$0.1.isEmpty }) else { return [] }
        let pairs = ReadableText.list(
            ports.map { "\($0.number) at \($0.local?.description ?? "a free port")" }
        )
        return [
            "ports: the nodes cannot share a port of this machine, so \(name) publishes \(pairs); "
                + "`docker compose ps` lists all"
        ]
    }

    var text: String {
        let hasBuiltIn = deployment.nodes.contains(where: \.isBuiltIn)
        return """
            # The cluster "\(deployment.plan.name)" from cluster.yaml.
            \(deployment.runsOwnPrograms ? "# If your image has a USER, its folder /data has to belong to that user." : "")
            \(hasBuiltIn ? Self.secretCommands : "")
            \(images.commentOnSupervisor(in: deployment).indented(0))
            \(commentOnVariables)
            # Start the nodes:
            #   docker compose up --detach
            # That command would restart all changed nodes at once. After a change, start the new nodes, then renew the others in turn:
            \(renewalCommands.map { "#   " + $0 }.indented(0))
            \(Deployment.commentOnRunning(deployment.nodes) { "docker compose run --rm --no-deps \($0.name)" }.indented(0))
            \(deployment.nodes.allSatisfy(\.runsUsersCode) ? "" : Self.hardening)
            services:
              \(deployment.nodes.flatMap(service).indented(2))
            volumes:
              \(deployment.nodes.map { "\($0.name): {}" }.indented(2))
            \(hasBuiltIn ? "secrets:" : "")
              \(hasBuiltIn ? "mesh-secret: {file: ./mesh-secret}" : "")
              \(hasBuiltIn ? "client-token: {file: ./client-token}" : "")
            """.withoutBlankLines
    }

    /// `--wait` takes the exit of a job for a failure, so the jobs get a command of their own.
    private var renewalCommands: [String] {
        let up = "docker compose up --detach --wait"
        let jobs = deployment.nodes.filter { $0.isJob && !$0.isSwitchedOff }.sorted(on: \.settings.prerequisites.count)
            .map { "docker compose run --rm --no-deps \($0.name)" }
        let servers = deployment.nodes.filter { !$0.isJob }.map(\.name).joined(separator: " ")
        if servers.isEmpty { return jobs }
        let start = "\(up) --no-recreate --remove-orphans" + (jobs.isEmpty ? "" : " --no-deps \(servers)")
        let names = jobs.isEmpty ? "$(docker compose config --services)" : servers
        return [start] + jobs + ["for node in \(names); do \(up) --no-deps $node || break; done"]
    }

    private static let hardening = """
        x-built-in: &built-in
          user: "65532:65532"
          read_only: true
          cap_drop: [ALL]
          security_opt: ["no-new-privileges:true"]
        """

    private static let secretCommands = """
        # Make the secrets first. The nodes prove to each other that they know the one, clients send the other.
        # User 65532 has to be able to read both files:
        #   openssl rand -hex 32 > mesh-secret
        #   openssl rand -hex 32 > client-token
        #   printf '%s\\n' mesh-secret client-token >> .gitignore
        # The nodes read them only when they start. For new secrets: docker compose up --detach --force-recreate
        """

    private static func restart(_ node: NodeSettings) -> String {
        if node.isJob { return node.retriesOfJob == 0 ? "\"no\"" : "on-failure:\(node.retriesOfJob)" }
        return switch node.lifecycle.restart {
        case .always: "unless-stopped"
        case .onFailure: "on-failure"
        case .never: "\"no\""
        }
    }

    private func service(_ node: ExportedNode) -> [String] {
        let lines =
            process(of: node) + names(of: node) + dependencies(of: node) + resources(of: node) + healthCheck(of: node)
        return ["\(node.name):"] + lines.map { "  " + $0 }
    }

    private func process(of node: ExportedNode) -> [String] {
        let (worker, stop) = (node.settings.worker, node.lifecycle.stop)
        var variables = node.sortedVariables
        var lines = ["image: \(text(images.image(of: node)))"]
        if node.isSwitchedOff { lines.append("profiles: [once]") }
        if !node.runsUsersCode {
            lines.append("<<: *built-in")
        } else {
            lines.append("entrypoint: \(texts(node.containerCommand, of: node))")
            if let path = node.containerDirectory {
                lines.append("working_dir: \(path == "/data" ? path : text(path))")
            }
        }
        if node.runsUsersCode, !node.hasShell {
            // These two settings make Docker send the stop signal to the program and its children, as `up` does.
            lines.append("init: true")
            variables.append(("TINI_KILL_PROCESS_GROUP", "1"))
        }
        if !node.variableFiles.isEmpty { lines.append("env_file: \(texts(node.variableFiles.map(\.path)))") }
        if worker.usesTerminal { lines.append("tty: true") }
        if worker.takesInput { lines.append("stdin_open: true") }
        return lines + [
            "restart: \(Self.restart(node.settings))", "stop_signal: \(node.hasShell ? .terminate : stop.signal)",
            "stop_grace_period: \(stop.timeout.roundedUpToSeconds)s", "environment:",
        ] + variables.map { "  \($0.name.yamlScalar): \(text($0.value, of: node))" }
    }

    private func names(of node: ExportedNode) -> [String] {
        guard deployment.plan.hosts == .separate else { return [] }
        var lines = node.hostName.map { ["hostname: \(text($0))"] } ?? []
        if !node.aliases.isEmpty { lines.append("networks: {default: {aliases: \(texts(node.aliases))}}") }
        return lines
    }

    private func dependencies(of node: ExportedNode) -> [String] {
        let awaited = deployment.prerequisites(of: node).map { earlier in
            let ready = earlier.containerCheck == nil ? "service_started" : "service_healthy"
            return "  \(earlier.name): {condition: \(earlier.isJob ? "service_completed_successfully" : ready)}"
        }
        return awaited.isEmpty ? [] : ["depends_on:"] + awaited
    }

    private func resources(of node: ExportedNode) -> [String] {
        var lines = ["volumes: [\"\(node.name):/data\"]"]
        var ports = node.sortedPublished.map { "127.0.0.1:\($0.outer):\($0.inner)" }
        // cluster.yaml does not say which protocol the other ports are for.
        ports += node.ports.flatMap { [$0.published] + (node.isBuiltIn ? [] : [$0.published + "/udp"]) }
        if !ports.isEmpty { lines.append("ports: \(texts(ports))  # for clients on this machine only") }
        if !node.secrets.isEmpty { lines.append("secrets: [\(node.secrets.joined(separator: ", "))]") }
        return lines
    }

    /// Compose stops waiting for a node when `start_period` ends, so the period must cover a slow start.
    private func healthCheck(of node: ExportedNode) -> [String] {
        guard let check = node.containerCheck else { return [] }
        let times =
            "interval: 5s, timeout: 30s, start_period: \((node.settings.startupLimit ?? .day).roundedUpToSeconds)s"
        return ["healthcheck: {test: \(texts(["CMD"] + check, of: node)), \(times)}"]
    }

    private func texts(_ texts: [String], of node: ExportedNode? = nil) -> String {
        "[" + texts.map { text($0, of: node) }.joined(separator: ", ") + "]"
    }

    /// Returns a text in quotes, in which Compose replaces only the variables that cluster.yaml refers to.
    private func text(_ text: String, of node: ExportedNode? = nil) -> String {
        deployment.variables.deferred.replacing(in: text.doublingDollars) { written in
            let reference = node.map { named(written, in: $0) } ?? written
            // Without the question mark, Compose would start the nodes with an empty password.
            return reference.fallback == nil ? "${\(reference.name)?}" : reference.text
        }.yamlQuoted
    }
}

extension ExportedPort {
    /// The entry under `ports`. Without a port of the machine, Docker chooses one.
    fileprivate var published: String { "127.0.0.1:\(local?.description ?? ""):\(number)" }
}
