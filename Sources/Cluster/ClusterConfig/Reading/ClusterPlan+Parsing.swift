import JSON
import Supervision
import YAML

// `ClusterPlan.parse` has YAML build a tree, and then reads it with these parts.
//
//     Shorthands         rewrites the forms of Compose, such as a command in one text
//     Variables          replaces `${NAME}` in the values, from the shell and the EnvironmentFiles
//     ScriptCheck        finds the unset variables in scripts, which the node's shell replaces
//     ShellLexer         finds the quotes and variables in a text, for these three and for `init --from`
//     ConfigSection      reads one mapping, and checks each value against a ConfigValueKind
//     ConfigProblems     collects all errors, so that the user sees them at once; NearestName suggests keys
//     ConfigSchema       records what the sections are asked for, and makes a JSON Schema of it
//     PlaceholderCheck   tries the placeholders of commands, variables and lists before any node starts

extension ClusterPlan {
    /// Parses and validates cluster.yaml.
    ///
    /// - Parameters:
    ///   - bytes: the whole file; an empty one gives the defaults.
    ///   - file: the name of the file in error messages.
    ///   - variables: the environment, for values such as `${NAME}`.
    ///   - defaults: the values of the keys that the file omits.
    ///   - deferred: collects the `${NAME}` references in commands and in `env`, which are then left unexpanded; nil to
    ///     expand all of them.
    ///   - isDraft: whether the text is only tried out, without the user's shell, so that variables may be unset.
    ///   - read: reads the files of `env_file`; nil to leave them unchecked.
    /// - Throws: the first syntax error, all errors in variables, or all errors in the values.
    package static func parse(
        _ bytes: Span<UInt8>,
        file: String,
        variables: [String: String],
        defaults: ClusterPlan = ClusterPlan(),
        deferring deferred: DeferredVariables? = nil,
        isDraft: Bool = false,
        read: EnvironmentFile.Reader? = nil
    ) throws(ConfigErrors) -> ClusterPlan {
        let root: YAMLNode
        do {
            root = try YAMLNode.parse(bytes)
        } catch {
            let error = ConfigError(file: file, line: error.line, column: error.column, message: error.message)
            throw ConfigErrors(list: [error])
        }
        let problems = ConfigProblems(file: file)
        let expanded = Shorthands(variables: variables, lists: root["lists"], problems: problems).expand(root)
        let files = EnvironmentFiles(root: expanded, shell: variables, read: read, isProvisional: isDraft, problems)
        // An export leaves the files, and their variables, to its target.
        if deferred == nil { files.checkVariablesAreSet() }
        // A file with an error sets no variables, and each use of one would be reported too.
        try problems.check()
        let filled = Variables.replace(in: expanded, by: files, problems, deferring: deferred)
        // Stop after errors in variables, because parsing would report each unfilled value a second time.
        try problems.check()
        var plan = ClusterPlan(filled, defaults: defaults, problems)
        try problems.check()
        if let read, deferred == nil { ScriptCheck(root: expanded, plan: plan, files: files, read: read).run(problems) }
        try problems.check()
        plan.variableNames = Variables.names(in: root).union(files.variableNames)
        files.warnOfLostVariables(in: plan)
        files.warnOfVariablesOfOtherRoles()
        RoleHostCheck(plan: plan, files: files).run()
        plan.warnings = problems.warnings
        return plan
    }

    package static func parse(
        _ text: String,
        file: String,
        variables: [String: String]
    ) throws(ConfigErrors) -> ClusterPlan {
        let bytes = Array(text.utf8)
        return try parse(bytes.span, file: file, variables: variables)
    }

