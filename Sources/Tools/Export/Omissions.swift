import Basics
import ClusterConfig
import Posix
import Supervision

extension NodeExporter {
    /// Returns a sentence for everything in cluster.yaml and the template that the export leaves to the user.
    func omissions(of nodes: [ExportedNode]) throws(TemplateError) -> [String] {
        let groups = [
            names(), clashingHostNames(of: nodes), programs(of: nodes), directories(of: nodes), keptData(of: nodes),
            privilegedPorts(), templateFiles(of: nodes), listedFiles(of: nodes), try hooks(),
            settings(of: nodes), variableFiles(of: nodes), unsetVariables(of: nodes),
        ]
        return Array(groups.joined())
    }

    private func directories(of nodes: [ExportedNode]) -> [String] {
        let needingCopies = nodes.filter { $0.fillCommand == nil || !$0.settings.runsInOwnFolder }
        let copies = needingCopies.compactMap { node in
            node.directory.map { "`\(node.settings.workingDirectory)` to \($0)" }
        }
        if copies.isEmpty { return [] }
        let isSystemd = place.engine == .systemd
        let notes = [
            "directory: copy \(ReadableText.few(copies.distinct))"
                + (isSystemd
                    ? ", readable for all, and install commands in /usr/local/bin or /usr/bin"
                    : " in the image, whose /data is hidden by a volume")
        ]
        let outside = nodes.filter { !$0.settings.runsInOwnFolder }.map(\.name)
        if outside.isEmpty { return notes }
        let limit = isSystemd ? "is read-only" : "is not shared, and loses its changes with the container"
        return notes + [
            "directory: the working directory of \(ReadableText.few(outside)) \(limit); "
                + "give a role that stores data directory: \"{{name}}\""
        ]
    }

    /// Names the nodes with `keep_data` that may store their data outside their own folders.
    private func keptData(of nodes: [ExportedNode]) -> [String] {
        let doubtful = nodes.filter { node in
            let folder = place.folder(node.name)
            let values = node.command.dropFirst().flatMap { $0.split(separator: "=") }.map(String.init)
            let hasOtherPath = values.contains { $0.hasPrefix("/") && !$0.isWithin(folder) && !$0.isWithin("/dev") }
            return node.settings.keepsData == true && !node.isJob
                && (!node.settings.runsInOwnFolder || node.usesClusterFiles || hasOtherPath)
        }
        guard let first = doubtful.first else { return [] }
        return [
            "keep_data: the export keeps only a node's own folder, such as \(place.folder(first.name)). "
                + "Check where \(ReadableText.few(doubtful.map(\.name))) \(doubtful.count == 1 ? "stores its" : "store their") data, "
                + "because files anywhere else are not kept"
        ]
    }

    private func listedFiles(of nodes: [ExportedNode]) -> [String] {
        let scripts = nodes.compactMap(\.fillCommand)
        var notes: [String] = []
        if scripts.contains(where: \.copiesFiles) {
            notes.append(
                place.engine == .systemd
                    ? "template: each node copies its files from \(place.root) when it starts; copy your project there, readable for all"
                    : "template: each node copies its files from the image's working directory into its volume. "
                        + "The image needs sh and supervisor; see the comment at the top"
            )
        } else if !scripts.isEmpty, place.engine != .systemd {
            notes.append("template: each node creates its folders in /data when it starts, so the image needs sh")
        }
        let moved = nodes.filter { $0.fillCommand != nil && place.engine != .systemd }.flatMap(
            \.settings.template.entries
        )
        .compactMap { entry -> String? in
            guard case .copy(let source, let target) = entry, source != target, target != "." else { return nil }
            return "\(source) (or its copy \(target))"
        }
        if !moved.isEmpty { notes.append("template: the image has to contain \(ReadableText.few(moved.distinct))") }
        let links = nodes.flatMap(\.settings.templateLinks).map(\.source).distinct
        if links.isEmpty { return notes }
        return notes + [
            "template: the links to \(ReadableText.few(links)) are not exported. Each node gets a folder of its own in "
                + "their place, which it shares with no other node; copy any data or settings that it needs there"
        ]
    }

