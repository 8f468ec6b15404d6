import Supervision
import YAML

extension RolePlan {
    private static let keys: ConfigKeys =
        [
            ("nodes", "How many nodes of this role `up` starts."),
            ("after", "The roles whose nodes have to be ready before this one first starts."),
            (
                "job",
                "The nodes run to their end before later roles start: `once` in a new cluster, `always` at every `up`."
            ),
            ("template", "The folder that each node's folder is copied from, or none, or a list of files."),
            (
                "sources",
                "The files, folders and patterns that the nodes depend on. A pattern that begins with ! excludes."
            ),
            (
                "keep_data",
                "The nodes keep their folders through `down`. Only `down --volumes` and `remove --force` delete them."
            ),
            ("restart", "What happens when a process ends by itself."),
            ("stop", "How a node is stopped."),
            ("health", "When a node is ready, and when it hangs."),
            ("hooks", "Commands that run in the nodes of this role."),
        ] + WorkerPlan.keys + NodeOverride.networkKeys + [ConfigSection.gapKey]

    /// Reads the section `roles`.
    ///
    /// - Parameter defaults: the keys outside of it.
    static func all(in file: ConfigSection, defaults: RolePlan) -> [RolePlan] {
        let entries = file.mapping("roles", keys: RoleName.pattern, example: "peer: {nodes: 3}") ?? []
        for entry in entries where !RoleName.isValid(entry.key) {
            let problem =
                RoleName.isWellFormed(entry.key)
                ? "is a reserved word; choose another name"
                : "is not a name; expected \(RoleName.expectation)"
            file.problems.report("'\(entry.key.abridged)' in roles \(problem)", at: entry.keyPosition)
        }
        let times = HealthPolicy(in: file.section("health", keys: HealthPolicy.keys), defaults: HealthPolicy())
        var roles = entries.map { RolePlan($0, among: entries.map(\.key), defaults: defaults, times, file.problems) }
        for (entry, role) in zip(entries, roles)
        where role.isBuiltIn && !roles.allSatisfy(\.isBuiltIn) && entry.value["command"] == nil {
            let advice = "if that is what you want, write `command: [\(NodeProgram.builtInName)]`"
            file.problems.warn(
                "the role `\(entry.key)` has no command, so it runs the built-in node; \(advice)",
                at: entry.keyPosition
            )
        }
        let after = Dictionary(zip(entries.map(\.key), roles.map(\.after))) { first, _ in first }
        var inCycles: Set<String> = []
        for (index, entry) in entries.enumerated() {
            let paths = paths(from: entry.key, along: after)
            roles[index].prerequisites = Set(paths.keys)
            guard let cycle = paths[entry.key], !inCycles.contains(entry.key) else { continue }
            inCycles.formUnion(cycle)
            file.problems.report(
                "the roles wait for each other: \(cycle.joined(separator: " after ")); delete one of these from `after`",
                at: entry.value["after"]?.position ?? entry.keyPosition
            )
        }
        return roles
    }

    /// Returns the shortest path to each role that one comes after.
    private static func paths(from start: String, along after: [String: [String]]) -> [String: [String]] {
        var paths: [String: [String]] = [:]
        var queue = [(role: start, path: [start])][...]
        while let (role, path) = queue.popFirst() {
            for next in after[role] ?? [] where paths[next] == nil {
                paths[next] = path + [next]
                queue.append((next, path + [next]))
            }
        }
        return paths
    }

    private init(
        _ entry: YAMLEntry,
        among names: [String],
        defaults: RolePlan,
        _ healthTimes: HealthPolicy,
        _ problems: ConfigProblems
    ) {
        self = defaults
        let section = ConfigSection(
            entry.value,
            path: "roles.\(entry.key.abridged)",
            keys: Self.keys,
            problems: problems
        )
        name = entry.key
        nodes = section.value("nodes", as: .integer(0...ConfigLimits.nodes), default: 1)
        let role = ConfigValueKind.role(among: names)
        after = section.oneOrMore("after").compactMap { role.read($0, path: section.path(of: "after"), problems) }
        template = section.template(default: template)
        sources = section.sources() ?? sources
        keepsData = section.value("keep_data", as: .boolean) ?? keepsData
        worker = WorkerPlan(in: section, defaults: worker)
        let health = section.section("health", keys: HealthPolicy.keys)
        lifecycle = LifecyclePolicy(in: section, health: health, times: healthTimes, defaults: lifecycle)
        readiness = health.command("ready", example: "[etcdctl, endpoint, health]") ?? readiness
        hooks = HookPlan(inRole: section, defaults: hooks)
        network = NodeOverride(networkIn: section, default: true)
        job = Self.jobKind(in: section)
        if isJob { becomeJob(section) }
        section.reportGaps()
    }