    /// The JSON Schema of cluster.yaml.
    package static var schema: JSONValue {
        let schema = ConfigSchema(allowsVariables: true)
        schema.read(samples: [
            "{ui: on, maelstrom: echo, lists: {a: {}}, overrides: {node-1: {env: {A: a}}}}",
            "{ui: {}, maelstrom: {}, network: {regions: []}, worker: {env: {A: a}, ports: {a: 1}}}",
            "{sources: a, allow_outside: a, roles: {a: {after: a, sources: a}}}",
            "{roles: {a: {env: {A: a}, ports: {a: 1}}}}",
            "{todo: a, worker: {env_file: a, publish: 1}, roles: {a: {todo: a, env_file: a, publish: 1}}}",
        ]) { _ = ClusterPlan($0, defaults: ClusterPlan(), $1) }
        var defaults = ClusterPlan()
        defaults.maelstrom = MaelstromPlan(.echo)
        defaults.lists["a"] = NodeList()
        defaults.overrides[.first] = NodeOverride()
        return schema.document(title: "cluster.yaml", defaults: defaults.json)
    }

    /// Reads a substitute for a node's command from another file, with the same variables and placeholders.
    ///
    /// - Parameter role: the role whose command it replaces; nil for `worker.command`.
    package func workerCommand(
        _ key: String,
        in section: ConfigSection,
        of role: RolePlan?,
        variables: [String: String]
    )
        -> [String]?
    {
        guard let written = section.node(key) else { return nil }
        let role = role ?? allRoles.first { $0.worker.command == worker.command } ?? largestRole
        let filled = Variables.replace(inCommand: written, of: role.worker, by: variables, section.problems)
        var placeholders = PlaceholderCheck(self, section.problems)
        placeholders.check(filled, of: sample(of: role))
        return section.replacing(key, by: filled).command(key)
    }

    /// Returns the first node of a role, or the one that `add` would make if it has none.
    package func sample(of role: RolePlan) -> NodeSettings {
        let before = roles.prefix { $0.name != role.name }.reduce(0) { $0 + $1.nodes }
        return node(NodeName((role.nodes == 0 ? nodes : before) + 1), as: role.name.map { NodeRole($0, index: 1) })
    }

    private static let keys: ConfigKeys = [
        ("name", "The name of the cluster."),
        ("nodes", "How many nodes `up` starts."),
        ("base_port", "Node N listens on this port plus N."),
        ("hosts", "With separate, each node has an address of its own, so all may use the same ports."),
        ("template", "The folder that each node's folder is copied from, or node-1, or none, or a list of files."),
        ("sources", "The files, folders and patterns that the nodes depend on. A pattern that begins with ! excludes."),
        (
            "keep_data",
            "The nodes keep their folders through `down`. Only `down --volumes` and `remove --force` delete them."
        ),
        ("worker", "What every node runs."),
        ("roles", "Several kinds of node, by their names. Each takes the keys of worker, and more."),
        ("lists", "Lists of the nodes, for placeholders such as {{list.members}}."),
        ("wire", "Whether traffic passes through the wire, which shows messages and applies faults."),
        ("ui", "The page that shows the mesh in a browser."),
        ("restart", "What happens when a process ends by itself."),
        ("stop", "How a node is stopped."),
        ("health", "When a node is ready, and when it hangs."),
        ("hooks", "Commands that run when the cluster changes."),
        ("logs", "How much of each log is kept."),
        ("mesh", "How the nodes are linked."),
        ("network", "The distances between the nodes, and their uplinks."),
        ("overrides", "Settings of single nodes, under names such as node-4."),
        ("power_cuts", "Allows `kill --power`, which loses what a node has not synchronised."),
        ("signal_guard", "Which programs are traced, so that signals cannot make their intercepted calls fail."),
        ("allow_outside", "The paths and addresses outside the cluster that sealed nodes, jobs and hooks may use."),
        ("maelstrom", "The nodes speak Maelstrom's protocol on standard input and output."),
        ConfigSection.gapKey,
    ]

