import Basics
import JSON
import Supervision

/// Writes the plan with every key of cluster.yaml and the value in force.
///
/// The parser reads the text back as the same plan.
extension ClusterPlan {
    /// The plan as the text of a cluster.yaml.
    package var yaml: String { YAMLText.text(of: json(health: lifecycle.health?.jsonKeepingStrictness)) }

    /// The plan with the keys and notations of cluster.yaml.
    package var json: JSONValue { json(health: lifecycle.health?.json) }

    private func json(health: JSONObject?) -> JSONValue {
        var members: JSONObject = [
            "name": .string(name), "nodes": .number(JSONNumber(nodes)), "base_port": .number(JSONNumber(basePort)),
            "hosts": .string(hosts.rawValue), "template": .string(template), "worker": .object(worker.members),
            "lists": .members(lists.sorted(on: \.key).map { ($0, $1.json) }),
            "wire": .string(wire.rawValue), "power_cuts": .bool(allowsPowerCuts),
            "ui": page,
            "restart": lifecycle.restartJSON,
            "stop": ["signal": .string(lifecycle.stop.signal.name), "timeout": .duration(lifecycle.stop.timeout)],
            "health": healthSection(health), "hooks": hooks.json,
            "logs": [
                "max_size": .string(ByteSizeFormat.text(logs.maxSizeBytes)), "keep": .number(JSONNumber(logs.keep)),
            ],
            "mesh": mesh.json,
            "overrides": .members(overrides.sorted(on: \.key).map { (NodeName.name(of: $0), $1.json) }),
        ]
        if network != NetworkPlan() { members["network"] = network.json }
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

    private func healthSection(_ policy: JSONObject?) -> JSONValue {
        var members: JSONObject = policy ?? ["check": "none"]
        members["ready"] = readiness.map(JSONValue.strings)
        return .object(members)
    }
}

extension WorkerPlan {
    var members: JSONObject {
        var members: JSONObject = ["command": .strings(command), "env": .variables(environment)]
        members["port"] = port.map { .number(JSONNumber($0)) }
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
        document["join"] = separator.map(JSONValue.string)
        return .object(document)
    }
}

extension HookPlan {
    fileprivate var json: JSONValue {
        var members: JSONObject = [:]
        for name in Name.allCases { members[name.rawValue] = commands[name].map(JSONValue.strings) }
        members["timeout"] = .duration(timeout)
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

    /// The parser takes a default deadline as strict only in an incomplete section, so this omits keys where needed.
    fileprivate var jsonKeepingStrictness: JSONObject {
        let usual = HealthPolicy()
        guard isTimeoutStrict && timeout == usual.timeout || isStartupStrict && startup == usual.startup else {
            return json
        }
        var members: JSONObject = ["interval": .duration(interval)]
        if isTimeoutStrict { members["timeout"] = .duration(timeout) }
        if isStartupStrict { members["startup"] = .duration(startup) }
        return members
    }
}

extension MeshPolicy {
    fileprivate var json: JSONValue {
        [
            "known_peers": .array(knownPeers.map { .number(JSONNumber($0)) }), "topology": .string(topology.rawValue),
            "degree": .number(JSONNumber(degree)), "durability": .string(durability.rawValue),
            "allowed_origins": .strings(allowedOrigins), "links": .string(links.rawValue),
            "start": .string(start.rawValue),
        ]
    }
}

extension NodeOverride {
    fileprivate var json: JSONValue {
        var members: JSONObject = ["public": .bool(isPublic), "websocket": .bool(usesWebSocket)]
        members["port"] = port.map { .number(JSONNumber($0)) }
        members["nat"] = nat.map { .string($0.rawValue) }
        members["region"] = region.map { .string($0.rawValue) }
        members["uplink"] = uplinkBytesPerSecond.map { .string(RateFormat.text($0)) }
        members["command"] = command.map(JSONValue.strings)
        members["env"] = .variables(environment)
        return .object(members)
    }
}

extension JSONValue {
    fileprivate static func duration(_ duration: Duration) -> JSONValue { .string(DurationFormat.text(duration)) }

    fileprivate static func members(_ members: [(key: String, value: JSONValue)]) -> JSONValue {
        .object(JSONObject(uniqueMembers: members.map(JSONObject.Member.init)))
    }
}
