import ClusterConfig
import YAML

/// Translates one service of a compose file into a role. The files `ComposeRole+….swift` translate the service's
/// program, variables, disk and addresses.
struct ComposeRole {
    /// What the roles so far have taken or reported.
    struct Claims {
        var nodeCount = 0
        var publishedPorts: Set<Int> = []
        /// The first service with each build, by the settings of that build.
        var builds: [[String]: String] = [:]
        /// The first service in each working directory.
        var directories: [String: String] = [:]
        /// The files that were searched for paths of the container, each time together with those paths.
        var searches: Set<[String]> = []
    }

    private static let conditions = ["service_started", "service_healthy", "service_completed_successfully"]
    private static let stopSignals = ["TERM", "INT", "HUP", "QUIT", "USR1", "USR2", "KILL"]

    let service: ComposeService
    let file: ComposeFile
    let isJob: Bool
    /// The last setting of each name in the service's `environment`.
    let environment: [String: ComposeService.Setting]
    /// The variables in the service's `env_file`.
    let variablesOfFiles: [String: String]
    var claims: Claims
    var section = Draft.Section()
    var dockerfile = Dockerfile()
    var disk: ContainerDisk
    /// The working directory of the role's nodes.
    var directory = ContainerDisk.Place.inNode(".")
    var nodeCount = 1
    /// The names, addresses and ports by which other services may mention this one.
    var identity: Set<String> = []
    /// Whether a translated text needs a variable of `.env`.
    var usesDotEnv = false

    var source: DraftInput { file.source }
    var stockImage: StockImage? {
        StockImage.named(service["build"] == nil ? file.text(service["image"]?.value) ?? "" : dockerfile.base)
    }

    init(_ service: ComposeService, in file: ComposeFile, after claims: Claims) {
        self.service = service
        self.file = file
        self.claims = claims
        disk = ContainerDisk(source: file.source)
        isJob = file.isAwaited(service, until: "service_completed_successfully")
        environment = Dictionary(service.environment.map { ($0.name, $0) }) { _, later in later }
        variablesOfFiles = file.environmentFiles(of: service)
            .reduce([:]) { $0.merging(file.source.variables(in: $1)) { _, later in later } }
        translateCount()
        arrangeDisk()
        translateProgram()
        translateAddresses()
        translateEnvironmentFiles()
        translateDependencies()
        translateRestart()
        translateStop()
        translateTemplate()
        reportFixedVariables()
        ComposeKeys(service).report(in: &section, of: file)
        self.claims.nodeCount += nodeCount
    }

    mutating func addGap(_ entry: YAMLEntry, _ advice: String) { section.addGap(advice, quoting: file.quote(entry)) }

    mutating func addComment(_ entry: YAMLEntry, _ remark: String, comparingWith service: String? = nil) {
        section.addComment("\(file.quote(entry)): \(remark).", comparingWith: service)
    }

    private mutating func translateCount() {
        if let entry = service.replicas {
            let room = ConfigLimits.nodes - claims.nodeCount
            if let count = file.text(entry.value).flatMap({ Int($0) }), (0...room).contains(count) {
                nodeCount = count
            } else {
                addGap(entry, "set `nodes` to a number; a cluster can have up to \(ConfigLimits.nodes) nodes")
            }
        }
        if let entry = service["profiles"], file.isOptional(service) {
            addComment(
                entry,
                "`up` does not start this role. Start it with `supervisor add \(service.role)`, or set "
                    + "`nodes: \(max(nodeCount, 1))`"
            )
            nodeCount = 0
        }
        if claims.nodeCount + nodeCount > ConfigLimits.nodes {
            nodeCount = 0
            section.addGap(
                "a cluster can have only \(ConfigLimits.nodes) nodes, and the roles above use all of them: "
                    + "lower their `nodes`"
            )
        }
        if isJob { return translateJob() }
        if nodeCount != 1 { section.set("nodes", "\(nodeCount)") }
    }

    /// The file does not say whether a job is a seed or a migration. A seed may overwrite data, so the job is manual.
    private mutating func translateJob() {
        nodeCount = 0
        section.set("nodes", "0")
        section.set("job", "once")
        section.addGap(
            "\(source.name):\(service.position.line) defines \(service.name), which is a job (a task that ends). `up` "
                + "does not run it. If it loads initial data, run it with `supervisor add \(service.role)`. "
                + "If it is safe to repeat, as a migration is, write `job: always` and delete `nodes: 0`"
        )
    }

    private mutating func translateDependencies() {
        var roles: [String] = []
        for dependency in service.dependencies {
            let entry = dependency.origin
            guard let other = file.services.first(where: { $0.name == dependency.name }) else {
                addGap(
                    entry,
                    "the compose file has no such service, so add a role for it, and list that role in `after`"
                )
                continue
            }
            if !roles.contains(other.role) { roles.append(other.role) }
            let isRequired = nodeCount > 0 && file.flag(entry.value[other.name]?["required"]) != false
            if isRequired, file.isOptional(other) || file.text(other.replicas?.value) == "0" {
                addGap(entry, "\(other.role) has `nodes: 0`, so give it at least one node, or remove it from `after`")
            }
            if entry.key == "depends_on", let condition = dependency.value, !Self.conditions.contains(condition) {
                addGap(
                    entry,
                    "this condition is not supported. "
                        + "`after` waits until the other role is ready, so check that this is enough"
                )
            }
        }
        section.set("after", list: roles)
    }

    private mutating func translateRestart() {
        var policy = isJob ? "never" : nil
        if let entry = service.restartPolicy {
            let text = file.text(entry.value["condition"] ?? entry.value) ?? "any"
            switch text.prefix(while: { $0 != ":" }) {
            case "no", "none", "false": policy = "never"
            case "always", "unless-stopped", "any": policy = isJob ? nil : "always"
            case "on-failure": policy = nil
            default: addGap(entry, "set `restart.policy` to always, on-failure or never")
            }
            if text.contains(":") {
                addComment(entry, "the number of retries was left out; `restart.limit` sets it")
            }
        }
        if let policy { section.set("restart", "{policy: \(policy)}") }
    }

    private mutating func translateStop() {
        var settings = Draft.Section()
        let own = service["stop_signal"]
        if let text = own.map({ file.text($0.value) ?? "" }) ?? dockerfile.stopSignal {
            if let signal = Self.stopSignals.first(where: { [$0, "SIG\($0)"].contains(text.uppercased()) }) {
                settings.set("signal", signal)
            } else {
                let origin = own.map(file.quote) ?? "the Dockerfile has `STOPSIGNAL \(text)`"
                section.addGap("\(origin): set `stop.signal` to one of \(Self.stopSignals.joined(separator: ", "))")
            }
        }
        if let entry = service["stop_grace_period"] {
            if let timeout = file.text(entry.value).flatMap(Self.duration) {
                settings.set("timeout", DurationFormat.text(timeout))
            } else {
                addGap(entry, "set `stop.timeout` to a duration of up to 24h")
            }
        }
        section.set("stop", entries: settings.settings)
    }

    /// Reads a duration that may have several units, such as `1m30s`.
    private static func duration(_ text: String) -> Duration? {
        let numbers = text.split(whereSeparator: \.isLetter)
        let units = text.split { !$0.isLetter }
        let parts = zip(numbers, units).compactMap { DurationFormat.parse("\($0)\($1)") }
        let sum = parts.reduce(Duration.zero, +)
        return !parts.isEmpty && parts.count == numbers.count && sum <= ConfigLimits.period.upperBound ? sum : nil
    }
}
