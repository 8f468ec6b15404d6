import Basics
import ClusterConfig
import CommandKit
import Posix
import Supervision

/// The unit files for systemd 247 or later. Each node has a service, and each host a target that starts its services.
struct SystemdUnits {
    private let deployment: Deployment
    /// The host of each node; nil if all nodes run on this machine.
    private let hosts: [String]?

    /// Stands for the folder of the service's credentials. No text of the user contains this character.
    private static let credentials = "\u{E000}"
    /// That folder for a system service. Its specifier `%d` is unknown to the systemd of Debian 11 and Ubuntu 22.04.
    private static let credentialsFolder = "/run/credentials/%n"

    /// - Parameter hosts: a host for each node, or nil.
    init(_ plan: ClusterPlan, _ files: ProgramFiles, hosts: [String]?) throws(Failure) {
        if plan.hosts == .separate, Set(hosts ?? []).count < plan.nodes {
            let reason = hosts == nil ? "systemd would run them all on this machine" : "--hosts repeats a host"
            throw Failure(
                .usage,
                "`hosts: separate` gives each node an address of its own, but \(reason)",
                advice: "Name another host for each node with --hosts, or use containers: supervisor export compose"
            )
        }
        var place = Place(
            engine: .systemd,
            noteOnFolder:
                "/var/lib/private/\(plan.name)/\(plan.roles.isEmpty ? "node" : "ROLE")-N as a user that systemd creates, "
                + "and can keep data only there, since its /tmp is emptied at each stop. "
                + "systemd does not use your PATH, so install commands in /usr/local/bin or /usr/bin",
            noteOnParent: "/opt/\(plan.name); copy the program's files there, readable for all",
            root: "/opt/\(plan.name)",
            folder: { "/var/lib/private/\(plan.name)/\($0)" },
            secrets: Self.credentials
        )
        if let hosts { place.host = { hosts[$0.number - 1] } }
        deployment = try Deployment(plan, files, at: place)
        self.hosts = hosts
    }

    var notes: [String] {
        deployment.notes + notesOnHosts + notesOnOrder + notesOnVariables + notesOnPorts
            + TargetVariables.notes(on: deployment.variables.supplied, commentIn: "in the target")
    }

    private var notesOnPorts: [String] {
        guard hosts != nil, deployment.plan.publishesPorts else { return [] }
        let taken = deployment.nodes.flatMap { node in
            node.sortedPublished.filter { $0.outer != $0.inner && node.listens(on: $0.outer) }.map {
                "publish: \($0.outer) is not exported, because \(node.name) listens on that port itself"
            }
        }
        return ["publish: a port opens at the loopback of its node's host, where the program has to listen too"] + taken
    }

    private var notesOnOrder: [String] {
        let crossesHosts = deployment.nodes.contains { deployment.prerequisites(of: $0) != localPrerequisites(of: $0) }
        return crossesHosts
            ? ["after: systemd cannot wait for a node on another host; start the hosts of earlier roles first"] : []
    }

    private func localPrerequisites(of node: ExportedNode) -> [ExportedNode] {
        deployment.prerequisites(of: node).filter { hosts?[$0.place] == hosts?[node.place] }
    }

    private var notesOnHosts: [String] {
        guard deployment.plan.hosts == .separate, deployment.runsOwnPrograms else { return [] }
        let ports = "open the nodes' ports between the hosts, for UDP too if the program uses it"
        let servers = deployment.nodes.filter { !$0.isJob }
        let aliases = servers.flatMap { node in node.aliases.filter { hosts?[node.place] != $0 } }
        let unknown = aliases.distinct + servers.filter { hosts?[$0.place] != $0.name }.map(\.name)
        if unknown.isEmpty { return [ports] }
        return [
            "\(ReadableText.few(unknown)): the hosts do not know these names; if the program dials them, "
                + "add them to /etc/hosts on each host, or write {{host}} in place of {{name}}",
            ports,
        ]
    }

    private var notesOnVariables: [String] {
        let names = Set(deployment.nodes.flatMap(\.variables.keys)).filter { !EnvironmentName.isValid($0) }.sorted()
        if names.isEmpty { return [] }
        let rule = "systemd takes only names of letters, digits and '_' that do not begin with a digit"
        return ["\(ReadableText.few(names)): not exported, because \(rule)"]
    }

    /// The files in the order in which they are shown. With several hosts, each host has a folder.
    var files: [(path: String, text: String)] {
        guard let hosts else { return files(for: deployment.nodes) }
        return hosts.enumerated().filter { hosts.firstIndex(of: $1) == $0 }.flatMap { _, host in
            files(for: deployment.nodes.filter { hosts[$0.place] == host }).map { ("\(host)/\($0)", $1) }
        }
    }