    /// Names a host name that is the name of another node in the export, as happens if the numbers begin at 0.
    private func clashingHostNames(of nodes: [ExportedNode]) -> [String] {
        let names = Set(nodes.map(\.name))
        guard let node = nodes.first(where: { $0.hostName != $0.name && names.contains($0.hostName ?? "") }),
            let hostName = node.hostName
        else { return [] }
        return [
            "hostname: \(hostName) is the host name of \(node.name), but in the export it is the name of another node. "
                + "A program that dials it would reach the wrong node, so rename the role, and keep its `hostname`"
        ]
    }

    private func variableFiles(of nodes: [ExportedNode]) -> [String] {
        nodes.flatMap(\.variableFiles).distinct.flatMap { file in
            let readers = nodes.filter { $0.variableFiles.contains(file) }
            return file.notes(for: readers, at: place)
        }
    }

    private func unsetVariables(of nodes: [ExportedNode]) -> [String] {
        let names = nodes.flatMap { node in
            [node.command, node.readiness ?? []].flatMap { ScriptVariables.expected(by: $0, shell: files.shell) }
                .filter { !node.hasVariable($0) }
        }
        guard let first = names.first else { return [] }
        return [
            "\(ReadableText.list(names.distinct)): used in a shell command, but exported nodes inherit nothing "
                + "from your shell; to supply a value at the target, add env: {\(first): \"${\(first)}\"}"
        ]
    }

    private func names() -> [String] {
        if plan.roles.isEmpty { return [] }
        let last = "\(NodeName(plan.nodes)) is \(plan.exportedName(of: NodeName(plan.nodes)))"
        let shift =
            "roles: when a role grows, the later ones get other numbers. That changes their {{number}}, their ports "
            + "and their `overrides`, so list the growing role last"
        let keepsNames = plan.nodeNames.allSatisfy { plan.exportedName(of: $0) == $0.text }
        let renaming =
            "the nodes are named after their roles, so that each keeps its data when another role grows: \(last)"
        return (keepsNames ? [] : [renaming])
            + (plan.roles.count > 1 ? [shift] : [])
            + plan.roles.filter { $0.nodes == 0 }.map {
                "roles.\($0.name ?? ""): not exported, because it has no nodes"
            }
    }

    private func programs(of nodes: [ExportedNode]) -> [String] {
        let own = nodes.filter { !$0.isBuiltIn }
        let programs = own.filter { !$0.isJob }.map(\.settings.program)
        let inOwnFolder = own.filter(\.settings.runsInOwnFolder)
        let keys = inOwnFolder.map(\.settings.program.key).distinct
        var notes = keys.isEmpty ? [] : ["\(ReadableText.few(keys)): the program runs in \(place.noteOnFolder)"]
        if nodes.contains(where: { $0.runsUsersCode && $0.usesClusterFiles }) {
            notes.append("../ leads to \(place.noteOnParent)")
        }
        if place.host == nil { return notes }
        let listening =
            "Your program has to listen on 0.0.0.0 instead of localhost. "
            + "ADVERTISE is the address for other nodes, KNOWN_PEERS has those of its first peers"
        return notes
            + programs.flatMap { KnownServer($0.command)?.notes(on: $0.command, at: place) ?? [listening] }.distinct
    }

    /// Names the ports that the wire lets a node have on a separate host, and that the kernel keeps for root.
    private func privilegedPorts() -> [String] {
        let fixed = plan.allRoles.map(\.worker.port) + plan.nodeNames.map(plan.ownPort)
        let ports = (fixed.compactMap(\.self) + plan.allRoles.flatMap(\.worker.portNumbers.values)).filter { $0 < 1024 }
        guard let lowest = ports.min() else { return [] }
        return [
            "port \(lowest): the nodes do not run as root, unless your image does; choose ports from 1024 on, "
                + "or see that the sysctl net.ipv4.ip_unprivileged_port_start is at most \(lowest) where they run"
        ]
    }

