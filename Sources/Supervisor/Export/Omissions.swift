import Basics
import ClusterConfig
import Supervision

extension NodeExporter {
    /// Returns a sentence for everything in cluster.yaml and the template that the export leaves to the user.
    func omissions() throws(TemplateError) -> [String] {
        try programs() + privilegedPorts() + files() + hooks() + keys() + network()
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
        let fixed = [plan.worker.port] + plan.overrides.values.map(\.port)
        let ports = (fixed.compactMap(\.self) + plan.worker.portNumbers.values).filter { $0 < 1024 }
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
        let files = template.outputPaths.filter { !known.contains($0) }
        if files.isEmpty { return [] }
        return ["template: the nodes start without its files \(ReadableText.few(files))"]
    }

    private func hooks() throws(TemplateError) -> [String] {
        var notes =
            plan.hooks.build.map { _ in ["hooks.build: run its command yourself before you copy the program"] } ?? []
        for name in HookPlan.Name.allCases {
            guard let command = plan.hooks.commands[name] else { continue }
            let time =
                switch name {
                case .initialise: "before a node first starts"
                case .ready: "when all nodes are ready"
                case .adding: "before you add a node"
                case .added: "after you have added a node"
                case .removed: "before you remove a node"
                }
            // Only the node of this hook is known now.
            let filled = name == .ready ? try self.command(command, of: 1, isInside: false) : []
            let text = filled.isEmpty ? "" : ", in node-1: \(filled.map(ReadableText.forShell).joined(separator: " "))"
            notes.append("hooks.\(name.rawValue): run its command yourself \(time)\(text)")
        }
        return notes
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
        let (defaults, lifecycle) = (ClusterPlan(), plan.lifecycle)
        let changes = [
            ("worker.tty", plan.worker.usesTerminal), ("worker.stdin", plan.worker.takesInput),
            ("worker.reports", plan.worker.reports),
            ("wire", plan.wire != defaults.wire), ("power_cuts", plan.allowsPowerCuts),
            ("ui", plan.pagePort != nil && plan.pagePort != plan.basePort || plan.pageAccess != defaults.pageAccess),
            ("logs", plan.logs != defaults.logs),
            ("restart.policy", lifecycle.restart != defaults.lifecycle.restart),
            ("restart.backoff", lifecycle.backoff != defaults.lifecycle.backoff),
            ("restart.limit", lifecycle.limit != defaults.lifecycle.limit),
            ("stop.signal", lifecycle.stop.signal != defaults.lifecycle.stop.signal),
            ("health", lifecycle.health != defaults.lifecycle.health), ("health.ready", plan.readiness != nil),
            ("mesh.links", plan.mesh.links != defaults.mesh.links),
            ("mesh.start", plan.mesh.start != defaults.mesh.start),
        ]
        let omitted = changes.filter { $0.1 && !place.supportedKeys.contains($0.0) }.map(\.0)
        return omitted.isEmpty
            ? [] : ["\(ReadableText.list(omitted)): not exported, because \(place.name) has no such setting"]
    }
}