    private var name: String { deployment.plan.name }
    /// The target's name. It has a suffix, because a cluster may be named like one of systemd's targets, such as
    /// `network.target`.
    var target: String { "\(name)-nodes.target" }

    private var variablesPath: String { "/etc/\(name)/\(TargetVariables.file)" }

    private func files(for nodes: [ExportedNode]) -> [(path: String, text: String)] {
        var files: [(path: String, text: String)] = [(target, text(ofTargetFor: nodes))]
        files += nodes.map { (unit(of: $0), text(of: $0)) }
        files += nodes.filter(\.settings.worker.takesInput).map { (unit(of: $0, "socket"), text(ofInputFor: $0)) }
        return files + nodes.flatMap(proxies).flatMap(\.files)
    }

    private func proxies(of node: ExportedNode) -> [SystemdProxy] {
        node.sortedPublished.filter { !node.listens(on: $0.outer) }.map {
            SystemdProxy(cluster: name, target: target, node: node.name, outer: $0.outer, inner: $0.inner)
        }
    }

    private func unit(of node: ExportedNode, _ kind: String = "service") -> String { "\(name)-\(node.name).\(kind)" }

    private func text(ofTargetFor nodes: [ExportedNode]) -> String {
        let secrets = """
            # The nodes prove to each other that they know one secret, clients send the other. Make both once:
            #   openssl rand -hex 32 > mesh-secret
            #   openssl rand -hex 32 > client-token
            #   printf '%s\\n' mesh-secret client-token >> .gitignore
            # Put them on every host:
            #   install -D --mode 600 --target-directory /etc/\(name) mesh-secret client-token
            """
        let copies = nodes.flatMap(\.variableFiles).distinct.map {
            "install -D --mode 600 \(ReadableText.forShell($0.path)) /etc/\(name)/\($0.name)"
        }
        let supplied = nodes.flatMap { $0.suppliedReferences(deployment.variables.deferred) }
        let variables = supplied.isEmpty ? [] : ["install -D --mode 600 \(TargetVariables.file) \(variablesPath)"]
        let heading =
            "Write \(TargetVariables.list(supplied)) into \(TargetVariables.file) as NAME='value', and install it:"
        let started = nodes.filter { !$0.isSwitchedOff }
        let jobs = started.filter(\.isJob).map { "systemctl restart \(unit(of: $0))" }
        let wanted = started.map { unit(of: $0) } + nodes.flatMap(proxies).map(\.socket)
        let lastFirst = nodes.filter { !$0.isJob }.reversed().map { unit(of: $0) }.joined(separator: " ")
        let comment = """
            \(nodes.contains(where: \.isBuiltIn) ? "# Install node-worker in /usr/local/bin or /usr/bin." : "")
            \(deployment.copiesFiles ? "# Install supervisor in /usr/local/bin or /usr/bin. It copies the template's files." : "")
            \(nodes.allSatisfy(\.secrets.isEmpty) ? "" : secrets)
            \(variables.commented(heading).indented(0))
            \(copies.commented("Install each env_file:").indented(0))
            # Copy the files to /etc/systemd/system, then start the nodes, now and at each boot:
            #   systemctl daemon-reload
            #   systemctl enable --now \(target)
            # After a change, copy them again and restart the nodes in turn\(hosts == nil ? "" : ", host by host, new hosts first"):
            #   systemctl daemon-reload
            \(lastFirst.isEmpty ? "" : "#   for unit in \(lastFirst); do systemctl restart $unit || break; done")
            #   systemctl enable --now \(target)
            \(jobs.commented("Run a job again, which also restarts all later roles on this host:").indented(0))
            \(Deployment.commentOnRunning(nodes) { "systemctl start \(unit(of: $0))" }.indented(0))
            """
        return comment.withoutBlankLines + """
            [Unit]
            Description=Nodes of the cluster \(name)
            Wants=\(wanted.joined(separator: " "))
            # The target does not wait for its nodes, which may need those of other hosts to get ready.
            DefaultDependencies=no

            [Install]
            WantedBy=multi-user.target

            """
    }

    private func text(ofInputFor node: ExportedNode) -> String {
        """
        [Unit]
        Description=Standard input of \(node.name) of the cluster \(name)
        PartOf=\(target)

        [Socket]
        ListenFIFO=/run/\(unit(of: node, "input"))
        SocketMode=0600

        """
    }