    private func templateFiles(of nodes: [ExportedNode]) -> [String] {
        let paths = nodes.flatMap { node -> [String] in
            guard let template = files.templates[node.settings.template] else { return [] }
            var given = [".env"] + (node.fillCommand.map { $0.renderedPaths + template.copies.map(\.path) } ?? [])
            if node.isBuiltIn {
                // A built-in node needs neither file: it reads its peers from KNOWN_PEERS, and creates an empty pool.
                let poolBytes = template.listing?.files["transactions.json"]?.original?.sizeInBytes ?? 0
                given += ["known-peers.json"] + (poolBytes > "[\r\n]\r\n".utf8.count ? [] : ["transactions.json"])
            }
            return Array(template.template.outputPaths.subtracting(given))
        }.distinct.sorted()
        if paths.isEmpty { return [] }
        return [
            "template: the nodes start without its files \(ReadableText.few(paths)); fill in and copy those that they need yourself"
        ]
    }

    private func hooks() throws(TemplateError) -> [String] {
        var notes =
            plan.hooks.build.map { _ in ["hooks.build: run its command yourself before you copy the program"] } ?? []
        for name in HookPlan.Name.allCases {
            if let command = plan.hooks.commands[name] { notes.append(try note(on: name, command, of: nil)) }
            for role in plan.roles where role.hooks.commands[name] != plan.hooks.commands[name] {
                if let command = role.hooks.commands[name] { notes.append(try note(on: name, command, of: role.name)) }
            }
        }
        return notes
    }

    private func note(on hook: HookPlan.Name, _ command: [String], of role: String?) throws(TemplateError) -> String {
        let time =
            switch hook {
            case .initialise: "before a node first starts"
            case .setup: "before the nodes first start, and give them its files"
            case .readyOfRole: "when the nodes of that role are ready"
            case .ready: "when all nodes are ready"
            case .adding: "before you add a node, and move what it writes to .env into worker.env"
            case .added: "after you have added a node"
            case .removed: "before you remove a node"
            }
        let note = "\(role.map { "roles.\($0)." } ?? "")hooks.\(hook.key): run its command yourself \(time)"
        // Only `ready` runs in a known node, so only its command can be filled in.
        guard [.ready, .readyOfRole].contains(hook),
            let first = plan.nodeNames.first(where: {
                role == nil ? !plan.node($0).isJob : plan.role(of: $0)?.name == role
            })
        else { return note }
        let filled = try self.command(command, of: first, isInside: false).map { files.deferred.forShell($0) }
        let warning = try lacksHosts(command, of: first) ? " (first add each node's host to its port)" : ""
        return "\(note), in \(plan.exportedName(of: first))\(warning): \(filled.joined(separator: " "))"
    }

    /// Names the settings that the engine lacks, grouped by the reason, and those that it treats differently.
    private func settings(of nodes: [ExportedNode]) -> [String] {
        var omitted = keysOfSupervisor.map { (key: $0, reason: "\(place.engine.name) has no such setting") }
        var notes: [String] = []
        for setting in ExportTopic.allCases {
            for node in nodes {
                switch setting.fate(of: node.settings, hasShell: node.hasShell, on: place.engine) {
                case .omitted(let reason): omitted.append((setting.rawValue, reason))
                case .noted(let text): notes.append("\(setting.rawValue): \(text)")
                case .exported, .notedElsewhere, .refused: break
                }
            }
        }
        return notes.distinct
            + omitted.map(\.reason).distinct.map { reason in
                let keys = omitted.filter { $0.reason == reason }.map(\.key).distinct
                return "\(ReadableText.list(keys)): not exported, because \(reason)"
            }
    }

    /// The changed keys that concern the supervisor itself, and no node.
    private var keysOfSupervisor: [String] {
        let defaults = ClusterPlan()
        let changes = [
            ("wire", plan.wire != defaults.wire), ("power_cuts", plan.allowsPowerCuts),
            ("signal_guard", plan.signalGuard != defaults.signalGuard),
            ("ui", plan.pagePort != nil && plan.pagePort != plan.basePort || plan.pageAccess != defaults.pageAccess),
            ("logs", plan.logs != defaults.logs),
        ]
        return changes.filter(\.1).map(\.0)
    }
}
