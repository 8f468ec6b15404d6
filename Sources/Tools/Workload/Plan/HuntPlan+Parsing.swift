import ClusterConfig
import ControlAPI
import HuntModel
import HuntStories
import JSON
import Posix
import YAML

extension HuntPlan {
    private static let fileKeys: ConfigKeys = [
        ("write", "The request that writes {value} to a node."),
        ("read", "The request that reads the values of a node."),
        ("cas", "The request that changes a key from the value {from} to {value}."),
        ("client", "Your client program, which gets each request as a line of JSON. Replaces write and read."),
        ("keep", "What the nodes promise, or a command that checks it."),
        ("keys", "How many keys the clients use; \(defaultKeys) if the requests contain {key}."),
        ("settle", "How long the nodes may take to agree after healing."),
        ("life", "How long faults go on in each run. By default, the hunt chooses it."),
        ("faults", "The faults to try."),
        ("volume", "The most writes in a burst; 0 for no bursts."),
        ("max_down", "How many nodes one kill may take; all by default."),
        ("commands", "An operator's requests by name, such as a compaction, which run among the faults."),
        ("one_sender", "Election safety: messages that only one node may send in each term."),
        ("from", "The old program, from which the nodes are upgraded."),
        ("from_role", "The role whose nodes are upgraded."),
        ("never", "Expressions for lines that no node may log, and {crash: true} to forbid every exit."),
        ("unchecked", "What the hunt need not check in order to pass, such as followers that refuse reads."),
        ("known", "The stories of known findings. Breaches that look like these are counted, and fail nothing."),
    ]
    private static let oneSenderKeys: ConfigKeys = [
        ("type", "The type of the messages, such as APPEND."),
        ("per", "The member that has one sender for each of its values, such as term."),
    ]

    /// The JSON Schema of hunt.yaml.
    package static var schema: JSONValue {
        let schema = ConfigSchema(allowsVariables: false)
        let requests = RequestSection.samples.map {
            "{keep: unique, write: \($0), read: \($0), cas: \($0), commands: {a: \($0)}}"
        }
        let others =
            "{keep: [a], one_sender: {type: a, per: a}, faults: [], from: [a], known: [a], unchecked: [a], never: [a, {}]}"
        schema.read(samples: requests + [others, "{client: [a]}", "{client: {command: [a]}}"]) {
            root,
            problems in
            var plan = HuntPlan()
            plan.read(root, variables: [:], problems)
        }
        let usual = HuntPlan()
        let request: JSONValue = ["timeout": .string(DurationFormat.text(Profile.defaultRequestTimeout)), "path": "/"]
        let defaults: JSONValue = [
            "write": request, "read": request, "cas": request, "keep": .string(usual.keep.name),
            "settle": .string(DurationFormat.text(usual.settle)), "faults": ["usual"],
        ]
        return schema.document(title: "hunt.yaml", defaults: defaults)
    }

    /// Loads hunt.yaml; returns nil if there is no such file.
    ///
    /// - Throws: ``ControlAPI/APIError/Code/configuration`` with file, line and column of every error.
    package static func load(_ path: String, for cluster: ClusterPlan) throws(APIError)
        -> HuntPlan?
    {
        let bytes: [UInt8]
        do {
            guard try FileInfo.ifExists(at: path) != nil else { return nil }
            bytes = try File.read(path, limitInBytes: WorkloadLimits.planBytes)
        } catch {
            throw APIError(.configuration, "cannot read the configuration: \(error)")
        }
        do {
            return try parse(bytes, file: File.split(path).name, for: cluster, variables: CurrentProcess.environment())
        } catch {
            throw APIError(.configuration, "\(error.explained(by: bytes))")
        }
    }

    /// Reads the words of `--from` like the key `from`, so that variables and placeholders mean the same in both.
    package static func oldCommand(of words: [String], role: String?, for cluster: ClusterPlan) throws(ConfigErrors)
        -> [String]
    {
        var document: JSONObject = ["from": .strings(words)]
        document["from_role"] = role.map(JSONValue.string)
        return try parse(
            JSONValue.object(document).bytes(),
            file: "--from",
            for: cluster,
            variables: CurrentProcess.environment()
        )
        .oldCommand ?? words
    }