    private func text(of node: ExportedNode) -> String {
        let lifecycle = node.lifecycle
        let variables = SystemdVariables(of: node, deployment.variables)
        let input = node.settings.worker.takesInput ? [unit(of: node, "socket")] : []
        let earlier = ["network-online.target"] + input + localPrerequisites(of: node).map { unit(of: $0) }
        // systemd passes a restart on along `Requires` and `PartOf`, which must not run a node that is switched off.
        let jobs = node.isSwitchedOff ? [] : localPrerequisites(of: node).filter(\.isJob).map { unit(of: $0) }
        let limit = node.isJob ? nil : lifecycle.limit
        let head = """
            [Unit]
            Description=\(node.name) of the cluster \(name)
            \(node.isSwitchedOff ? "" : "PartOf=\(target)")
            Wants=\((["network-online.target"] + input).joined(separator: " "))
            After=\(earlier.joined(separator: " "))
            \(jobs.isEmpty ? "" : "Requires=\(jobs.joined(separator: " "))")
            StartLimitIntervalSec=\(span(limit?.within ?? .zero))
            StartLimitBurst=\((limit?.count ?? 0) + 1)
            """
        let service = """
            [Service]
            \(node.isJob ? "Type=oneshot" : "")
            \(node.isJob && !node.isSwitchedOff ? "RemainAfterExit=yes" : "")
            \(variables.check.map { "ExecStartPre=\(words($0))" } ?? "")
            ExecStart=\(words(variables.command(command(of: node))))
            \(waiting(for: node, variables).map { "ExecStartPost=\(words($0))" } ?? "")
            TimeoutStartSec=\(node.settings.startupLimit.map(span) ?? "infinity")
            \(variables.plain.map { "Environment=\(quoted("\($0.name)=\($0.value)"))" }.joined(separator: "\n"))
            \(variables.supplied.isEmpty ? "" : "EnvironmentFile=\(variables.needsFile ? "" : "-")\(variablesPath)")
            \(node.variableFiles.map { "EnvironmentFile=/etc/\(name)/\($0.name)" }.joined(separator: "\n"))
            \(node.secrets.map { "LoadCredential=\($0):/etc/\(name)/\($0)" }.joined(separator: "\n"))
            \(input.isEmpty ? "" : "StandardInput=socket\nStandardOutput=journal")
            DynamicUser=yes
            \(sharedUser.map { "User=\($0)" } ?? "")
            StateDirectory=\(name)/\(node.name)
            WorkingDirectory=\(workingDirectory(of: node).replacing("%", with: "%%"))
            Restart=\(node.isJob ? "no" : restart(lifecycle))
            RestartSec=\(span(lifecycle.backoff.initial))
            KillSignal=\(lifecycle.stop.signal)
            TimeoutStopSec=\(span(stopTimeout(lifecycle)))
            \(node.runsUsersCode ? settings(ofProgramIn: node) : Self.settingsOfBuiltInNode)
            """
        return head.withoutBlankLines + "\n" + service.withoutBlankLines
    }

    /// The user of all units; nil if each has its own. Built-in nodes without a secret serve only their own user and root.
    private var sharedUser: String? {
        let isNeeded = deployment.nodes.contains { $0.isBuiltIn && $0.variables["MESH_SECRET_FILE"] == nil }
        // systemd takes names of up to 31 characters.
        return isNeeded ? String("mesh-\(name)".prefix(31)) : nil
    }

    private func command(of node: ExportedNode) -> [String] {
        let command = retryLoop(of: node) + (node.isBuiltIn ? ["node-worker", folder(of: node)] : node.command)
        return node.fillCommand?.command(running: command) ?? absolute(command, of: node)
    }

    /// Returns a shell loop that retries a failed job, to be put before the job's command.
    ///
    /// `Restart=on-failure` cannot be used. systemd cancels the start of dependent units at the first failure, and does
    /// not start them when a retry succeeds (systemd issue 18856).
    private func retryLoop(of node: ExportedNode) -> [String] {
        let retries = node.settings.retriesOfJob
        guard node.isJob, retries > 0 else { return [] }
        let seconds = node.lifecycle.backoff.initial / .seconds(1)
        let script =
            #"n=0; until "$@"; do code=$?; [ $((n += 1)) -le \#(retries) ] || exit $code; sleep \#(seconds); done"#
        return ["sh", "-c", script, "sh"]
    }

    /// Returns the directory in which systemd starts the node. A ``FillCommand`` starts in the node's folder, because the
    /// program's working directory may not exist until that command has created it.
    private func workingDirectory(of node: ExportedNode) -> String {
        (node.fillCommand == nil ? node.directory : nil) ?? folder(of: node)
    }

