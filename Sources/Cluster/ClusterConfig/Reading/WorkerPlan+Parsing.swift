import Supervision
import YAML

// The keys that say what a node runs: `worker`, the `lists` in its command, and `overrides`.

extension WorkerPlan {
    private static let keys: ConfigKeys = [
        ("command", "The program and its arguments, which may contain placeholders such as {{port}}."),
        ("env", "Environment variables of every node."),
        ("port", "The port of every node, with separate hosts."),
        ("ports", "The names of further ports; with separate hosts also a mapping to their numbers."),
        ("tty", "Gives a terminal to a program that otherwise holds back its output."),
        ("stdin", "Programs read what you type in `supervisor attach`."),
        ("reports", "Programs report their links and messages themselves."),
    ]

    init(in file: ConfigSection, defaults: WorkerPlan) {
        self = defaults
        let section = file.section("worker", keys: Self.keys)
        command = section.command() ?? command
        environment = section.environment(default: environment)
        let number = ConfigValueKind.integer(1...ConfigLimits.port)
        port = section.value("port", as: number) ?? port
        if case .mapping(let entries) = section.node("ports")?.content {
            ports = entries.map(\.key)
            if let sample = ports.first {
                section.record(.mapping(keys: PlaceholderName.pattern, sample: sample, allowsNull: false), of: "ports")
            }
            for entry in entries {
                portNumbers[entry.key] = number.read(
                    entry.value,
                    path: "worker.ports.\(entry.key.abridged)",
                    file.problems
                )
                if PlaceholderName.isValid(entry.key) { continue }
                let message =
                    "'\(entry.key.abridged)' in worker.ports is not a name; expected \(PlaceholderName.expectation)"
                file.problems.report(message, at: entry.keyPosition)
            }
        } else {
            ports = section.list("ports", of: .portName, example: "[client, admin]", default: ports)
        }
        usesTerminal = section.value("tty", as: .boolean, default: usesTerminal)
        takesInput = section.value("stdin", as: .boolean, default: takesInput)
        reports = section.value("reports", as: .boolean, default: reports)
        if Set(ports).count < ports.count {
            section.problems.report("worker.ports has a name twice", at: section.position(of: "ports"))
        }
        if ports.count > ConfigLimits.namedPorts {
            let message = "worker.ports has \(ports.count) names; expected at most \(ConfigLimits.namedPorts)"
            section.problems.report(message, at: section.position(of: "ports"))
        }
    }
}

extension NodeList {
    private static let keys: ConfigKeys = [
        ("of", "Which nodes the list contains."),
        ("each", "The text for one node, such as {{address}}."),
        ("join", "What stands between two texts. Without it, the list is a JSON array."),
    ]

    static func all(in file: ConfigSection) -> [String: NodeList] {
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
            lists[entry.key] = NodeList(entry, file.problems)
        }
        return lists
    }

    private init(_ entry: YAMLEntry, _ problems: ConfigProblems) {
        self.init()
        let path = "lists.\(entry.key.abridged)"
        let section = ConfigSection(entry.value, path: path, keys: Self.keys, problems: problems)
        members = section.value("of", as: .oneOf, default: members)
        each = section.value("each", as: .verbatim, default: each)
        separator = section.value("join", as: .text)
        if section.requiredKey(among: ["each"]) == nil, entry.value.entries != nil {
            problems.report(
                "\(path) lacks the key 'each'; add the text for one node, such as each: \"{{address}}\"",
                at: section.position
            )
        }
    }
}

extension NodeOverride {
    /// Returns the overrides by node number.
    static func all(in file: ConfigSection, basePort: Int) -> [Int: NodeOverride] {
        guard let entries = file.mapping("overrides", keys: "node-[1-9][0-9]*", example: "node-4: {public: false}")
        else { return [:] }
        let numbers = NodeName.numbers(basePort: basePort)
        var overrides: [Int: NodeOverride] = [:]
        for entry in entries {
            let override = NodeOverride(entry, file.problems)
            if let number = NodeName.number(ofName: entry.key), numbers.contains(number) {
                overrides[number] = override
            } else {
                let found = "unknown node '\(entry.key.abridged)' in overrides"
                file.problems.report("\(found); expected node-1 to node-\(numbers.upperBound)", at: entry.keyPosition)
            }
        }
        return overrides
    }

    private static let keys: ConfigKeys = [
        ("public", "With false, the node accepts no connections and only dials."),
        ("websocket", "With false, the node speaks only HTTP."),
        ("command", "The program and its arguments, instead of worker.command."),
        ("env", "Environment variables that override worker.env."),
        ("port", "The node's port. Its named ports do not move."),
        ("nat", "The kind of NAT that the node is behind. It needs separate hosts."),
        ("region", "The node's region, instead of its turn in network.regions."),
        ("uplink", "The node's rate for sending, instead of network.uplink."),
    ]

    private init(_ entry: YAMLEntry, _ problems: ConfigProblems) {
        self.init()
        let path = "overrides.\(entry.key.abridged)"
        let section = ConfigSection(entry.value, path: path, keys: Self.keys, problems: problems)
        isPublic = section.value("public", as: .boolean, default: isPublic)
        usesWebSocket = section.value("websocket", as: .boolean, default: usesWebSocket)
        port = section.value("port", as: .integer(1...ConfigLimits.port))
        nat = section.value("nat", as: .oneOf)
        region = section.value("region", as: .oneOf)
        uplinkBytesPerSecond = section.value("uplink", as: .uplink)
        command = section.command()
        environment = section.environment(default: environment)
        if nat != nil, !usesWebSocket {
            let message = "\(path) is behind a NAT and without WebSocket, so no node could reach it; delete one of them"
            problems.report(message, at: section.position(of: "websocket"))
        } else if !isPublic, !usesWebSocket {
            problems.report(
                "\(path) is private and without WebSocket, so no node could reach it; set only one of them to false",
                at: section.position(of: "websocket")
            )
        }
    }
}

extension ConfigSection {
    /// Variables that the supervisor sets itself, and what to write instead.
    private static let reserved = [
        "PORT": "it is base_port + N, unless worker.port or overrides.node-N.port names another",
        "PUBLIC": "write overrides: {node-N: {public: false}}",
        "WEBSOCKET": "write overrides: {node-N: {websocket: false}}",
    ]

    private static var variablePattern: String {
        "(?!(\(reserved.keys.sorted().joined(separator: "|")))$)[A-Za-z_][A-Za-z0-9_]*"
    }

    /// Returns the environment variables under the key `env`.
    fileprivate func environment(default fallback: [String: String]) -> [String: String] {
        guard let entries = mapping("env", keys: Self.variablePattern, example: "{LOG_LEVEL: info}") else {
            return fallback
        }
        let path = path(of: "env")
        var environment: [String: String] = [:]
        for entry in entries {
            let name = entry.key.abridged
            environment[entry.key] = ConfigValueKind.verbatim.read(entry.value, path: "\(path).\(name)", problems)
            if let reason = Self.reserved[entry.key] {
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
    static let expectation = "letters a-z, digits and '_', beginning with a letter"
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
        string(
            PlaceholderName.expectation,
            schema: .string(pattern: PlaceholderName.pattern),
            where: PlaceholderName.isValid
        )
    }

    /// Any text, which may be empty.
    fileprivate static var text: Self {
        Self(expectation: "a text in quotes") {
            .any
        } parse: {
            $0.resolved == .null ? nil : $0.text
        }
    }
}
