import ClusterConfig
import HuntModel
import YAML

/// Reads the key `client`, which has a command, or a mapping with a command and its settings.
extension HuntPlan {
    private static let clientKeys: ConfigKeys = [
        ("command", "The client and its arguments."),
        ("processes", "How many processes each node gets at most."),
        ("cas", "Whether the client takes compare-and-set requests."),
        ("port", "A name from worker.ports, which {port} then stands for."),
        ("role", "The role whose nodes take the requests."),
        ("timeout", "How long to wait for an answer."),
    ]
    private static let clientExample = #"[python3, client.py, "{host}", "{port}"]"#

    mutating func readClient(_ file: ConfigSection) {
        for key in ["write", "read", "cas"] where file.has(key) {
            file.report(key, "cannot be combined with `client`, which handles all requests; delete one of them")
        }
        let isMapping = file.node("client")?.entries != nil
        let section =
            isMapping
            ? file.section("client", keys: Self.clientKeys)
            : ConfigSection(
                YAMLNode(.mapping([]), at: file.position(of: "client")),
                path: "client",
                keys: Self.clientKeys,
                problems: file.problems
            )
        if isMapping, section.requiredKey(among: ["command"]) == nil {
            file.report("client", "lacks a command, such as \(Self.clientExample)")
        }
        let (owner, key) = isMapping ? (section, "command") : (file, "client")
        let start = RequestSection(section, .write, holding: .nothing, of: cluster, at: nil)
            .start(ofClient: owner.command(key, example: Self.clientExample), at: key, in: owner)
        let processes = section.value(
            "processes",
            as: .integer(WorkloadLimits.processes),
            default: WorkloadLimits.usualProcesses
        )
        if processes == 1, keep.needs.transactions {
            section.report("processes", "is 1, so no transactions would overlap at a node; allow at least 2")
        }
        let compares = section.value("cas", as: .boolean, default: false)
        if compares, keep.needs.writes != .replace { section.report("cas", "is only checked with `keep: register`") }
        guard let start else { return }
        dialect = ProgramDialect(start, processes: processes, compares: compares, keep.needs)
        keys = file.value("keys", as: .integer(WorkloadLimits.keys), default: traits.writesKeys ? Self.defaultKeys : 1)
    }

    /// Reports an isolation level for which no transactions could be sent.
    func checkTransactions(_ file: ConfigSection) {
        guard keep.needs.transactions, !traits.fixesPromise else { return }
        if !file.has("client") {
            file.report(
                "keep",
                "is \(keep.name), which needs a program for transactions; "
                    + "add one, as in `client: \(Self.clientExample)`"
            )
        }
        if let volume, volume < 2 { file.report("volume", "is \(volume), but transactions come in bursts; raise it") }
    }
}