    static func parse(_ bytes: [UInt8], file: String, for cluster: ClusterPlan, variables: [String: String] = [:])
        throws(ConfigErrors) -> HuntPlan
    {
        let problems = ConfigProblems(file: file)
        var plan = usual(for: cluster)
        do {
            let root = try YAMLNode.parse(bytes.span, allowingPlaceholders: true)
            plan.read(root, variables: variables, problems)
            for entry in root.entries ?? [] { plan.places[entry.key] = "\(file):\(entry.keyPosition.line)" }
        } catch {
            problems.report(error.message, at: error.position)
        }
        try problems.check()
        plan.warnings = problems.warnings
        return plan
    }

    private mutating func read(_ root: YAMLNode, variables: [String: String], _ problems: ConfigProblems) {
        let section = ConfigSection(root, keys: Self.fileKeys, problems: problems)
        let describesRequests = section.has("write") || section.has("read")
        if describesRequests || section.has("client") { (keep, keys) = (Checkers.named[0], 1) }
        readPromises(section)
        if section.has("client") {
            readClient(section)
        } else if describesRequests || !traits.fixesPromise {
            let described = readRequests(section)
            check(described, in: section)
            if describesRequests { dialect = described }
        } else {
            for key in ["cas", "keep", "keys"] where section.has(key) {
                section.report(
                    key,
                    "can only be set together with `write` and `read`. "
                        + "Without them, `maelstrom` in cluster.yaml decides what the hunt sends and checks"
                )
            }
        }
        readFaults(section)
        readCommands(section)
        known = section.list("known", of: .verbatim, example: "[hunt/1.story]", default: [])
        volume = section.value("volume", as: .integer(0...Story.maxVolume / 2)) ?? volume
        checkTransactions(section)
        maxDown = section.value("max_down", as: .integer(Story.nodeCounts)) ?? maxDown
        oldRole = section.value("from_role", as: .role(among: cluster.memberRoleNames))
        oldCommand = cluster.workerCommand(
            "from",
            in: section,
            of: oldRole.flatMap(cluster.role(named:)),
            variables: variables
        )
    }

    private mutating func readRequests(_ file: ConfigSection) -> DescribedDialect {
        let writes = keep.needs.writes
        let write = RequestSection(.write, holding: writes == .identify ? .id : .nothing, in: file, of: cluster)?
            .request()
        let read = RequestSection(.read, holding: writes == .count ? .numbers : .distinctValues, in: file, of: cluster)?
            .request()
        let cas = RequestSection(.cas, holding: .nothing, in: file, of: cluster, at: write?.roles)?.request()
        let described = DescribedDialect(write: write, read: read, cas: cas)
        if described.traits.writesKeys {
            keys = file.value("keys", as: .integer(WorkloadLimits.keys), default: Self.defaultKeys)
        } else if write != nil, described.traits.readsKeys {
            file.report("write", "lacks {key}, although `read` contains it; put {key} in both requests")
        } else if file.value("keys", as: .integer(WorkloadLimits.keys), default: 1) > 1 {
            file.report("keys", "needs {key} in the requests `write` and `read`")
        }
        return described
    }

    /// Checks that the requests fit each other, and the promise.
    private func check(_ described: DescribedDialect, in file: ConfigSection) {
        let (write, read, writes) = (described.write, described.read, keep.needs.writes)
        for (key, other) in [("write", "read"), ("read", "write")] where file.has(key) && !file.has(other) {
            if other == "read", writes == .identify { continue }
            file.report(key, "needs `\(other)` too. If your nodes accept TRANSACTION messages, you can omit both")
        }
        if writes.storesValues, write?.uses("value") == false {
            file.report("write", "lacks {value}; put it where the value belongs")
        }
        if read?.uses("value") == true {
            file.report(
                "read",
                "cannot contain {value}; the request has to return all values, or all values of one {key}"
            )
        }
        // The requests of the gossip protocol only add values.
        if writes != .add, !file.has("write") {
            file.report("keep", "is \(keep.name), which needs `write`" + (writes == .identify ? "" : " and `read`"))
        }
        // A read of all keys would mix their values.
        if writes == .replace || writes == .count, keys > 1, read?.uses("key") == false {
            file.report("read", "lacks {key}, although `write` contains it; put {key} in both requests")
        }
        for (key, request) in [("write", write), ("read", read)] {
            guard let roles = request?.roles, file.node(key)?["role"] == nil,
                !cluster.roles.contains(where: { $0.nodes > 0 && roles.contains($0.name ?? "") })
            else { continue }
            file.report(key, "names ports that no node has; correct them, or name its `role`")
        }
        guard let cas = described.cas else { return }
        if cas.roles != write?.roles { file.report("cas", "has to go to the same role as `write`") }
        if writes != .replace { file.report("cas", "is only checked with `keep: register`") }
        for name in ["from", "value"] + (described.traits.writesKeys ? ["key"] : []) where !cas.uses(name) {
            file.report("cas", "lacks {\(name)}; it changes a key from the value {from} to {value}")
        }
    }

