import Basics
import JSON
import Supervision

/// Writes the plan with every key of cluster.yaml and the value in force.
///
/// The parser reads the text back as the same plan.
extension ClusterPlan {
    /// The plan as the text of a cluster.yaml.
    package var yaml: String { yaml(after: { $0 }) }

    /// Returns that text, after a change to the document that it is made from.
    package func yaml(after change: (JSONValue) -> JSONValue) -> String { YAMLText.text(of: change(json)) }

    /// The plan with the keys and notations of cluster.yaml.
    package var json: JSONValue {
        let shared = unnamedRole.sections
        var members: JSONObject = [
            "name": .string(name), "nodes": .number(JSONNumber(nodes)), "base_port": .number(JSONNumber(basePort)),
            "hosts": .string(hosts.rawValue), "template": template.json, "worker": .object(worker.members),
            "lists": .members(lists.sorted(on: \.key).map { ($0, $1.json) }),
            "wire": .string(wire.rawValue), "power_cuts": .bool(allowsPowerCuts),
            "signal_guard": .string(signalGuard.rawValue),
            "ui": page,
            "restart": shared["restart"] ?? .null, "stop": shared["stop"] ?? .null, "health": shared["health"] ?? .null,
            "hooks": hooks.json,
            "logs": [
                "max_size": .string(ByteSizeFormat.text(logs.maxSizeBytes)), "keep": .number(JSONNumber(logs.keep)),
            ],
            "mesh": mesh.json,
            "overrides": .members(overrides.sorted(on: \.key).map { ($0.text, .object($1.members)) }),
        ]
        if !roles.isEmpty {
            members["nodes"] = nil
            members["roles"] = .members(roles.map { ($0.name ?? "", $0.json(over: unnamedRole)) })
        }
        if network != NetworkPlan() { members["network"] = network.json }
        members["sources"] = sources.map(JSONValue.strings)
        members["keep_data"] = keepsData.map(JSONValue.bool)
        if !allowedOutside.isEmpty { members["allow_outside"] = .strings(allowedOutside.map(\.text)) }
        members["maelstrom"] = maelstrom?.json
        return .object(members)
    }
}

extension ClusterPlan {
    private var page: JSONValue {
        guard let pagePort else { return "off" }
        return [
            "port": .number(JSONNumber(pagePort)), "listen": .string(pageAccess.listen.rawValue),
            "origins": .strings(pageAccess.origins),
        ]
    }
}

extension RolePlan {
    /// Returns the keys in which the role differs from the one that it inherits from.
    fileprivate func json(over base: RolePlan) -> JSONValue {
        var members: JSONObject = ["nodes": .number(JSONNumber(nodes))]
        if let job { members["job"] = .string(job.rawValue) }
        if !after.isEmpty { members["after"] = .strings(after) }
        if template != base.template { members["template"] = template.json }
        if sources != base.sources { members["sources"] = sources.map(JSONValue.strings) }
        if keepsData != base.keepsData { members["keep_data"] = keepsData.map(JSONValue.bool) }
        var own = worker
        own.environment = worker.environment.filter { base.worker.environment[$0.key] != $0.value }
        var inherited = base.worker
        inherited.environment = [:]
        own.environmentFiles = Array(worker.environmentFiles.dropFirst(inherited.environmentFiles.count))
        inherited.environmentFiles = []
        if own.publish.isEmpty, !inherited.publish.isEmpty { members["publish"] = .strings([]) }
        members.add(own.members, unlessIn: inherited.members)
        members.add(sections, unlessIn: base.sections)
        if isJob { members["health"] = nil }
        var ownHooks = JSONObject()
        ownHooks.add(hooks.members(HookPlan.Name.ofRole), unlessIn: base.hooks.members(HookPlan.Name.ofRole))
        if !ownHooks.members.isEmpty { members["hooks"] = .object(ownHooks) }
        members.add(network.members, unlessIn: NodeOverride().members)
        return .object(members)
    }

    /// The sections `restart`, `stop` and `health`.
    fileprivate var sections: JSONObject {
        var health = lifecycle.health?.json ?? ["check": "none"]
        health["ready"] = readiness.map(JSONValue.strings)
        return [
            "restart": lifecycle.restartJSON,
            "stop": ["signal": .string(lifecycle.stop.signal.name), "timeout": .duration(lifecycle.stop.timeout)],
            "health": .object(health),
        ]
    }
}

