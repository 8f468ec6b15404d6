import Basics
import ClusterConfig
import Supervision

extension NodeExporter {
    /// Returns a sentence for everything in cluster.yaml and the template that the export leaves to the user.
    func omissions() throws(TemplateError) -> [String] {
        try names() + programs() + privilegedPorts() + files() + hooks() + keys() + network()
    }

    private func names() -> [String] {
        if plan.roles.isEmpty { return [] }
        let last = "\(NodeName.name(of: plan.nodes)) is \(plan.exportedName(of: plan.nodes))"
        return ["the nodes are named after their roles, so that each keeps its data when another role grows: \(last)"]
            + plan.roles.filter { $0.nodes == 0 }.map {
                "roles.\($0.name ?? ""): not exported, because it has no nodes"
            }
    }

    private func programs() -> [String] {
        let own = (1...plan.nodes).map { plan.node($0).program }.filter { !$0.isBuiltIn }
        var keys: [String] = []
        for program in own where !keys.contains(program.key) { keys.append(program.key) }
        if keys.isEmpty { return [] }
        let notes = ["\(ReadableText.few(keys)): the program runs in \(place.folder)"]
        if place.host == nil { return notes }
        return notes + servers(own) + [
            "Your program has to listen on 0.0.0.0 instead of localhost. "
                + "ADVERTISE is the address for other nodes, KNOWN_PEERS has those of its first peers"
        ]
    }

    private func servers(_ programs: [NodeProgram]) -> [String] {
        var seen: Set<String> = []
        return programs.flatMap { KnownServer($0.command)?.notes(on: $0.command, at: place) ?? [] }
            .filter { seen.insert($0).inserted }
    }

    /// Names the ports that the wire lets a node have on a separate host, and that the kernel keeps for root.
    private func privilegedPorts() -> [String] {
        let fixed = plan.allRoles.map(\.worker.port) + plan.overrides.values.map(\.port)
        let ports = (fixed.compactMap(\.self) + plan.allRoles.flatMap(\.worker.portNumbers.values)).filter { $0 < 1024 }
        guard let lowest = ports.min() else { return [] }
        return [
            "port \(lowest): the nodes do not run as root; choose ports from 1024 on, "
                + "or see that the sysctl net.ipv4.ip_unprivileged_port_start is at most \(lowest) where they run"
        ]
    }

    private func files() -> [String] {
        var known = [".env"]
        // The built-in node prefers KNOWN_PEERS, and makes its pool itself.
        if !plan.runsOwnPrograms { known += ["known-peers.json", "transactions.json"] }
        let files = Set(templates.values.flatMap(\.outputPaths)).subtracting(known).sorted()
        if files.isEmpty { return [] }
        return ["template: the nodes start without its files \(ReadableText.few(files))"]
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
            case .adding: "before you add a node"
            case .added: "after you have added a node"
            case .removed: "before you remove a node"
            }
        let note = "\(role.map { "roles.\($0)." } ?? "")hooks.\(hook.key): run its command yourself \(time)"
        // Only `ready` runs in a known node, so only its command can be filled in.
        guard [.ready, .readyOfRole].contains(hook),
            let first = (1...plan.nodes).first(where: { role == nil || plan.role(of: $0)?.name == role })
        else { return note }
        let filled = try self.command(command, of: first, isInside: false).map(ReadableText.forShell)
        return "\(note), in \(plan.exportedName(of: first)): \(filled.joined(separator: " "))"
    }

    /// Names the settings that only the wire carries out.
    private func network() -> [String] {
        let nodes = (1...plan.nodes).map(plan.node)
        let settings: [(key: String, isSet: (NetworkPlace) -> Bool)] = [
            ("regions", { $0.region != nil }), ("uplink", { $0.uplinkBytesPerSecond != nil }),
            ("jitter", { $0.jitter > .zero }), ("nat", { $0.nat != nil }),
            ("nat_timeout", { $0.natTimeout != NetworkPlace().natTimeout }),
        ]
        let keys = settings.filter { nodes.map(\.place).contains(where: $0.isSet) }.map(\.key)
        let unguarded = nodes.filter { !$0.isPublic && !$0.program.isBuiltIn }.map(\.name)
        var notes: [String] = []
        if !keys.isEmpty {
            notes.append("\(ReadableText.list(keys)): not exported, because the nodes use the real network")
        }
        if !unguarded.isEmpty {
            notes.append(
                "public: the firewall of \(ReadableText.few(unguarded)) is not exported; the program only gets PUBLIC=false"
            )
        }
        return notes
    }

    /// Names the keys that were changed and have no counterpart.
    private func keys() -> [String] {
        var seen = place.supportedKeys
        let omitted = plan.allRoles.flatMap(changedKeys).filter { seen.insert($0).inserted }
        return omitted.isEmpty
            ? [] : ["\(ReadableText.list(omitted)): not exported, because \(place.name) has no such setting"]
    }

    private func changedKeys(of role: RolePlan) -> [String] {
        let (defaults, lifecycle) = (ClusterPlan(), role.lifecycle)
        let changes = [
            ("worker.tty", role.worker.usesTerminal), ("worker.stdin", role.worker.takesInput),
            ("worker.reports", role.worker.reports), ("after", !role.after.isEmpty),
            ("wire", plan.wire != defaults.wire), ("power_cuts", plan.allowsPowerCuts),
            ("ui", plan.pagePort != nil && plan.pagePort != plan.basePort || plan.pageAccess != defaults.pageAccess),
            ("logs", plan.logs != defaults.logs),
            ("restart.policy", lifecycle.restart != defaults.lifecycle.restart),
            ("restart.backoff", lifecycle.backoff != defaults.lifecycle.backoff),
            ("restart.limit", lifecycle.limit != defaults.lifecycle.limit),
            ("stop.signal", lifecycle.stop.signal != defaults.lifecycle.stop.signal),
            ("health", lifecycle.health != defaults.lifecycle.health), ("health.ready", role.readiness != nil),
            ("mesh.links", plan.mesh.links != defaults.mesh.links),
            ("mesh.start", plan.mesh.start != defaults.mesh.start),
        ]
        return changes.filter(\.1).map(\.0)
    }
}
