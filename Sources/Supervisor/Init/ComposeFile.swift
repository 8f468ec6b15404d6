import ClusterConfig
import YAML

/// The services of a compose file, and what they say about each other.
struct ComposeFile {
    /// The keys at the top level that matter only where a service uses them.
    private static let declarations = ["services", "version", "name", "networks", "volumes", "secrets", "configs"]
    private static let maxQuotationLength = 100
    private static let maxExtensions = 8

    let source: DraftSource
    let variables: ComposeVariables
    private(set) var services: [ComposeService] = []
    private(set) var dependencies: [ComposeService.Setting] = []
    /// The words of all commands and variables that may be host names, each with the ports that follow it.
    private(set) var mentionedHosts: [String: [Int]] = [:]
    private let unknownEntries: [YAMLEntry]

    init(_ source: DraftSource) throws(YAMLError) {
        self.source = source
        variables = ComposeVariables(values: source.variables(in: source.dotEnvPath))
        let contents = source.contents
        let root = try YAMLNode.parse(contents.span)
        let top = (root.entries ?? []).filter { !$0.key.hasPrefix("x-") }
        // The first version of the format has the services at the top level.
        let isFlat =
            root["services"] == nil && top.contains { ($0.value["image"] ?? $0.value["build"]) != nil }
            && root["hooks"] == nil
        let written = isFlat ? top : root["services"]?.entries ?? []
        unknownEntries = isFlat ? [] : top.filter { !Self.declarations.contains($0.key) }
        guard (1...DraftSource.maxRoles).contains(written.count) else {
            throw YAMLError(
                "expected `services` with a mapping of 1 to \(DraftSource.maxRoles) services, or a file named Procfile",
                at: (root["services"] ?? root).position
            )
        }
        for (entry, role) in zip(written, Draft.roleNames(for: written.map(\.key))) {
            let entries = try Self.entries(of: entry, among: written, depth: 0)
            services.append(ComposeService(name: entry.key, role: role, position: entry.keyPosition, entries: entries))
        }
        dependencies = services.flatMap(\.dependencies)
        placeNumberedServices()
        for service in services { findHosts(in: service) }
    }

    var draft: Draft {
        var draft = Draft(origin: source.name)
        draft.top.set("hosts", "separate")
        for entry in unknownEntries {
            draft.top.addGap("\(quote(entry)): this was not read, so add the roles or settings that it stands for")
        }
        let stem = source.name.split(separator: ".").dropLast().joined(separator: ".")
        for name in ["yaml", "yml"].map({ "\(stem).override.\($0)" }) where source.exists("\(source.folder)/\(name)") {
            draft.top.addGap("Compose also reads \(name), which this draft leaves out: add its settings")
        }
        if !hasDefaultServices {
            draft.top.addGap("each service has `profiles`: delete the roles that you do not need")
        }
        var claims = ComposeRole.Claims()
        for service in services {
            let role = ComposeRole(service, in: self, after: claims)
            claims = role.claims
            draft.roles.append((service.role, role.section))
        }
        return draft
    }

    /// Whether Compose starts anything without `--profile`.
    var hasDefaultServices: Bool { services.contains { $0.items("profiles").isEmpty } }

    func isAwaited(_ service: ComposeService, until condition: String) -> Bool {
        dependencies.contains { $0.name == service.name && $0.value == condition }
    }

    /// Returns the value of a scalar, with its variables resolved.
    func text(_ node: YAMLNode?) -> String? { node?.scalarText.map(variables.resolved) }

    /// Returns the absolute path for one in the compose file.
    func path(_ node: YAMLNode?) -> String? { text(node).map { DraftSource.path(of: $0, in: source.folder) } }

    /// Returns the beginning of a gap or a comment, such as "compose.yaml:3 has `image: redis`".
    func quote(_ entry: YAMLEntry) -> String {
        let text = "\(entry.key): \(entry.value.quotation)"
        let shown = text.count > Self.maxQuotationLength ? "\(text.prefix(Self.maxQuotationLength))…" : text
        return "\(source.name):\(entry.keyPosition.line) has `\(shown)`"
    }

    /// Returns a service's entries that have a value, after those of the service in this file that it extends.
    private static func entries(of service: YAMLEntry, among all: [YAMLEntry], depth: Int) throws(YAMLError)
        -> [YAMLEntry]
    {
        guard case .mapping(var own) = service.value.content else {
            let found = "the service '\(service.key.abridged)' is \(service.value.kind)"
            throw YAMLError("\(found); expected keys such as `image` and `command`", at: service.keyPosition)
        }
        own.removeAll { $0.key.hasPrefix("x-") || $0.key != "build" && $0.value.entries?.isEmpty == true }
        guard let link = service.value["extends"], link["file"] == nil,
            let base = all.first(where: { $0.key == (link["service"] ?? link).scalarText })
        else { return own }
        guard depth < maxExtensions else {
            throw YAMLError("`extends` leads in a circle, or through over \(maxExtensions) services", at: link.position)
        }
        return try entries(of: base, among: all, depth: depth + 1) + own.filter { $0.key != "extends" }
    }

    /// Moves a service named `node-2` to the second place, because that host name always means the second node.
    private mutating func placeNumberedServices() {
        let numbered = services.compactMap { service in NodeName.number(ofName: service.name).map { ($0, service) } }
        services.removeAll { NodeName.number(ofName: $0.name) != nil }
        for (number, service) in numbered.sorted(by: { $0.0 < $1.0 }) {
            services.insert(service, at: max(0, min(number - 1, services.count)))
        }
    }

    private mutating func findHosts(in service: ComposeService) {
        let commands = ["entrypoint", "command"].compactMap { service[$0]?.value.quotation }
        var texts = (commands + service.environment.compactMap(\.value)).map(variables.resolved)
        for file in service.items("env_file").compactMap({ path($0.value["path"] ?? $0.value) }) {
            texts += source.variables(in: file).values.sorted()
        }
        let words = texts.joined(separator: " ").split { !$0.isLetter && !$0.isNumber && !"-_.:@".contains($0) }
        for word in words {
            // In `postgres:1234@db:5432`, the first number is a password.
            let parts = word.split(separator: "@").last?.split(separator: ":") ?? []
            guard let host = parts.first else { continue }
            let ports = parts.dropFirst().prefix(1).compactMap { ComposePort.range($0)?.first }
            mentionedHosts[host.lowercased(), default: []] += ports
        }
    }
}