    private init(_ root: YAMLNode, defaults: ClusterPlan, _ problems: ConfigProblems) {
        self = defaults
        let file = ConfigSection(root, keys: Self.keys, problems: problems)
        name = file.value("name", as: .clusterName, default: name)
        nodes = file.value("nodes", as: .integer(1...ConfigLimits.nodes), default: nodes)
        basePort = file.value("base_port", as: .integer(ConfigLimits.basePort), default: basePort)
        hosts = file.value("hosts", as: .oneOf, default: hosts)
        template = file.template(default: template)
        sources = file.sources()
        keepsData = file.value("keep_data", as: .boolean)
        worker = WorkerPlan(in: file.section("worker", keys: WorkerPlan.keys), defaults: worker)
        wire = file.value("wire", as: .oneOf, default: wire)
        signalGuard = file.value("signal_guard", as: .oneOf, default: signalGuard)
        allowedOutside = file.oneOrMore("allow_outside").compactMap {
            ConfigValueKind.outsideEntry.read($0, path: "allow_outside", problems)
        }
        allowsPowerCuts = file.value("power_cuts", as: .boolean, default: allowsPowerCuts)
        if allowsPowerCuts, wire == .off {
            let message =
                "power_cuts does not work with `wire: off`, because the supervisor has to see the nodes' calls of "
                + "fsync; delete `wire: off`"
            problems.report(message, at: file.position(of: "wire"))
        }
        let health = file.section("health", keys: HealthPolicy.keys)
        lifecycle = LifecyclePolicy(in: file, health: health, defaults: LifecyclePolicy())
        readiness = health.command("ready", example: "[etcdctl, endpoint, health]")
        hooks = HookPlan(in: file)
        roles = RolePlan.all(in: file, defaults: unnamedRole)
        countNodes(ofRolesIn: file)
        if hosts == .shared, worker.port == nil { countUpPortsOfSingleNodes() }
        lists = NodeList.all(in: file, roles: roleNames)
        (pagePort, pageAccess) = file.page(basePort: basePort, named: derivedPortCount)
        logs = LogPolicy(in: file)
        mesh = MeshPolicy(in: file, basePort: basePort)
        network = NetworkPlan(in: file)
        overrides = NodeOverride.all(in: file, basePort: basePort, hasRoles: !roles.isEmpty)
        maelstrom = MaelstromPlan(in: file)
        checkMaelstrom(file)
        checkPorts(file)
        if hosts == .separate, wire == .off {
            let message =
                "`hosts: separate` does not work with `wire: off`, "
                + "because the supervisor has to translate the nodes' addresses; delete `wire: off`"
            file.problems.report(message, at: file.position(of: "wire"))
        }
        for role in allRoles {
            checkHosts(of: role, file)
            checkInitHook(of: role, file)
            checkSurroundings(of: role, file)
            warnOfPipeline(in: role, file)
        }
        checkNetwork(file)
        checkOwnPorts(file)
        checkPublishedPorts(file)
        checkKnownPeers(file)
        checkNodeID(file)
        checkValidator(file)
        checkBuildHook(file)
        var placeholders = PlaceholderCheck(self, file.problems)
        placeholders.check(file)
        file.reportGaps()
    }

    /// Lets a role with one node have a `port` on a shared host. Nodes that are added to it take the next numbers.
    private mutating func countUpPortsOfSingleNodes() {
        for index in roles.indices where roles[index].nodes < 2 {
            if let port = roles[index].worker.port.take() { roles[index].worker.portByIndex = Progression(first: port) }
        }
    }

    private func checkPorts(_ file: ConfigSection) {
        let names = derivedPortCount
        let last = basePort + names * NamedPort.distance + nodes
        if names > 0, last > ConfigLimits.port,
            let role = allRoles.first(where: { $0.worker.derivedPortCount == names })
        {
            file.problems.report(
                "named ports are \(NamedPort.distance) apart, so '\(role.worker.ports[names - 1])' of node-\(nodes) would be "
                    + "\(last), and the highest port is \(ConfigLimits.port); set a lower base_port",
                at: file.origin(of: "ports", in: "worker", for: role).position
            )
            return
        }
        guard basePort + nodes > ConfigLimits.port else { return }
        file.problems.report(
            "node-\(nodes) would listen on port \(basePort) + \(nodes) = \(basePort + nodes); "
                + "base_port + nodes must not exceed \(ConfigLimits.port)",
            at: file.position(of: file.node("base_port") == nil ? "nodes" : "base_port")
        )
    }

