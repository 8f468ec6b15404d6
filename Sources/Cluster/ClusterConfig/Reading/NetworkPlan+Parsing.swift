import JSON
import Supervision
import YAML

extension NetworkPlan {
    private static let keys: ConfigKeys = [
        ("regions", "The regions that the nodes get in turn, or world for all of them."),
        ("uplink", "The rate that all links of a node share for sending."),
        ("downlink", "The rate that all links of a node share for receiving."),
        ("jitter", "Each message takes up to this much longer."),
        ("nat_timeout", "How long a NAT keeps a mapping that its node does not use."),
    ]

    init(in file: ConfigSection) {
        self.init()
        let section = file.section("network", keys: Self.keys)
        let example = "[frankfurt, virginia]"
        if section.node("regions")?.items != nil {
            regions = section.list("regions", of: .oneOf, example: example, default: [])
        } else if section.value("regions", as: .word("world, or a list such as \(example)", among: ["world"])) != nil {
            regions = Region.allCases
        }
        uplinkBytesPerSecond = section.value("uplink", as: .rate)
        downlinkBytesPerSecond = section.value("downlink", as: .rate)
        jitter = section.value("jitter", as: .duration(.zero ... .seconds(10)), default: jitter)
        natTimeout = section.value("nat_timeout", as: .duration(ConfigLimits.period), default: natTimeout)
    }

    /// The mapping, with the keys and notations of cluster.yaml.
    var json: JSONValue {
        var members: JSONObject = ["regions": .strings(regions.map(\.rawValue))]
        members["uplink"] = uplinkBytesPerSecond.map { .string(RateFormat.text($0)) }
        members["downlink"] = downlinkBytesPerSecond.map { .string(RateFormat.text($0)) }
        members["jitter"] = .string(DurationFormat.text(jitter))
        members["nat_timeout"] = .string(DurationFormat.text(natTimeout))
        return .object(members)
    }
}

extension ClusterPlan {
    /// Reports the settings that keep the wire from imitating the network.
    func checkNetwork(_ file: ConfigSection) {
        guard hasNetwork else { return }
        if maelstrom != nil {
            let message =
                "Maelstrom's nodes have no sockets, and so no regions, uplinks, jitter or NAT; "
                + "delete these settings, and set maelstrom.latency"
            return file.problems.report(message, at: file.position(of: "maelstrom"))
        }
        if wire == .off {
            let message = "regions, uplinks, jitter and NAT do not work with `wire: off`; delete that line"
            file.problems.report(message, at: file.position(of: "wire"))
        }
        let unplaced = network.regions.isEmpty ? nodeNames.first { node($0).place.region == nil } : nil
        let entries = ["roles", "overrides"].flatMap { key in (file.node(key)?.entries ?? []).map { (key, $0) } }
        for (section, entry) in entries {
            if hosts == .shared, let nat = entry.value["nat"] {
                let message =
                    "\(section).\(entry.key).nat works only if each node has its own IP address; add `hosts: separate`"
                file.problems.report(message, at: nat.position)
            }
            if let unplaced, let region = entry.value["region"] {
                let message =
                    "\(unplaced) has no region, so its network delay to `\(entry.key)` is unknown. "
                    + "To set a default region, add a line such as `network: {regions: [frankfurt]}`"
                file.problems.warn(message, at: region.position)
            }
        }
    }
}

extension ConfigValueKind<Int> {
    static var rate: Self {
        Self(expectation: "a rate such as 100KB/s or 40Mbit/s, from 100B/s to 1TB/s") {
            .string(pattern: RateFormat.pattern)
        } parse: { scalar in
            // A bare number could mean bits as well as bytes.
            guard scalar.word != nil, let rate = RateFormat.parse(scalar.text) else { return nil }
            return NetworkPlace.rates.contains(rate) ? rate : nil
        }
    }
}
