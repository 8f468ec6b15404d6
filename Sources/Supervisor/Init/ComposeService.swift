import ClusterConfig
import YAML

/// A service of a compose file. Its members read both the short and the long syntax of their keys.
struct ComposeService {
    /// A text with Compose's variables, and the entry that a gap about it quotes.
    struct Setting {
        let name: String
        let value: String?
        let origin: YAMLEntry
    }

    let name: String
    let role: String
    let position: YAMLPosition
    let entries: [YAMLEntry]

    subscript(key: String) -> YAMLEntry? { entries.last { $0.key == key } }

    /// Returns the items of a list or a mapping, each as an entry of its own. Those of an extended service come first.
    func items(_ key: String) -> [YAMLEntry] {
        entries.filter { $0.key == key }.flatMap { entry in
            let pairs = entry.value.entries?.map { YAMLNode(.mapping([$0]), at: $0.keyPosition) }
            return (entry.value.items ?? pairs ?? [entry.value]).map {
                YAMLEntry(key: key, keyPosition: $0.position, value: $0)
            }
        }
    }

    var environment: [Setting] {
        items("environment").map { item in
            if let pair = item.value.entries?.first {
                return Setting(name: pair.key, value: pair.value.scalarText, origin: item)
            }
            let text = item.value.scalarText ?? ""
            let name = String(text.prefix { $0 != "=" })
            return Setting(name: name, value: name == text ? nil : String(text.dropFirst(name.count + 1)), origin: item)
        }
    }

    /// The services that start before this one, each with its condition or the alias of its link.
    var dependencies: [Setting] {
        (items("depends_on") + items("links")).map { item in
            if let pair = item.value.entries?.first {
                return Setting(name: pair.key, value: pair.value["condition"]?.scalarText, origin: item)
            }
            let parts = (item.value.scalarText ?? "").split(separator: ":").map(String.init)
            return Setting(name: parts.first ?? "", value: parts.dropFirst().first, origin: item)
        }
    }
}

/// An item of `ports` or `expose`: `[[ADDRESS:]OUTER:]INNER[/PROTOCOL]`, or the same as a mapping.
struct ComposePort {
    let address: String
    /// Nil if Docker chooses the machine's port, or publishes none.
    let outer: ClosedRange<Int>?
    let inner: ClosedRange<Int>
    let isTCP: Bool

    init?(_ node: YAMLNode, _ variables: ComposeVariables) {
        let long = ["host_ip", "published", "target"].map { node[$0]?.scalarText ?? "" }.joined(separator: ":")
        let text = variables.resolved(node.scalarText ?? "\(long)/\(node["protocol"]?.scalarText ?? "tcp")")
        var parts = text.prefix { $0 != "/" }.split(separator: ":", omittingEmptySubsequences: false)
        guard let inner = parts.popLast().flatMap(Self.range) else { return nil }
        let published = parts.popLast() ?? ""
        self.inner = inner
        outer = Self.range(published)
        address = parts.joined(separator: ":")
        isTCP = !text.contains("/") || text.lowercased().hasSuffix("/tcp")
        if outer == nil, !published.isEmpty, published != "0" { return nil }
    }

    /// Reads `80` or `8000-8010`.
    static func range(_ text: Substring) -> ClosedRange<Int>? {
        let ends = text.split(separator: "-", maxSplits: 1, omittingEmptySubsequences: false).map { Int($0) ?? 0 }
        guard let low = ends.first, let high = ends.last, low > 0, low <= high, high <= 65535 else { return nil }
        return low...high
    }
}

extension YAMLNode {
    /// The text of a scalar that is not null.
    var scalarText: String? {
        if case .scalar(let scalar) = content, scalar.resolved != .null { scalar.text } else { nil }
    }

    /// The value on one line, for people to recognise.
    var quotation: String {
        switch content {
        case .scalar(let scalar): scalar.text
        case .sequence(let items): "[" + items.map(\.quotation).joined(separator: ", ") + "]"
        case .mapping(let entries):
            "{" + entries.map { "\($0.key): \($0.value.quotation)" }.joined(separator: ", ") + "}"
        }
    }
}