    private mutating func readPromises(_ file: ConfigSection) {
        let example = "[python3, check.py]"
        if file.node("keep")?.items != nil {
            keep = file.command("keep", example: example).map(CommandChecker.init) ?? keep
        } else {
            let names = Checkers.named.map(\.name)
            let expected = "\(names.joined(separator: ", ")), or a command such as \(example)"
            let name = file.text("keep", as: .word(expected, among: names))
            keep = Checkers.named.first { $0.name == name } ?? keep
        }
        settle = file.value("settle", as: .duration(ConfigLimits.period), default: settle)
        isSettleFixed = file.has("settle")
        for item in file.oneOrMore("one_sender") {
            let rule = ConfigSection(item, path: "one_sender", keys: Self.oneSenderKeys, problems: file.problems)
            let texts = ["type", "per"].map { key in rule.requiredKey(among: [key]).flatMap { rule.text($0) } }
            if let type = texts[0], let member = texts[1] {
                furtherCheckers.append(OneSenderChecker(of: type, per: member))
            } else {
                file.problems.report(
                    "`one_sender` needs both `type` and `per`. For example, [{type: APPEND, per: term}] means that "
                        + "two nodes must never send APPEND messages with the same value in the field `term`",
                    at: item.position
                )
            }
        }
        never = NeverRules(in: file)
        passRule.crashes = never.crashes
        let parts = PassRule.Part.allCases.map(\.rawValue)
        let part = ConfigValueKind.word("one of \(parts.joined(separator: ", "))", among: parts)
        passRule.unchecked = Set(
            file.list("unchecked", of: part, example: "[followers]", default: []).compactMap(PassRule.Part.init)
        )
    }

    private mutating func readCommands(_ file: ConfigSection) {
        let example = "compact: {line: COMPACT, yes: ^OK}"
        for entry in file.mapping("commands", keys: "[A-Za-z][A-Za-z0-9_-]*", example: example) ?? [] {
            guard entry.key.first?.isLetter == true,
                entry.key.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "_-".contains($0)) })
            else {
                file.problems.report(
                    "'\(entry.key.abridged)' in `commands` is not a valid name; expected one word, as in \(example)",
                    at: entry.keyPosition
                )
                continue
            }
            let section = RequestSection(command: entry, in: file, of: cluster, at: traits.rolesOfWrites)
            commands[entry.key] = section?.request()
        }
    }

    private mutating func readFaults(_ file: ConfigSection) {
        life = file.value("life", as: .duration(ConfigLimits.period)) ?? life
        guard file.has("faults") else { return }
        let names = Fault.Kind.words
        let aliases = Fault.Kind.formerNames.values.sorted()
        let withRoles = cluster.roleNames.isEmpty ? "" : ", or such as join:\(cluster.largestRole.name ?? "")"
        let schema = ConfigSchema.Scalar.words(names, aliases: aliases + ["(join|leave)[: ].+"])
        let name = ConfigValueKind.string("one of \(names.joined(separator: ", "))\(withRoles)", schema: schema) {
            [cluster] word in
            Fault.Kind.isWord(word)
                || Fault.Kind.withRole(word).map { cluster.memberRoleNames.contains($0.role) } == true
        }
        let words = file.list("faults", of: name, example: "[kill, cut]", default: [])
        faults = Fault.Kind.named(words)
        rolesOfFaults = Fault.Kind.roles(in: words)
    }
}

extension ConfigSection {
    func has(_ key: String) -> Bool { node(key) != nil }

    /// Returns the text under a key; nil if it is absent or wrong.
    func text(_ key: String, as kind: ConfigValueKind<String> = .verbatim) -> String? {
        value(key, as: kind)
    }

    /// Reports an error whose sentence begins with the key.
    func report(_ key: String, _ predicate: String) {
        problems.report("`\(path(of: key))` \(predicate)", at: position(of: key))
    }
}