    /// Reports the ports of a role that need separate hosts and lack them, or that clash on such a host.
    private func checkHosts(of role: RolePlan, _ file: ConfigSection) {
        let worker = role.worker
        guard hosts == .separate else {
            for key in [worker.port.map { _ in "port" }, worker.portNumbers.isEmpty ? nil : "ports"].compactMap(\.self)
            {
                let (path, position) = file.origin(of: key, in: "worker", for: role)
                let message =
                    "\(path) gives all nodes the same port, so each node needs its own IP address; "
                    + "add `hosts: separate`"
                let other = ". Or give each node its own port with: port: \"\(Progression(first: worker.port ?? 0))\""
                file.problems.report(message + (key == "port" && path.hasPrefix("roles.") ? other : ""), at: position)
            }
            return
        }
        var usual = sample(of: role)
        usual.port = usual.usualPort ?? usual.port
        let ports = usual.listeningPorts
        let (path, position) = file.origin(of: "ports", in: "worker", for: role)
        if Set(ports).count < ports.count {
            file.problems.report(
                "\(path) has the same port twice; expected a different port for each name",
                at: position
            )
        } else if worker.port != nil, let highest = ports.max(), highest > ConfigLimits.port {
            let message = "a port in \(path) would be \(highest); give each port a number, as in {client: 2379}"
            file.problems.report(message, at: position)
        }
    }

    private func checkOwnPorts(_ file: ConfigSection) {
        for own in Set(overrides.keys).union(nodeNames).sorted().filter({ ownPort(of: $0) != nil }).map(node) {
            guard let message = portClash(of: own, among: nodeNames.map(node)) else { continue }
            let written =
                file.node("overrides")?[own.name.text]?["port"] ?? file.node("roles")?[own.role?.name ?? ""]?["port"]
            file.problems.report(message, at: written?.position ?? file.position)
        }
    }

    /// Reports a `NODE_ID` that no node would get: the daemon knows the built-in ones by it.
    private func checkNodeID(_ file: ConfigSection) {
        guard !runsOwnPrograms else { return }
        let sections =
            [file.node("worker")] + ["roles", "overrides"].flatMap { file.node($0)?.entries ?? [] }.map(\.value)
        for value in sections.compactMap({ $0?["env"]?["NODE_ID"] }) {
            file.problems.report(
                "NODE_ID cannot be set for the built-in node: it is always the node's name",
                at: value.position
            )
        }
    }

    /// Reports a validator that no node would run. The user would believe that transactions are checked.
    private func checkValidator(_ file: ConfigSection) {
        guard let written = file.node("mesh")?["validate"], mesh.validator != nil,
            !(allRoles.map(\.worker.command) + overrides.values.compactMap(\.command)).contains(NodeProgram.builtIn)
        else { return }
        file.problems.report(
            "mesh.validate works only with the built-in node, and no node runs that; delete the key",
            at: written.position
        )
    }

    private func checkInitHook(of role: RolePlan, _ file: ConfigSection) {
        guard let command = role.hooks.commands[.initialise] else { return }
        let position = file.origin(of: "init", in: "hooks", for: role).position
        if command.contains(where: { sample(of: role).values(among: []).usesIDs($0) }) {
            let message = "hooks.init prints the ids, so it cannot use {{id}}, or a list or variable that contains it; "
            file.problems.report(message + "use them in worker.command, a template or a later hook", at: position)
        }
        if original != nil {
            let message =
                "hooks.init cannot run while node-1 is the template, "
                + "because the other nodes would get copies of its keys; "
            file.problems.report(message + "move node-1 to templates/node", at: position)
        }
    }

