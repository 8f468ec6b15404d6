import JSON
import Supervision

/// Compares two plans by the keys of cluster.yaml.
extension ClusterPlan {
    /// Returns the keys that have other values in another plan, such as `restart.policy`.
    package func keys(differingFrom other: ClusterPlan) -> [String] { json.paths(differingFrom: other.json) }

    /// Describes the first change that needs a new daemon, such as "changed `hosts`", or returns nil. The daemon reads
    /// these settings only when it starts.
    package func changeOfFixedSetting(differingFrom other: ClusterPlan) -> String? {
        let role = roles.first { other.role(named: $0.name)?.hooks.givesIDs == !$0.hooks.givesIDs }?.name
        return zip(fixedSettings, other.fixedSettings).first { $0.value != $1.value }?.0.change
            ?? role.map { "added or removed the hook `init` of the role `\($0)`" }
    }

    private var fixedSettings: [(change: String, value: JSONValue?)] {
        [
            ("changed `hosts`", .string(hosts.rawValue)), ("changed `wire`", .string(wire.rawValue)),
            ("changed `power_cuts`", .bool(allowsPowerCuts)), ("changed `maelstrom`", maelstrom?.json),
            ("changed `signal_guard`", .string(signalGuard.rawValue)),
            ("changed `worker.reports`", .bool(reports)), ("added or removed `roles`", .bool(roles.isEmpty)),
            ("added or removed the hook `init`", .bool(givesIDs)),
            ("changed the template to or from node-1", .bool(original != nil)),
            ("switched between the built-in node and your own program", .bool(runsOwnPrograms)),
            ("added the first `nat` or removed the last", .bool(hasNAT)),
            (
                "added or removed `network`" + (publishesPorts ? " or `publish`" : ""),
                .bool(observesConnections)
            ),
        ]
    }
}

extension NodeSettings {
    /// Returns the keys in which two specifications of a node differ so that only a new process can follow, such as
    /// `env.LOG_LEVEL`. Both must have their placeholders filled in.
    package func keys(needingRestartAfter other: NodeSettings) -> [String] {
        let isRenamed = role != nil && other.role != nil && role != other.role
        return processKeys.paths(differingFrom: other.processKeys) + (isRenamed ? ["role"] : [])
    }

    /// Whether the node gives up an address or a port when it changes from the earlier settings to these.
    package func leavesPorts(of earlier: NodeSettings) -> Bool {
        host != earlier.host || port != earlier.port || !earlier.namedPorts.allSatisfy(namedPorts.contains)
    }

    /// A change of these settings needs a restart: the process or its open connections keep the old values.
    private var processKeys: JSONValue {
        var keys = worker.members
        keys["publish"] = nil
        keys["job"] = .bool(isJob)
        keys["port"] = .number(JSONNumber(port))
        keys["ports"] = .strings(namedPorts.map { "\($0.name) \($0.port)" })
        // Nobody has recorded what the newly named files held when the process started.
        keys["sources"] = sources.map(JSONValue.strings)
        keys["hosts"] = .string(host)
        keys["websocket"] = .bool(usesWebSocket)
        keys["public"] = .bool(isPublic)
        keys["nat"] = place.nat.map { .string($0.rawValue) }
        keys["network"] = .string(
            "\(place.region?.rawValue ?? "") \(place.uplinkBytesPerSecond ?? 0) \(place.jitter) \(place.natTimeout)"
                + (place.downlinkBytesPerSecond.map { " \($0)" } ?? "")
        )
        keys["mesh"] = [
            "topology": .string(mesh.topology.rawValue), "degree": .number(JSONNumber(mesh.degree)),
            "durability": .string(mesh.durability.rawValue), "allowed_origins": .strings(mesh.allowedOrigins),
            "validate": .strings(validator ?? []),
        ]
        return .object(keys)
    }
}

extension JSONValue {
    /// The members of an object. A lookup in the object itself is linear, and `env` may have thousands of members.
    private var membersByKey: [String: JSONValue]? {
        object.map { Dictionary($0.members.map { ($0.key, $0.value) }) { _, last in last } }
    }

    /// Returns the dotted paths of the members that differ, sorted. Arrays are compared whole.
    fileprivate func paths(differingFrom other: JSONValue) -> [String] {
        guard let ours = membersByKey, let theirs = other.membersByKey else { return [] }
        return Set(ours.keys).union(theirs.keys).sorted().flatMap { key -> [String] in
            if ours[key] == theirs[key] { return [] }
            guard let one = ours[key], let another = theirs[key], one.object != nil, another.object != nil else {
                return [key]
            }
            return one.paths(differingFrom: another).map { "\(key).\($0)" }
        }
    }
}