    /// A dynamic user has no home, and since systemd 257 may run no file of its folder.
    private func settings(ofProgramIn node: ExportedNode) -> String {
        let processes = "/sys/fs/cgroup/system.slice/\(unit(of: node))/cgroup.procs"
        return """
            \(node.variables["HOME"] == nil ? "Environment=HOME=\(folder(of: node))" : "")
            ExecPaths=\(folder(of: node))
            \(node.usesClusterFiles ? "BindReadOnlyPaths=/opt/\(name):/var/lib/private/\(name)" : "")
            # Waits for the other processes. systemd would signal them again when a start script exits, and interrupt their saving.
            ExecStopPost=\(words(["sh", "-c", "while { read one; read another; } <\(processes); do sleep 0.1; done"]))
            """
    }

    private static let settingsOfBuiltInNode = """
        # Wrong settings and damaged files do not mend themselves.
        RestartPreventExitStatus=2 10 11 12
        UMask=0077
        NoNewPrivileges=yes
        CapabilityBoundingSet=
        ProtectSystem=strict
        ProtectHome=yes
        ProtectProc=invisible
        ProtectClock=yes
        ProtectHostname=yes
        ProtectControlGroups=yes
        ProtectKernelLogs=yes
        ProtectKernelModules=yes
        ProtectKernelTunables=yes
        PrivateDevices=yes
        PrivateUsers=yes
        RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK
        RestrictNamespaces=yes
        RestrictRealtime=yes
        LockPersonality=yes
        MemoryDenyWriteExecute=yes
        SystemCallArchitectures=native
        SystemCallFilter=@system-service
        """

    /// Returns a command that ends when the node is ready or has exited. Until then, systemd counts it as starting.
    private func waiting(for node: ExportedNode, _ variables: SystemdVariables) -> [String]? {
        let own = node.readiness.map(variables.command) ?? node.portCheck
        let check = node.isBuiltIn ? variables.command(["node-worker", "--ready", folder(of: node)]) : own
        return check.map {
            ["sh", "-c", #"until "$@" || ! kill -0 $MAINPID; do sleep 0.5; done </dev/null >/dev/null 2>&1"#, "sh"] + $0
        }
    }

    /// Returns the stop timeout, at least 1 ms: to systemd, zero means no timeout at all.
    private func stopTimeout(_ lifecycle: LifecyclePolicy) -> Duration { max(lifecycle.stop.timeout, .milliseconds(1)) }

    /// Returns a time span of a unit file, whose smallest unit is the microsecond.
    private func span(_ duration: Duration) -> String {
        DurationFormat.text(.microseconds(duration.attoseconds / Duration.microseconds(1).attoseconds))
    }

    private func restart(_ lifecycle: LifecyclePolicy) -> String {
        switch lifecycle.restart {
        case .always: "always"
        case .onFailure: "on-failure"
        case .never: "no"
        }
    }

    /// The real folder of a dynamic user. The link in /var/lib will not do: a package such as etcd's may have made its
    /// parent, for another user only.
    private func folder(of node: ExportedNode) -> String { "/var/lib/private/\(name)/\(node.name)" }

    private func words(_ command: [String]) -> String {
        command.map { quoted(deployment.variables.deferred.replacing(in: $0.doublingDollars, by: \.text)) }
            .joined(separator: " ")
    }

    /// Returns a command whose program is a name in the PATH or an absolute path, as systemd demands.
    private func absolute(_ command: [String], of node: ExportedNode) -> [String] {
        guard command[0].contains("/"), !command[0].hasPrefix("/") else { return command }
        return [File.normalised("\(node.directory ?? folder(of: node))/\(command[0])")] + command.dropFirst()
    }

    /// Returns a word of a unit file, in quotes where it needs them.
    private func quoted(_ word: String) -> String {
        let escaped = word.unicodeScalars.map(Self.escaped).joined()
        let needsQuotes = word.isEmpty || escaped.utf8.contains(where: " \\\"';".utf8.contains)
        return needsQuotes ? "\"\(escaped)\"" : escaped
    }

    private static func escaped(_ scalar: Unicode.Scalar) -> String {
        switch scalar {
        case "\\", "\"": "\\\(scalar)"
        case "%": "%%"
        case "\n": "\\n"
        // A carriage return would end the line, too.
        case ..<" ", "\u{7F}": "\\x" + (scalar.value < 0x10 ? "0" : "") + String(scalar.value, radix: 16)
        default: String(scalar) == credentials ? credentialsFolder : String(scalar)
        }
    }
}

extension ExportedNode {
    fileprivate func listens(on port: Int) -> Bool {
        ports.contains { $0.number == port } || published.values.contains(port)
    }
}
