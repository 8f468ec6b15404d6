import ClusterConfig
import Posix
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
    var entries: [YAMLEntry]

    /// The entry for a key. A mapping also has the keys that it inherits from an extended service.
    subscript(key: String) -> YAMLEntry? {
        let all = entries.filter { $0.key == key }
        guard let first = all.first else { return nil }
        return all.dropFirst().reduce(first, Self.merged)
    }

    /// Returns the items of a list or a mapping, each as an entry of its own. Those of an extended service come first.
    func items(_ key: String) -> [YAMLEntry] {
        entries.filter { $0.key == key }.flatMap(Self.items(of:))
    }

    var environment: [Setting] { items("environment").map(Self.variable) }

    var replicas: YAMLEntry? { deployment("replicas") ?? self["scale"] }

    var restartPolicy: YAMLEntry? { deployment("restart_policy") ?? self["restart"] }

    var buildArguments: [Setting] {
        let lists = items("build").flatMap { $0.value.entries ?? [] }.filter { $0.key == "args" }
        return lists.flatMap(Self.items(of:)).map(Self.variable)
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

    private func deployment(_ key: String) -> YAMLEntry? { self["deploy"]?.value.entries?.first { $0.key == key } }

    private static func items(of entry: YAMLEntry) -> [YAMLEntry] {
        let pairs = entry.value.entries?.map { YAMLNode(.mapping([$0]), at: $0.keyPosition) }
        return (entry.value.items ?? pairs ?? [entry.value]).map {
            YAMLEntry(key: entry.key, keyPosition: $0.position, value: $0)
        }
    }

    private static func variable(_ item: YAMLEntry) -> Setting {
        if let pair = item.value.entries?.first {
            return Setting(name: pair.key, value: pair.value.scalarText, origin: item)
        }
        let (name, value) = ComposeVariables.assignment(item.value.scalarText ?? "")
        return Setting(name: name, value: value, origin: item)
    }

    private static func merged(_ base: YAMLEntry, _ own: YAMLEntry) -> YAMLEntry {
        func pairs(of entry: YAMLEntry) -> [YAMLEntry]? {
            guard entry.key == "build", entry.value.scalarText != nil else { return entry.value.entries }
            return [YAMLEntry(key: "context", keyPosition: entry.keyPosition, value: entry.value)]
        }
        guard var result = pairs(of: base), let added = pairs(of: own) else { return own }
        for pair in added {
            if let index = result.firstIndex(where: { $0.key == pair.key }) {
                result[index] = merged(result[index], pair)
            } else {
                result.append(pair)
            }
        }
        return YAMLEntry(
            key: own.key,
            keyPosition: own.keyPosition,
            value: YAMLNode(.mapping(result), at: own.value.position)
        )
    }
}

/// An item of `volumes`: `[SOURCE:]TARGET[:OPTIONS]`, or the same as a mapping.
struct ComposeVolume {
    /// The host path of a bind mount, or the name of a named volume; nil for an anonymous volume or a tmpfs.
    let source: String?
    let target: String
    let options: String?
    let isBound: Bool
    let isReadOnly: Bool

    var name: String? { isBound ? nil : source }

    /// Returns the absolute path of a bind mount; nil for a volume, and for a path that begins with `~`.
    func path(in input: DraftInput) -> String? {
        guard isBound, let source, !source.hasPrefix("~") else { return nil }
        return File.absolutePath(of: source, in: input.folder)
    }

    init(_ node: YAMLNode, in file: ComposeFile) {
        let parts =
            file.text(node)?.split(separator: ":", maxSplits: 2).map(String.init)
            ?? ["source", "target"].compactMap { file.text(node[$0]) }
        source = parts.count > 1 ? parts[0] : nil
        target = File.absolutePath(of: parts.prefix(2).last ?? "", in: "/")
        options = parts.dropFirst(2).first
        isReadOnly = options?.split(separator: ",").contains("ro") == true || file.flag(node["read_only"]) == true
        isBound = parts.count > 1 && ("./~".contains(parts[0].first ?? " ") || file.text(node["type"]) == "bind")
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
