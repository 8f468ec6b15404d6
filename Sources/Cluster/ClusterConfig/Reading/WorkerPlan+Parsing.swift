import Supervision
import YAML

// The keys that say what a node runs: `worker`, the `lists` in its command, and `overrides`.

extension WorkerPlan {
    static let keys: ConfigKeys = [
        ("command", "The program and its arguments, which may contain placeholders such as {{port}}."),
        ("env", "Environment variables of every node."),
        ("env_file", "Files with further variables, such as .env."),
        ("directory", "The working directory, relative to cluster.yaml, instead of the node's folder."),
        ("hostname", "The host name with separate hosts, instead of node-N."),
        ("publish", "Ports of this machine that lead to the node, such as \"8004:8000\"."),
        ("port", "The port of every node, with separate hosts. In a role, it may be a formula like {{index + 8000}}."),
        ("ports", "The names of further ports; with separate hosts also a mapping to their numbers."),
        ("tty", "Gives a terminal to a program that otherwise holds back its output."),
        ("stdin", "Programs read what you type in `supervisor attach`."),
        ("reports", "Programs report their links and messages themselves."),
    ]

    /// - Parameter section: `worker`, or a role.
    init(in section: ConfigSection, defaults: WorkerPlan) {
        self = defaults
        let path = section.path(of: "ports")
        command = section.command() ?? command
        environment.merge(section.environment()) { _, own in own }
        environmentFiles += section.oneOrMore("env_file").compactMap {
            ConfigValueKind.path.read($0, path: section.path(of: "env_file"), section.problems)
        }
        directory = section.value("directory", as: .path) ?? directory
        hostName = section.value("hostname", as: .string("a host name such as db1") { !$0.isEmpty }) ?? hostName
        if section.node("ports") != nil { portNumbers = [:] }
        let number = ConfigValueKind.integer(1...ConfigLimits.port)
        if section.path != "worker" {
            section.record(.scalar(.string(pattern: #"\{\{ *index[ 0-9*+-]*\}\}"#)), of: "port")
        }
        portByIndex = section.path == "worker" ? nil : section.node("port")?.text.flatMap { Progression(ofPorts: $0) }
        port = portByIndex == nil ? section.value("port", as: number) ?? port : nil
        if case .mapping(let entries) = section.node("ports")?.content {
            ports = entries.map(\.key)
            if let sample = ports.first {
                section.record(.mapping(keys: PlaceholderName.pattern, sample: sample, allowsNull: false), of: "ports")
            }
            for entry in entries {
                portNumbers[entry.key] = number.read(
                    entry.value,
                    path: "\(path).\(entry.key.abridged)",
                    section.problems
                )
                if PlaceholderName.isValid(entry.key) { continue }
                let message =
                    "'\(entry.key.abridged)' in \(path) is not a name; expected \(PlaceholderName.expectation)"
                section.problems.report(message, at: entry.keyPosition)
            }
        } else {
            ports = section.list("ports", of: .portName, example: "[client, admin]", default: ports)
        }
        publish = PublishedPort.all(in: section, portNames: ports) ?? publish
        usesTerminal = section.value("tty", as: .boolean, default: usesTerminal)
        takesInput = section.value("stdin", as: .boolean, default: takesInput)
        reports = section.value("reports", as: .boolean, default: reports)
        if Set(ports).count < ports.count {
            section.problems.report("\(path) has a name twice", at: section.position(of: "ports"))
        }
        if ports.count > ConfigLimits.namedPorts {
            let message = "\(path) has \(ports.count) names; expected at most \(ConfigLimits.namedPorts)"
            section.problems.report(message, at: section.position(of: "ports"))
        }
    }
}

extension NodeList {
    private static let keys: ConfigKeys = [
        ("of", "Which nodes the list contains."),
        ("role", "The role to which the list is limited."),
        ("each", "The text for one node, such as {{address}}."),
        ("join", "What stands between two texts. Without it, the list is a JSON array."),
    ]

    static func all(in file: ConfigSection, roles: [String]) -> [String: NodeList] {
        guard
            let entries = file.mapping(
                "lists",
                keys: PlaceholderName.pattern,
                example: #"members: {each: "{{address}}"}"#
            )
        else { return [:] }
        var lists: [String: NodeList] = [:]
        for entry in entries {
            if !PlaceholderName.isValid(entry.key) {
                let message = "'\(entry.key.abridged)' in lists is not a name; expected \(PlaceholderName.expectation)"
                file.problems.report(message, at: entry.keyPosition)
            }
            lists[entry.key] = NodeList(entry, roles: roles, file.problems)
        }
        return lists
    }

    private init(_ entry: YAMLEntry, roles: [String], _ problems: ConfigProblems) {
        self.init()
        let path = "lists.\(entry.key.abridged)"
        let section = ConfigSection(entry.value, path: path, keys: Self.keys, problems: problems)
        members = section.value("of", as: .oneOf, default: members)
        role = section.value("role", as: .role(among: roles))
        each = section.value("each", as: .verbatim, default: each)
        separator = section.value("join", as: .text)
        if section.requiredKey(among: ["each"]) == nil, entry.value.entries != nil {
            problems.report(
                "\(path) lacks the key 'each', which says how every node is written in the list; "
                    + "for example, add each: \"{{address}}\"",
                at: section.position
            )
        }
    }
}

extension NodeOverride {
    /// Returns the overrides by node number.
    static func all(in file: ConfigSection, basePort: Int, hasRoles: Bool) -> [NodeName: NodeOverride] {
        guard let entries = file.mapping("overrides", keys: "node-[1-9][0-9]*", example: "node-4: {public: false}")
        else { return [:] }
        let numbers = NodeName.numbers(basePort: basePort)
        var overrides: [NodeName: NodeOverride] = [:]
        for entry in entries {
            let override = NodeOverride(entry, hasRoles: hasRoles, file.problems)
            if let name = NodeName(text: entry.key), numbers.contains(name.number) {
                overrides[name] = override
            } else {
                let found = "unknown node '\(entry.key.abridged)' in overrides"
                file.problems.report("\(found); expected node-1 to node-\(numbers.upperBound)", at: entry.keyPosition)
            }
        }
        return overrides
    }

    static let networkKeys: ConfigKeys = [
        ("public", "With false, the node accepts no connections and only dials."),
        ("websocket", "With false, the node speaks only HTTP."),
        ("nat", "The kind of NAT that the node is behind. It needs separate hosts."),
        ("region", "The node's region, instead of its turn in network.regions."),
        ("uplink", "The node's rate for sending, instead of network.uplink."),
        ("downlink", "The node's rate for receiving, instead of network.downlink."),
    ]
    private static let programKeys: ConfigKeys = [
        ("command", "The program and its arguments, instead of worker.command."),
        ("env", "Environment variables that override worker.env."),
        ("port", "The node's port. Its named ports do not move."),
    ]

    private init(_ entry: YAMLEntry, hasRoles: Bool, _ problems: ConfigProblems) {
        let keys = Self.networkKeys[..<2] + Self.programKeys + Self.networkKeys[2...]
        let section = ConfigSection(
            entry.value,
            path: "overrides.\(entry.key.abridged)",
            keys: Array(keys),
            problems: problems
        )
        self.init(networkIn: section, default: hasRoles ? nil : true)
        port = section.value("port", as: .integer(1...ConfigLimits.port))
        command = section.command()
        environment = section.environment()
    }

    /// - Parameter fallback: the value of `public` and `websocket` if the section omits them.
    init(networkIn section: ConfigSection, default fallback: Bool?) {
        self.init()
        let (path, problems) = (section.path, section.problems)
        isPublic = section.value("public", as: .boolean) ?? fallback
        usesWebSocket = section.value("websocket", as: .boolean) ?? fallback
        nat = section.value("nat", as: .oneOf)
        region = section.value("region", as: .oneOf)
        uplinkBytesPerSecond = section.value("uplink", as: .rate)
        downlinkBytesPerSecond = section.value("downlink", as: .rate)
        if nat != nil, usesWebSocket == false {
            let message =
                "\(path) has both `nat` and `websocket: false`, so no node could reach it; delete one of the two"
            problems.report(message, at: section.position(of: "websocket"))
        } else if isPublic == false, usesWebSocket == false {
            problems.report(
                "\(path) has both `public: false` and `websocket: false`, so no node could reach it; "
                    + "delete one of the two",
                at: section.position(of: "websocket")
            )
        }
    }
}

extension ConfigSection {
    /// Variables that the supervisor sets itself, and what to write instead.
    static let reservedVariables = [
        "PORT":
            "the supervisor sets it to the node's port. "
            + "To change that port, use base_port, worker.port or overrides.node-N.port",
        "PUBLIC": "write overrides: {node-N: {public: false}}",
        "WEBSOCKET": "write overrides: {node-N: {websocket: false}}",
    ]

    private static var variablePattern: String {
        "(?!(\(reservedVariables.keys.sorted().joined(separator: "|")))$)[A-Za-z_][A-Za-z0-9_]*"
    }

    /// Returns the environment variables under the key `env`.
    fileprivate func environment() -> [String: String] {
        record(.list(of: .string(pattern: "\(Self.variablePattern)(=[\\s\\S]*)?")), of: "env")
        guard let entries = mapping("env", keys: Self.variablePattern, example: "{LOG_LEVEL: info}") else {
            return [:]
        }
        let path = path(of: "env")
        var environment: [String: String] = [:]
        for entry in entries {
            let name = entry.key.abridged
            environment[entry.key] = ConfigValueKind.verbatim.read(entry.value, path: "\(path).\(name)", problems)
            if let reason = Self.reservedVariables[entry.key] {
                problems.report("\(path).\(name) cannot be set: \(reason)", at: entry.keyPosition)
            } else if !EnvironmentName.isValid(entry.key) {
                let expected = "expected letters, digits and '_', not beginning with a digit"
                problems.report("'\(name)' in \(path) is not a variable name; \(expected)", at: entry.keyPosition)
            }
        }
        return environment
    }
}

/// The rule for names of ports and lists. Placeholders contain them, and environment variables those of ports.
private enum PlaceholderName {
    static let expectation = "a name made of lowercase letters, digits and '_', beginning with a letter"
    private static let maxLength = 32
    static var pattern: String { "[a-z][a-z0-9_]{0,\(maxLength - 1)}" }

    static func isValid(_ name: String) -> Bool {
        let isAllowed = name.unicodeScalars.allSatisfy { scalar in
            switch scalar {
            case "a"..."z", "0"..."9", "_": true
            default: false
            }
        }
        return isAllowed && name.count <= maxLength && name.first?.isLetter == true
    }
}

extension ConfigValueKind<String> {
    fileprivate static var portName: Self {
        var kind = string(
            PlaceholderName.expectation,
            schema: .string(pattern: PlaceholderName.pattern),
            where: PlaceholderName.isValid
        )
        kind.hint = { [usual = kind.hint] scalar in
            scalar.text.contains(":") ? "to reach a node at a port of this machine, write `publish`" : usual(scalar)
        }
        return kind
    }

    fileprivate static var path: Self { string("a path") { !$0.isEmpty && !$0.utf8.contains(0) } }

    /// Any text, which may be empty.
    fileprivate static var text: Self {
        Self(expectation: "a text in quotes") {
            .any
        } parse: {
            $0.resolved == .null ? nil : $0.text
        }
    }
}