    private func checkBuildHook(_ file: ConfigSection) {
        // Braces that are no placeholder stay as they are, as in `go list -f {{.Dir}}`.
        guard let command = hooks.build, (try? node(.first).values(among: [node(.first)]).fill(command)) != command
        else {
            return
        }
        file.problems.report(
            "hooks.build runs once for all nodes, so it cannot use placeholders; "
                + "use them in hooks.init or worker.command",
            at: file.node("hooks")?["build"]?.position ?? file.position
        )
    }

    /// Reports known peers that are private and so cannot be dialled. Those of the default list are skipped silently.
    private func checkKnownPeers(_ file: ConfigSection) {
        guard let list = file.node("mesh")?["known_peers"], list.items != nil else { return }
        for name in mesh.knownPeers where overrides[name]?.canBeDialled == false {
            let override = "overrides.\(name)"
            let effect = overrides[name]?.nat == nil ? "makes it private" : "puts it behind a NAT"
            file.problems.report(
                "mesh.known_peers lists node \(name.number), but \(override) \(effect); expected a public node",
                at: list.position
            )
        }
    }
}

extension YAMLNode {
    /// Returns the value under a key of a mapping.
    package subscript(key: String) -> YAMLNode? { entries?.first { $0.key == key }?.value }
}

extension ConfigSection {
    /// Returns where the value stands that a role has for a key of a section: in the role, or else in that section.
    func origin(of key: String, in section: String, for role: RolePlan) -> (path: String, position: YAMLPosition) {
        let (own, path) = (role.name.flatMap { node("roles")?[$0] }, section == "worker" ? key : "\(section).\(key)")
        if let name = role.name, let value = (section == "worker" ? own : own?[section])?[key] {
            return ("roles.\(name).\(path)", value.position)
        }
        return ("\(section).\(key)", node(section)?[key]?.position ?? position)
    }

    private static let pageKeys: ConfigKeys = [
        ("port", "The port of the page; base_port unless you set it."),
        ("listen", "With all, a browser outside a container reaches the page."),
        ("origins", "Where else browsers find the page, such as https://mesh.example.org."),
    ]

    /// Returns what the key `ui` sets: `on`, `off` or a mapping.
    ///
    /// - Parameters:
    ///   - basePort: the default, since nodes have the ports above it.
    ///   - named: the number of named ports per node.
    fileprivate func page(basePort: Int, named: Int) -> (port: Int?, access: PageAccess) {
        var access = PageAccess()
        guard let node = node("ui") else { return (basePort, access) }
        if case .scalar(let scalar) = node.content, scalar.resolved != .null {
            record(.scalar(.words(["on", "off"])), of: "ui")
            if scalar.word == "off" { return (nil, access) }
            if scalar.word != "on" {
                let expected = "expected on, off or a port such as {port: 8080}"
                problems.report("ui is '\(scalar.text.abridged)'; \(expected)", at: node.position)
            }
            return (basePort, access)
        }
        let section = section("ui", keys: Self.pageKeys)
        access.listen = section.value("listen", as: .oneOf, default: access.listen)
        access.origins = section.list("origins", of: .origin, example: "[https://example.org]", default: [])
        return (section.pagePort(basePort: basePort, named: named), access)
    }

    private func pagePort(basePort: Int, named: Int) -> Int {
        let port = value("port", as: .integer(1...ConfigLimits.port), default: basePort)
        let nodes = NodeName.numbers(basePort: basePort, named: named)
        let (first, last) = (basePort + 1, basePort + named * NamedPort.distance + nodes.upperBound)
        if (first...last).contains(port) {
            let name = NodeName((port - first) % NamedPort.distance + 1)
            problems.report(
                "ui.port \(port) conflicts with a port of \(name); "
                    + "expected a port outside \(first) to \(last), which are reserved for nodes",
                at: position(of: "port")
            )
        }
        return port
    }
}

extension LogPolicy {
    private static let keys: ConfigKeys = [
        ("max_size", "The size at which a log is rotated."),
        ("keep", "How many rotated parts stay."),
    ]

    fileprivate init(in file: ConfigSection) {
        self.init()
        let section = file.section("logs", keys: Self.keys)
        maxSizeBytes = section.value("max_size", as: .byteSize(ConfigLimits.logSize), default: maxSizeBytes)
        keep = section.value("keep", as: .integer(ConfigLimits.rotatedLogs), default: keep)
    }
}