    /// Reads the key `job`, which takes a word or `false`. Returns nil for a server.
    private static func jobKind(in section: ConfigSection) -> JobKind? {
        section.record(.scalar(.onlyFalse), of: "job")
        let choice =
            "write `once` for a job that may overwrite data, such as a seed, and it runs only when `up` creates the "
            + "cluster; write `always` for a job that is safe to repeat, such as a migration, and it runs at every `up`"
        let kinds = ConfigValueKind<JobKind?>(
            expectation: "once, always or false",
            schema: { .words([JobKind.once.rawValue, JobKind.always.rawValue]) },
            parse: { scalar in
                switch scalar.resolved {
                case .boolean(false): .some(nil)
                case .string(JobKind.once.rawValue): .some(.once)
                case .string(JobKind.always.rawValue): .some(.always)
                default: nil
                }
            },
            hint: { $0.resolved == .boolean(true) ? choice : $0.ambiguity }
        )
        return section.value("job", as: kinds, default: nil)
    }

    /// Drops the inherited settings that are meant for servers, and reports those that the role sets itself.
    private mutating func becomeJob(_ section: ConfigSection) {
        func refuse(_ problem: String, at node: YAMLNode?) {
            if let node { section.problems.report("\(section.path) is a job, which \(problem)", at: node.position) }
        }
        if worker.command == NodeProgram.builtIn, section.node(ConfigSection.gapKey.key) == nil {
            refuse("needs a `command`", at: section.node("job"))
        }
        if lifecycle.restart == .always {
            refuse(
                "must not restart after it has succeeded; write never or on-failure",
                at: section.node("restart")?["policy"]
            )
            lifecycle.restart = .never
        }
        if lifecycle.health != nil || section.node("health")?["ready"] != nil {
            refuse("has no health check; delete `health`", at: section.node("health"))
        }
        if !worker.publish.isEmpty { refuse("cannot publish a port; delete `publish`", at: section.node("publish")) }
        lifecycle.health = nil
        readiness = nil
        worker.publish = []
        for name in [HookPlan.Name.initialise, .adding, .added, .removed] {
            refuse("cannot have this hook; delete the hook", at: section.node("hooks")?[name.key])
            hooks.commands[name] = nil
        }
    }
}

extension ClusterPlan {
    /// Takes the number of nodes from the roles, and reports what cannot go with roles.
    mutating func countNodes(ofRolesIn file: ConfigSection) {
        guard !roles.isEmpty else { return }
        if file.node("nodes") != nil {
            let message =
                "`nodes` is not allowed at the top level if there are `roles`; "
                + "delete this line, and set `nodes` in each role"
            file.problems.report(message, at: file.position(of: "nodes"))
        }
        let total = roles.reduce(0) { $0 + $1.nodes }
        nodes = max(1, min(total, ConfigLimits.nodes))
        if nodes != total {
            let message = "the roles have \(total) nodes in total; expected 1 to \(ConfigLimits.nodes)"
            file.problems.report(message, at: file.position(of: "roles"))
        }
        if roles.contains(where: \.isJob), file.node("maelstrom") != nil {
            let message = "a cluster with maelstrom cannot have jobs; use hooks.setup instead"
            file.problems.report(message, at: file.position(of: "maelstrom"))
        }
        if ([template] + templates).contains(where: \.isOriginal) {
            let message = "node-1 cannot be a template for roles; move it to a folder such as templates/node"
            file.problems.report(message, at: file.position(of: "roles"))
        }
    }
}

extension ConfigValueKind<String> {
    package static func role(among names: [String]) -> Self {
        let expectation =
            names.isEmpty
            ? "a role, but cluster.yaml has no `roles`" : "one of the roles \(names.joined(separator: ", "))"
        return string(expectation, schema: .string(pattern: RoleName.pattern), where: names.contains)
    }
}
