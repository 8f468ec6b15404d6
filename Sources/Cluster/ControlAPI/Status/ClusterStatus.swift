import JSON

/// The document of `supervisor status --json` and `GET /v1/status`.
package struct ClusterStatus: Equatable, Sendable {
    /// Raised when a field changes its meaning; new fields do not raise it.
    package static let schemaVersion = 1

    package struct Supervisor: Equatable, Sendable {
        package var pid: Int
        package var version: String
        package var uptimeSeconds: Double

        package init(pid: Int, version: String, uptimeSeconds: Double) {
            self.pid = pid
            self.version = version
            self.uptimeSeconds = uptimeSeconds
        }
    }

    /// An entry of `roles` in cluster.yaml.
    package struct Role: Equatable, Sendable {
        package var name: String
        /// The roles that its key `after` names.
        package var after: [String]
        package var isJob: Bool

        package init(_ name: String, after: [String] = [], isJob: Bool = false) {
            self.name = name
            self.after = after
            self.isJob = isJob
        }
    }

    package var name: String
    package var directory: String
    /// Nil if no daemon runs and the status comes from the state file.
    package var supervisor: Supervisor?
    package var mesh: MeshStatus
    /// Ordered by number.
    package var nodes: [NodeStatus]
    /// In the order of cluster.yaml, including those without nodes. Empty if no daemon runs.
    package var roles: [Role] = []
    /// What the supervisor cannot do for this cluster, why, and what to change; a sentence each.
    package var notes: [Sentence] = []
    /// Those of the notes that name traffic between nodes which faults do not reach.
    package var unreached: [Sentence] = []
    /// Those that name something else that the programs meet only under the supervisor.
    package var caveats: [Sentence] = []
    /// The entries of ``caveats`` which warn that the supervisor may have let a signal interrupt a node's system call.
    package var interruptions: [Sentence] = []
    /// Whether the nodes of a temporary copy use a Unix socket outside of it, which other copies would use too.
    package var hasSharedSocket = false
    /// Where else transactions are, besides the ready nodes. ``notes`` has a sentence for each place.
    package var otherPools: [OtherPool] = []
    /// The name of the configuration file, if some of its settings are not in force.
    package var unappliedConfiguration: String?
    /// The request to submit in place of a sample transaction; nil if the nodes take transactions.
    package var sample: JSONValue?
    /// As of the latest sync; nil unless the nodes speak Maelstrom's protocol.
    package var pipeTraffic: PipeTraffic?
    /// Nil unless the network has regions, uplinks or jitter.
    package var lateness: Lateness?
    /// The wire process, if one runs. It counts the bytes of all nodes, and its successor begins at 0.
    package var wirePID: Int?
    /// Whether faults may name `client`, the command of `run --client-faults`.
    package var hasClient = false
    /// The reason why a fault did not fit its link's protocol. It stays set after `heal`, until the next reset.
    package var voidFault: Sentence?
    /// Ordered by name.
    package var traps: [TrapStatus] = []
    /// Whether the nodes keep pools of transactions. If not, text for people leaves out pools and convergence.
    package var hasPools = true
    /// Whether anything suggests that the nodes understand `supervisor send`.
    package var takesSubmissions = true

    /// All nodes but the jobs.
    package var servers: [NodeStatus] { nodes.filter { !$0.isJob } }
    /// The nodes of the mesh: all but the jobs and the clients.
    package var members: [NodeStatus] { nodes.filter { !$0.isJob && !$0.isClient } }
    package var readyMembers: [NodeStatus] { nodes.filter { $0.state == .ready && !$0.isClient } }
    /// The status as it would be if the mesh had no clients.
    package var withoutClients: ClusterStatus {
        var status = self
        status.nodes.removeAll(where: \.isClient)
        status.mesh.clients = 0
        for node in nodes where node.isClient { status.mesh.crashLoops[node.name] = nil }
        return status
    }
    package var takesTransactions: Bool { sample == nil }
    /// The number of all faults: those of links, those of nodes, and traps.
    package var faultCount: Int { nodes.reduce(mesh.faults.count + traps.count) { $0 + $1.faults.texts.count } }

    package init(name: String, directory: String, supervisor: Supervisor?, mesh: MeshStatus, nodes: [NodeStatus]) {
        self.name = name
        self.directory = directory
        self.supervisor = supervisor
        self.mesh = mesh
        self.nodes = nodes
    }
}

extension ClusterStatus: APIDocument {
    package static var blank: Self { ClusterStatus(name: "", directory: "", supervisor: nil, mesh: .blank, nodes: []) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        declareSchemaVersion(&fields)
        fields.required("name", &name, .text)
        fields.required("directory", &directory, .text)
        fields.nullable("supervisor", &supervisor, .object(named: "Supervisor"))
        fields.required("mesh", &mesh, .object(named: "Mesh"))
        fields.required("nodes", &nodes, .objects(named: "Node"))
        fields.required("notes", &notes, .sentences)
        fields.optional("labelled_notes", &notes.labelledTexts, .texts)
        fields.required("unreached", &unreached, .sentences)
        fields.optional("labelled_unreached", &unreached.labelledTexts, .texts)
        fields.required("caveats", &caveats, .sentences)
        fields.optional("labelled_caveats", &caveats.labelledTexts, .texts)
        fields.required("interruptions", &interruptions, .sentences)
        fields.optional("labelled_interruptions", &interruptions.labelledTexts, .texts)
        fields.nullable("unapplied_configuration", &unappliedConfiguration, .text)
        fields.required("has_pools", &hasPools, .flag)
        fields.required("takes_submissions", &takesSubmissions, .flag)
        fields.verbatim("sample", &sample)
        fields.optional("maelstrom", &pipeTraffic, .object())
        fields.optional("lateness", &lateness, .object())
        fields.optional("roles", &roles, .objects(), default: [])
        fields.optional("other_pools", &otherPools, .objects(named: "OtherPool"), default: [])
        fields.optional("void_fault", &voidFault, .sentence)
        fields.optional("traps", &traps, .objects(), default: [])
        fields.optional("client_faults", &hasClient, .flag, default: false)
        fields.optional("shared_socket", &hasSharedSocket, .flag, default: false)
        fields.optional("wire_pid", &wirePID, .count)
    }

    private func declareSchemaVersion(_ fields: inout FieldCoder) {
        var version = Self.schemaVersion
        fields.required("schema", &version, .count.described(as: ["const": .integer(Self.schemaVersion)]))
    }
}

extension ClusterStatus.Supervisor: APIDocument {
    package static var blank: Self { Self(pid: 0, version: "", uptimeSeconds: 0) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("pid", &pid, .count)
        fields.required("version", &version, .text)
        fields.required("uptime_seconds", &uptimeSeconds, .seconds)
    }
}

extension ClusterStatus.Role: APIDocument {
    package static var blank: Self { Self("") }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("name", &name, .text)
        fields.required("after", &after, .texts)
        fields.required("job", &isJob, .flag)
    }
}