extension JSONObject {
    fileprivate mutating func add(_ other: JSONObject, unlessIn known: JSONObject) {
        for member in other.members where known[member.key] != member.value { self[member.key] = member.value }
    }
}

extension WorkerPlan {
    var members: JSONObject {
        var members: JSONObject = ["command": .strings(command), "env": .variables(environment)]
        members["port"] = port.map { .number(JSONNumber($0)) }
        if let portByIndex { members["port"] = .string(portByIndex.description) }
        if !environmentFiles.isEmpty { members["env_file"] = .strings(environmentFiles) }
        members["directory"] = directory.map(JSONValue.string)
        members["hostname"] = hostName.map(JSONValue.string)
        if !publish.isEmpty { members["publish"] = .strings(publish.map(\.description)) }
        let numbered = ports.compactMap { name in portNumbers[name].map { (name, JSONValue.number(JSONNumber($0))) } }
        members["ports"] = numbered.isEmpty ? .strings(ports) : .members(numbered)
        (members["tty"], members["stdin"], members["reports"]) = (
            .bool(usesTerminal), .bool(takesInput), .bool(reports)
        )
        return members
    }
}

extension NodeList {
    fileprivate var json: JSONValue {
        var document: JSONObject = ["of": .string(members.rawValue), "each": .string(each)]
        document["role"] = role.map(JSONValue.string)
        document["join"] = separator.map(JSONValue.string)
        return .object(document)
    }
}

extension HookPlan {
    fileprivate func members(_ names: [Name]) -> JSONObject {
        var members: JSONObject = [:]
        for name in names { members[name.key] = commands[name].map(JSONValue.strings) }
        members["timeout"] = .duration(timeout)
        return members
    }

    fileprivate var json: JSONValue {
        var members = members(Name.ofCluster)
        members["build"] = build.map(JSONValue.strings)
        members["build_timeout"] = build.map { _ in .duration(buildTimeout) }
        return .object(members)
    }
}

extension LifecyclePolicy {
    fileprivate var restartJSON: JSONValue {
        var members: JSONObject = [
            "policy": .string(restart.rawValue),
            "backoff": [
                "first": .duration(backoff.first), "initial": .duration(backoff.initial),
                "factor": JSONNumber(backoff.factor).map(JSONValue.number) ?? .null, "max": .duration(backoff.max),
                "jitter": .string(PercentageFormat.text(backoff.jitter)), "reset_after": .duration(backoff.resetAfter),
            ],
        ]
        members["limit"] = limit.map {
            ["count": .number(JSONNumber($0.count)), "within": .duration($0.within)]
        }
        return .object(members)
    }
}

extension HealthPolicy {
    fileprivate var json: JSONObject {
        [
            "check": "auto", "interval": .duration(interval), "timeout": .duration(timeout),
            "startup": .duration(startup),
        ]
    }
}

extension MeshPolicy {
    fileprivate var json: JSONValue {
        var members: JSONObject = [
            "known_peers": .array(knownPeers.map { .number(JSONNumber($0.number)) }),
            "topology": .string(topology.rawValue),
            "degree": .number(JSONNumber(degree)), "durability": .string(durability.rawValue),
            "allowed_origins": .strings(allowedOrigins), "links": .string(links.rawValue),
            "start": .string(start.rawValue),
        ]
        members["validate"] = validator.map(JSONValue.strings)
        return .object(members)
    }
}

extension NodeOverride {
    fileprivate var members: JSONObject {
        var members = JSONObject()
        members["public"] = isPublic.map(JSONValue.bool)
        members["websocket"] = usesWebSocket.map(JSONValue.bool)
        members["port"] = port.map { .number(JSONNumber($0)) }
        members["nat"] = nat.map { .string($0.rawValue) }
        members["region"] = region.map { .string($0.rawValue) }
        members["uplink"] = uplinkBytesPerSecond.map { .string(RateFormat.text($0)) }
        members["downlink"] = downlinkBytesPerSecond.map { .string(RateFormat.text($0)) }
        members["command"] = command.map(JSONValue.strings)
        members["env"] = .variables(environment)
        return members
    }
}

extension JSONValue {
    fileprivate static func duration(_ duration: Duration) -> JSONValue { .string(DurationFormat.text(duration)) }

    fileprivate static func members(_ members: [(key: String, value: JSONValue)]) -> JSONValue {
        .object(JSONObject(uniqueMembers: members.map(JSONObject.Member.init)))
    }
}
