import Basics
import ClusterConfig
import Posix
import Supervision
import YAML

/// The services of a compose file, and what they say about each other.
struct ComposeFile {
    /// The variables that make Compose read other files.
    static let fileVariables = ["COMPOSE_FILE", "COMPOSE_ENV_FILES", "COMPOSE_DISABLE_ENV_FILE"]
    static let profilesVariable = "COMPOSE_PROFILES"
    private static let dataWarning =
        "`supervisor down` deletes the data of all roles without `keep_data`. "
        + "To keep all data, use `supervisor down --keep`"
    private static let defaultStems = ["compose", "docker-compose"]
    private static let maxQuotationLength = 100
    private static let maxExtensions = 8

    let source: DraftInput
    private(set) var variables: ComposeVariables
    private(set) var services: [ComposeService] = []
    private(set) var dependencies: [ComposeService.Setting] = []
    /// The words of all commands and variables that may be host names, each with the ports that follow it.
    private(set) var mentionedHosts: [String: [Int]] = [:]
    /// The absolute paths of the bind-mounted folders in which any service stores data.
    private(set) var dataFolders: [String] = []
    /// The items of `volumes` in all services.
    private(set) var volumes: [ComposeVolume] = []
    private let declaredVolumes: YAMLNode?
    private let topLevelKeys: ComposeKeys

    init(_ source: DraftInput) throws(YAMLError) {
        self.source = source
        let expanded = try source.expandedDotEnv(over: ["PWD": source.folder])
        variables = ComposeVariables(values: source.variables(in: source.dotEnvPath).merging(expanded) { $1 })
        let contents = source.contents
        let root = try YAMLNode.parse(contents.span)
        try variables.checkSize(of: root, .forVariables())
        let top = (root.entries ?? []).filter { !$0.key.hasPrefix("x-") }
        // The first version of the format has the services at the top level.
        let isFlat =
            root["services"] == nil && top.contains { ($0.value["image"] ?? $0.value["build"]) != nil }
            && root["hooks"] == nil
        let written = isFlat ? top : root["services"]?.entries ?? []
        topLevelKeys = ComposeKeys(topLevel: isFlat ? [] : top)
        declaredVolumes = root["volumes"]
        guard (1...DraftInput.maxRoles).contains(written.count) else {
            throw YAMLError(
                "expected a compose file with 1 to \(DraftInput.maxRoles) services under `services`, "
                    + "or a file named Procfile",
                at: (root["services"] ?? root).position
            )
        }
        for (entry, role) in zip(written, Draft.roleNames(for: written.map(\.key))) {
            let entries = try Self.entries(of: entry, among: written, depth: 0)
            services.append(ComposeService(name: entry.key, role: role, position: entry.keyPosition, entries: entries))
        }
        dependencies = services.flatMap(\.dependencies)
        shareBuilds()
        placeNumberedServices()
        for service in services { findHosts(in: service) }
        volumes = services.flatMap { $0.items("volumes") }.map { ComposeVolume($0.value, in: self) }
        dataFolders = mounts.filter(\.holdsData).compactMap(\.boundPath).distinct
    }

    var draft: Draft {
        var draft = Draft(origin: source.name)
        draft.top.set("hosts", "separate")
        let hostName = Draft.Setting(
            key: "hostname",
            value: .text("{{role}}-{{index}}"),
            comment: "so that host names do not depend on the order of the roles"
        )
        draft.top.set("worker", entries: [hostName])
        draft.top.set("stop", "{timeout: 10s}", comment: "the default of Compose")
        if services.contains(where: { !volumeNames(of: $0).isEmpty }) { draft.top.addComment("\(Self.dataWarning).") }
        topLevelKeys.report(in: &draft.top, of: self)
        reportOtherFiles(in: &draft.top)
        if !hasDefaultServices {
            draft.top.addGap(
                "every service has `profiles`, so the new cluster.yaml starts all of them. "
                    + "Delete the roles that you do not need"
            )
        }
        var roles: [ComposeRole] = []
        for service in services {
            let role = ComposeRole(service, in: self, after: roles.last?.claims ?? ComposeRole.Claims())
            roles.append(role)
            draft.roles.append((service.role, role.section))
            for gap in VariableCheck(role: role).gaps { draft[service.role].addGap(gap) }
        }
        draft.missingFolders = missingFolders
        draft = ServiceFamily.foldAll(roles, in: draft)
        if let gap = VariableCheck.gap(aboutDotEnvOf: roles, isForAllRoles: draft.sharedVariableFile != nil) {
            draft.top.addGap(gap)
        }
        for service in services where service.role != service.name {
            draft[service.role].addComment("This is the service \(service.name), which is not a valid name for a role.")
        }
        return draft
    }

    /// This file as `docker compose config` prints it, with the values of `.env` in place of its variables.
    var withVariablesFilledIn: ComposeFile {
        var file = self
        file.variables.fillsIn = true
        return file
    }

    private var mounts: [ComposeMount] { services.flatMap { $0.items("volumes") }.map { ComposeMount($0, in: self) } }

    /// The bind-mounted folders of the project that do not exist. A missing file is left to the user.
    private var missingFolders: [String] {
        mounts.compactMap(\.boundPath).distinct.filter { !source.exists($0) && !File.looksLikeFile($0) }
    }

