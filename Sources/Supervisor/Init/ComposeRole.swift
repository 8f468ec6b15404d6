import ClusterConfig
import YAML

/// Translates one service into a role. The extensions hold its program, its files and its addresses.
struct ComposeRole {
    /// What the roles so far have taken or reported.
    struct Claims {
        var nodeCount = 0
        var publishedPorts: Set<Int> = []
        var dockerfiles: Set<String> = []
    }

    private static let translatedKeys: Set<String> = [
        "image", "build", "entrypoint", "command", "environment", "env_file", "working_dir", "volumes", "ports",
        "expose", "hostname", "container_name", "networks", "links", "depends_on", "healthcheck", "restart", "scale",
        "deploy", "profiles", "stop_signal", "stop_grace_period", "tty", "stdin_open",
    ]
    /// The beginnings of the keys that only describe or confine a container.
    private static let harmlessKeys = [
        "annotations", "attach", "blkio", "cap_drop", "cgroup", "cpu", "develop", "init", "ipc", "label", "log", "mem",
        "oom", "pid", "platform", "pull_policy", "read_only", "security_opt", "shm_size", "storage_opt", "ulimits",
    ]
    private static let adviceByKey = [
        "user": "the program runs as you, so check that it can",
        "extends": "that service was not read, so add its settings",
        "network_mode": "each node has its own localhost, so dial other nodes by their role's name",
        "extra_hosts": "these names do not resolve, so give the program their addresses",
        "secrets": "nothing is mounted in /run/secrets, so tell the program where the files are",
        "configs": "nothing is mounted, so tell the program where the files are",
    ]

    let service: ComposeService
    let file: ComposeFile
    let isJob: Bool
    var claims: Claims
    var section = Draft.Section()
    var dockerfile = Dockerfile()
    var mounts: [Mount] = []
    /// The absolute working directory; nil for the node's own folder.
    var directory: String?
    var nodeCount = 1
    /// Whether a translated text needs a variable of `.env`.
    var usesDotEnv = false

    var source: DraftSource { file.source }
    var stockImage: StockImage? {
        StockImage.named(service["build"] == nil ? file.text(service["image"]?.value) ?? "" : dockerfile.base)
    }

    init(_ service: ComposeService, in file: ComposeFile, after claims: Claims) {
        self.service = service
        self.file = file
        self.claims = claims
        isJob = file.isAwaited(service, until: "service_completed_successfully")
        if service.role != service.name { section.addComment("A role cannot be named \(service.name).") }
        translateCount()
        translateFolders()
        translateProgram()
        translateAddresses()
        translateEnvironmentFiles()
        translateDependencies()
        translateRestart()
        translateStop()
        reportMounts()
        reportOtherKeys()
        self.claims.nodeCount += nodeCount
    }

    mutating func addGap(_ entry: YAMLEntry, _ advice: String) { section.addGap("\(file.quote(entry)): \(advice)") }

    mutating func addComment(_ entry: YAMLEntry, _ remark: String) {
        section.addComment("\(file.quote(entry)): \(remark).")
    }

    private func deployment(_ key: String) -> YAMLEntry? { service["deploy"]?.value.entries?.first { $0.key == key } }

    private mutating func translateCount() {
        if let entry = deployment("replicas") ?? service["scale"] {
            if let count = file.text(entry.value).flatMap({ Int($0) }), (0...1000 - claims.nodeCount).contains(count) {
                nodeCount = count
            } else {
                addGap(entry, "set `nodes` to a number; a cluster may have 1000")
            }
        }
        if let entry = service.items("profiles").first, file.hasDefaultServices {
            nodeCount = 0
            addComment(entry, "start it with `supervisor add \(service.role)`")
        }
        nodeCount = min(nodeCount, 1000 - claims.nodeCount)
        if nodeCount != 1 { section.set("nodes", "\(nodeCount)") }
        if isJob { section.set("job", "true") }
    }

    private mutating func translateDependencies() {
        var roles: [String] = []
        for dependency in service.dependencies {
            if let other = file.services.first(where: { $0.name == dependency.name }) {
                if !roles.contains(other.role) { roles.append(other.role) }
            } else {
                addGap(dependency.origin, "the file has no such service, so add its role, and name that in `after`")
            }
        }
        section.set("after", list: roles)
    }

    private mutating func translateRestart() {
        var policy = isJob ? "never" : nil
        if let entry = deployment("restart_policy") ?? service["restart"] {
            let text = file.text(entry.value["condition"] ?? entry.value) ?? "any"
            switch text.prefix(while: { $0 != ":" }) {
            case "no", "none", "false": policy = "never"
            case "always", "unless-stopped", "any": policy = isJob ? nil : "always"
            case "on-failure": policy = nil
            default: addGap(entry, "set `restart.policy` to always, on-failure or never")
            }
            if text.contains(":") || entry.value.entries?.contains(where: { $0.key != "condition" }) == true {
                addComment(entry, "`restart.limit` and `restart.backoff` apply instead of these numbers")
            }
        }
        if let policy { section.set("restart", "{policy: \(policy)}") }
    }

    private mutating func translateStop() {
        var settings: [String] = []
        if let entry = service["stop_signal"] {
            let signals = ["TERM", "INT", "HUP", "QUIT", "USR1", "USR2", "KILL"]
            let text = file.text(entry.value)?.uppercased()
            if let signal = signals.first(where: { text == $0 || text == "SIG\($0)" }) {
                settings.append("signal: \(signal)")
            } else {
                addGap(entry, "set `stop.signal` to one of \(signals.joined(separator: ", "))")
            }
        }
        if let entry = service["stop_grace_period"] {
            if let timeout = file.text(entry.value).flatMap(Self.duration) {
                settings.append("timeout: \(DurationFormat.text(timeout))")
            } else {
                addGap(entry, "set `stop.timeout` to a duration of up to 24h")
            }
        }
        section.set("stop", block: settings)
    }

    /// Reads a duration that may have several units, such as `1m30s`.
    private static func duration(_ text: String) -> Duration? {
        let (numbers, units) = (text.split(whereSeparator: \.isLetter), text.split { !$0.isLetter })
        let parts = zip(numbers, units).compactMap { DurationFormat.parse("\($0)\($1)") }
        let sum = parts.reduce(Duration.zero, +)
        return !parts.isEmpty && parts.count == numbers.count && sum <= ConfigLimits.period.upperBound ? sum : nil
    }

    private mutating func reportOtherKeys() {
        var harmless = (service["deploy"]?.value.entries ?? []).map { "deploy.\($0.key)" }
            .filter { $0 != "deploy.replicas" && $0 != "deploy.restart_policy" }
        if service["networks"] != nil { harmless.append("networks (all nodes share one)") }
        for entry in service.entries where !Self.translatedKeys.contains(entry.key) {
            if Self.harmlessKeys.contains(where: { entry.key.hasPrefix($0) }) {
                harmless.append(entry.key)
            } else {
                addGap(entry, Self.adviceByKey[entry.key] ?? "a role has no such key, so check that it runs without")
            }
        }
        if !harmless.isEmpty { section.addComment("Left out: \(harmless.joined(separator: ", ")).") }
    }
}
