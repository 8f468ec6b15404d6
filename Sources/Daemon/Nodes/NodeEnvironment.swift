import ClusterConfig
import ClusterFiles

/// Builds the environment of a node's process.
struct NodeEnvironment {
    /// The worker's settings, which nodes must not inherit from the daemon's own environment.
    static let workerSettings: Set<String> = [
        "PORT", "BIND", "ADVERTISE", "KNOWN_PEERS", "PUBLIC", "WEBSOCKET", "TOPOLOGY", "DEGREE", "DURABILITY",
        "NODE_ID",
        "MY_PUBLIC_KEY", "LOG_LEVEL", "ALLOWED_ORIGINS", "ALLOWED_HOSTS", "SUPERVISOR_SOCKET", "SUPERVISOR_FAULTS",
        ProcessMarker.variable,
    ]

    /// Lets malloc use large pages once a pool needs more than 2 MB. A node then stores a twentieth more transactions a
    /// second.
    private static let memoryTuning = ["GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"]

    /// The daemon's environment.
    let inherited: [String: String]
    let plan: ClusterPlan
    /// The control socket, of which only built-in workers are told.
    let socketPath: String

    /// - Parameters:
    ///   - settings: the node's settings, whose variables override those of `.env`.
    ///   - dotEnv: the contents of the node's `.env`, for programs that do not read it themselves.
    ///   - marker: identifies the process as the node's; see ``ProcessMarker``.
    ///   - awaitsWelcome: whether the built-in worker must not open links before the daemon has welcomed it, because
    ///     it has faults to apply or messages to report.
    func variables(
        of settings: NodeSettings,
        dotEnv: [String: String],
        marker: String,
        awaitsWelcome: Bool = false
    ) -> [String: String] {
        var variables = inherited.filter { !Self.workerSettings.contains($0.key) }
        // A node that the user has made need not have a `.env`. The built-in worker would obey this rather than its own.
        variables["PORT"] = settings.program.isBuiltIn ? nil : String(settings.port)
        for port in settings.namedPorts { variables[port.variable] = String(port.port) }
        variables.merge(dotEnv) { _, own in own }
        variables.merge(settings.environment) { _, own in own }
        variables["NODE_ID"] = settings.ownID ?? settings.name
        variables["PUBLIC"] = String(settings.isPublic)
        variables["WEBSOCKET"] = String(settings.usesWebSocket)
        variables["TOPOLOGY"] = plan.mesh.topology.rawValue
        variables["DEGREE"] = String(plan.mesh.degree)
        variables["DURABILITY"] = plan.mesh.durability.rawValue
        variables["ALLOWED_ORIGINS"] = plan.mesh.allowedOrigins.joined(separator: ",")
        variables["SUPERVISOR_SOCKET"] = settings.program.isBuiltIn ? socketPath : nil
        if settings.program.isBuiltIn { variables.merge(Self.memoryTuning) { own, _ in own } }
        if awaitsWelcome { variables["SUPERVISOR_FAULTS"] = "wait" }
        variables[ProcessMarker.variable] = marker
        return variables
    }
}