    /// Returns whether a volume is declared with `external: true` or `external: {name: …}`. Compose never deletes it.
    func isExternal(volume name: String) -> Bool {
        declaredVolumes?[name]?["external"].map { flag($0) != false } ?? false
    }

    /// Returns how many containers mount a named volume.
    func containerCount(usingVolume name: String) -> Int {
        let users = services.filter { volumeNames(of: $0).contains(name) }
        return users.reduce(0) { $0 + max(1, text($1.replicas?.value).flatMap { Int($0) }.map { min($0, 2) } ?? 1) }
    }

    /// Whether Compose starts anything without `--profile`.
    private var hasDefaultServices: Bool { services.contains(where: isEnabled) }

    /// Whether a service gets no nodes because of its `profiles`.
    func isOptional(_ service: ComposeService) -> Bool { !isEnabled(service) && hasDefaultServices }

    func volumeNames(of service: ComposeService) -> [String] {
        service.items("volumes").compactMap { ComposeVolume($0.value, in: self).name }
    }

    /// Returns the absolute paths in a service's `env_file`.
    func environmentFiles(of service: ComposeService) -> [String] {
        service.items("env_file").compactMap { path($0.value["path"] ?? $0.value) }
    }

    func isAwaited(_ service: ComposeService, until condition: String) -> Bool {
        dependencies.contains { $0.name == service.name && $0.value == condition }
    }

    /// Returns the value of a scalar, with its variables resolved.
    func text(_ node: YAMLNode?) -> String? { node?.scalarText.map(variables.resolved) }

    /// Reads a boolean, also in the spellings of YAML 1.1; nil for any other value.
    func flag(_ node: YAMLNode?) -> Bool? {
        switch text(node)?.lowercased() {
        case "true", "yes", "y", "on": true
        case "false", "no", "n", "off": false
        default: nil
        }
    }

    /// Returns the absolute path for one in the compose file.
    func path(_ node: YAMLNode?) -> String? { text(node).map { File.absolutePath(of: $0, in: source.folder) } }

    /// Returns the beginning of a gap or a comment, such as "compose.yaml:3 has `image: redis`".
    func quote(_ entry: YAMLEntry) -> String {
        let text = "\(entry.key): \(entry.value.quotation)"
        let shown = text.count > Self.maxQuotationLength ? "\(text.prefix(Self.maxQuotationLength))…" : text
        return "\(source.name):\(entry.keyPosition.line) has `\(shown)`"
    }

    private func isEnabled(_ service: ComposeService) -> Bool {
        let active = (variables.values[Self.profilesVariable] ?? "").split { $0 == "," || $0.isWhitespace }
        let profiles = service.items("profiles").compactMap { text($0.value) }
        return profiles.isEmpty || active.contains { $0 == "*" || profiles.contains(String($0)) }
    }

    /// Reports override files, and the settings of Compose in `.env`.
    private func reportOtherFiles(in top: inout Draft.Section) {
        let stem = source.name.split(separator: ".").dropLast().joined(separator: ".")
        let stems = Self.defaultStems.contains(stem) ? Self.defaultStems : [stem]
        for name in stems.flatMap({ ["\($0).override.yaml", "\($0).override.yml"] }) where source.hasNeighbour(name) {
            top.addGap("\(name) was not read: copy its settings into the new cluster.yaml yourself")
        }
        let names = variables.values.keys.filter { $0.hasPrefix("COMPOSE_") && $0 != Self.profilesVariable }.sorted()
        for name in names where Self.fileVariables.contains(name) {
            top.addGap(
                ".env sets \(name), which was ignored: if it selects other compose files, "
                    + "copy their settings into the new cluster.yaml"
            )
        }
        top.addLeftOut(names.filter { !Self.fileVariables.contains($0) }, of: ".env")
    }

    /// Gives a service the `build` of another one that builds its image.
    private mutating func shareBuilds() {
        let images = services.map { service in
            text(service["image"]?.value).map { $0.contains(":") ? $0 : "\($0):latest" }
        }
        let builds = services.map { $0.entries.filter { $0.key == "build" } }
        for index in services.indices where builds[index].isEmpty && images[index] != nil {
            let builder = services.indices.first { images[$0] == images[index] && !builds[$0].isEmpty }
            if let builder { services[index].entries += builds[builder] }
        }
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
            throw YAMLError(
                "`extends` forms a cycle, or a chain of more than \(maxExtensions) services",
                at: link.position
            )
        }
        return try entries(of: base, among: all, depth: depth + 1) + own.filter { $0.key != "extends" }
    }

    /// Moves a service named `node-2` to the second place, because commands take that name for the second node.
    private mutating func placeNumberedServices() {
        let numbered = services.compactMap { service in NodeName(text: service.name).map { ($0, service) } }
        services.removeAll { NodeName(text: $0.name) != nil }
        for (name, service) in numbered.sorted(by: { $0.0 < $1.0 }) {
            services.insert(service, at: max(0, min(name.number - 1, services.count)))
        }
    }

    private mutating func findHosts(in service: ComposeService) {
        let commands = ["entrypoint", "command"].compactMap { service[$0]?.value.quotation }
        var texts = (commands + service.environment.compactMap(\.value)).map(variables.resolved)
        for file in environmentFiles(of: service) {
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