extension MeshPolicy {
    private static let keys: ConfigKeys = [
        ("known_peers", "The numbers of the nodes that every node dials first."),
        ("topology", "With partial, a built-in node links with about `degree` others."),
        ("degree", "How many peers a node of a partial mesh has."),
        ("durability", "With strict, every node syncs a transaction to the disk before anybody can read it."),
        ("validate", "A command that accepts or rejects each transaction before a built-in node stores it."),
        ("allowed_origins", "The web pages that may talk to the nodes."),
        ("links", "Which links your programs make. The mesh is formed when these exist."),
        ("start", "The order in which the nodes start."),
    ]

    fileprivate init(in file: ConfigSection, basePort: Int) {
        self.init()
        let section = file.section("mesh", keys: Self.keys)
        let number = ConfigValueKind.integer(NodeName.numbers(basePort: basePort))
        let numbers = section.list("known_peers", of: number, example: "[1, 3]", default: knownPeers.map(\.number))
        knownPeers = numbers.map { NodeName($0) }
        topology = section.value("topology", as: .oneOf, default: topology)
        degree = section.value("degree", as: .integer(Self.degrees), default: degree)
        durability = section.value("durability", as: .oneOf, default: durability)
        validator = section.command("validate", example: "[python3, validate.py]")
        links = section.value("links", as: .oneOf, default: links)
        start = section.value("start", as: .oneOf, default: start)
        let origins = "[https://example.org]"
        allowedOrigins = section.list("allowed_origins", of: .origin, example: origins, default: allowedOrigins)
        var seen: Set<Int> = []
        for item in section.node("known_peers")?.items ?? [] {
            guard case .scalar(let scalar) = item.content, case .integer(let number) = scalar.resolved,
                !seen.insert(number).inserted
            else { continue }
            let message = "mesh.known_peers lists node \(number) twice; expected distinct numbers"
            section.problems.report(message, at: item.position)
        }
    }
}

extension ConfigValueKind<String> {
    fileprivate static var clusterName: Self {
        let schema = ConfigSchema.Scalar.string(pattern: "[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")
        let expectation = "1 to 63 lowercase letters, digits and '-', with no '-' at either end"
        return string(expectation, schema: schema) { text in
            let isAllowed = text.utf8.allSatisfy { byte in
                (UInt8(ascii: "a")...UInt8(ascii: "z")).contains(byte)
                    || (UInt8(ascii: "0")...UInt8(ascii: "9")).contains(byte) || byte == UInt8(ascii: "-")
            }
            return isAllowed && (1...63).contains(text.utf8.count) && !text.hasPrefix("-") && !text.hasSuffix("-")
        }
    }

    /// A folder other than the cluster's directory and those above it, whose copy in a node's folder would contain
    /// itself.
    static var folder: Self {
        string("the path of a folder, such as templates/node") { text in
            let hasName = text.split(separator: "/").contains { $0 != "." && $0 != ".." }
            return hasName && !text.unicodeScalars.contains { $0.value < 0x20 || $0.value == 0x7F }
        }
    }

    /// An origin as browsers send it (RFC 6454, section 6.2), except `null`: any local file and any sandboxed page can
    /// claim that.
    fileprivate static var origin: Self {
        let schema = ConfigSchema.Scalar.string(pattern: #"https?://[a-z0-9.:\[\]-]+"#)
        return string("an origin such as https://example.org or http://localhost:8080", schema: schema) { text in
            let scheme = ["https://", "http://"].first { text.hasPrefix($0) }
            guard let host = scheme.map({ text.dropFirst($0.count) }), !host.isEmpty else { return false }
            return host.utf8.allSatisfy { byte in
                switch Unicode.Scalar(byte) {
                case "a"..."z", "0"..."9", "-", ".", ":", "[", "]": true
                default: false
                }
            }
        }
    }
}
