import JSON
import YAML

extension MaelstromPlan {
    private static let keys: ConfigKeys = [
        ("workload", "The requests that the nodes understand."),
        ("topology", "The neighbours that the workload broadcast suggests."),
        ("latency", "The mean time that a message takes."),
        ("latency_dist", "How latencies spread around their mean."),
        (
            "consistency_model",
            "The isolation level that transactions have to keep. "
                + "For the workload txn-list-append, the default is strict-serializable."
        ),
        ("first_id", "The number in the id of node-1."),
    ]

    /// Reads the key `maelstrom`, which has the name of a workload or a mapping. Returns nil if it is absent or wrong.
    init?(in file: ConfigSection) {
        guard let node = file.node("maelstrom") else { return nil }
        guard case .mapping = node.content else {
            guard let workload = file.value("maelstrom", as: ConfigValueKind<Workload>.oneOf) else { return nil }
            self.init(workload)
            return
        }
        let section = file.section("maelstrom", keys: Self.keys)
        if section.requiredKey(among: ["workload"]) == nil {
            file.problems.report("maelstrom lacks a workload, such as `workload: broadcast`", at: section.position)
        }
        self.init(section.value("workload", as: .oneOf, default: .echo))
        topology = section.value("topology", as: .oneOf, default: topology)
        latency = section.value("latency", as: .duration(Self.latencies), default: latency)
        distribution = section.value("latency_dist", as: .oneOf, default: distribution)
        isolation = section.value("consistency_model", as: .oneOf, default: isolation)
        if isolation > workload.maxIsolation {
            file.problems.report(
                "\(isolation.rawValue) is checked only with the workload \(Workload.listAppend.rawValue)",
                at: section.position(of: "consistency_model")
            )
        }
        firstID = section.value("first_id", as: .integer(0...1), default: firstID)
    }

    /// Reads what ``json`` has written.
    package init?(_ json: JSONValue) {
        let text = Array((["maelstrom": json] as JSONValue).bytes())
        let problems = ConfigProblems(file: "")
        guard let root = try? YAMLNode.parse(text.span) else { return nil }
        self.init(in: ConfigSection(root, keys: [("maelstrom", "")], problems: problems))
    }

    /// The mapping, with the keys and notations of cluster.yaml.
    package var json: JSONValue {
        [
            "workload": .string(workload.rawValue), "topology": .string(topology.rawValue),
            "latency": .string(DurationFormat.text(latency)), "latency_dist": .string(distribution.rawValue),
            "consistency_model": .string(isolation.rawValue), "first_id": .number(JSONNumber(firstID)),
        ]
    }
}

extension ClusterPlan {
    /// Reports the settings that contradict `maelstrom`.
    func checkMaelstrom(_ file: ConfigSection) {
        guard maelstrom != nil else { return }
        let report = { file.problems.report($0, at: file.position(of: "maelstrom")) }
        if (allRoles.map(\.worker.command) + overrides.values.compactMap(\.command)).contains(NodeProgram.builtIn) {
            report("the built-in node does not speak Maelstrom's protocol; name your program in worker.command")
        }
        let conflicts = [
            ("worker.tty", allRoles.contains(where: \.worker.usesTerminal)),
            ("worker.stdin", allRoles.contains(where: \.worker.takesInput)),
            ("worker.reports", allRoles.contains(where: \.worker.reports)),
            ("health.ready", allRoles.contains { $0.readiness != nil }), ("hosts", hosts == .separate),
        ]
        for (key, isSet) in conflicts where isSet {
            report(
                "\(key) cannot be combined with maelstrom, whose nodes communicate only through standard input and "
                    + "output; delete \(key)"
            )
        }
    }
}
