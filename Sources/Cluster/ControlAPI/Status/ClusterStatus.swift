import JSON

/// The document of `supervisor status --json` and `GET /v1/status`.
package struct ClusterStatus: Equatable, Sendable {
    /// Raised when a field changes its meaning; new fields do not raise it.
    package static let schema = 1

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
    package var notes: [String] = []
    /// Those of the notes that name traffic between nodes which faults do not reach.
    package var unreached: [String] = []
    /// Those that name something else that the programs meet only under the supervisor.
    package var caveats: [String] = []
    /// The entries of ``caveats`` which warn that the supervisor may have let a signal interrupt a node's system call.
    package var interruptions: [String] = []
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
    /// Whether the nodes keep pools of transactions. If not, text for people leaves out pools and convergence.
    package var hasPools = true
    /// Whether anything suggests that the nodes understand `supervisor send`.
    package var takesSubmissions = true

    /// The nodes of the mesh: all but the jobs.
    package var members: [NodeStatus] { nodes.filter { !$0.isJob } }
    package var takesTransactions: Bool { sample == nil }

    package init(name: String, directory: String, supervisor: Supervisor?, mesh: MeshStatus, nodes: [NodeStatus]) {
        self.name = name
        self.directory = directory
        self.supervisor = supervisor
        self.mesh = mesh
        self.nodes = nodes
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        guard try fields.integer("schema") == Self.schema else {
            throw fields.bad("schema", "\(Self.schema); the daemon is of another version than this program")
        }
        name = try fields.string("name")
        directory = try fields.string("directory")
        supervisor = fields.has("supervisor") ? try Supervisor(try fields.object("supervisor")) : nil
        mesh = try MeshStatus(try fields.object("mesh"))
        nodes = []
        for node in try fields.objects("nodes") { nodes.append(try NodeStatus(node)) }
        for role in try fields.optional("roles", fields.objects) ?? [] { roles.append(try Role(role)) }
        notes = try fields.optional("notes", fields.strings) ?? []
        unreached = try fields.optional("unreached", fields.strings) ?? []
        caveats = try fields.optional("caveats", fields.strings) ?? []
        interruptions = try fields.optional("interruptions", fields.strings) ?? []
        for pool in try fields.optional("other_pools", fields.objects) ?? [] { otherPools.append(try OtherPool(pool)) }
        unappliedConfiguration = try fields.optional("unapplied_configuration", fields.string)
        sample = fields.json("sample")
        pipeTraffic = try fields.optional("maelstrom", fields.object).map(PipeTraffic.init)
        lateness = try fields.optional("lateness", fields.object).map(Lateness.init)
        wirePID = try fields.optionalInteger("wire_pid")
        hasClient = try fields.optional("client_faults", fields.bool) ?? false
        hasSharedSocket = try fields.optional("shared_socket", fields.bool) ?? false
        hasPools = try fields.optional("has_pools", fields.bool) ?? takesTransactions
        takesSubmissions = try fields.optional("takes_submissions", fields.bool) ?? true
    }

    package var json: JSONValue {
        var members: JSONObject = [
            "schema": .integer(Self.schema), "name": .string(name), "directory": .string(directory),
            "supervisor": .optional(supervisor, \.json), "mesh": mesh.json, "nodes": .array(nodes.map(\.json)),
            "notes": .array(notes.map(JSONValue.string)), "unreached": .array(unreached.map(JSONValue.string)),
            "caveats": .array(caveats.map(JSONValue.string)), "interruptions": .strings(interruptions),
            "unapplied_configuration": .optional(unappliedConfiguration, JSONValue.string),
            "has_pools": .bool(hasPools), "takes_submissions": .bool(takesSubmissions),
        ]
        (members["sample"], members["maelstrom"]) = (sample, pipeTraffic?.json)
        members["lateness"] = lateness?.json
        if !roles.isEmpty { members["roles"] = .array(roles.map(\.json)) }
        if !otherPools.isEmpty { members["other_pools"] = .array(otherPools.map(\.json)) }
        if hasClient { members["client_faults"] = true }
        if hasSharedSocket { members["shared_socket"] = true }
        members["wire_pid"] = wirePID.map(JSONValue.integer)
        return .object(members)
    }
}

extension ClusterStatus.Supervisor {
    init(_ fields: FieldReader) throws(DocumentError) {
        pid = try fields.integer("pid")
        version = try fields.string("version")
        uptimeSeconds = try fields.double("uptime_seconds")
    }

    var json: JSONValue {
        ["pid": .integer(pid), "version": .string(version), "uptime_seconds": .seconds(uptimeSeconds)]
    }
}

extension ClusterStatus.Role {
    init(_ fields: FieldReader) throws(DocumentError) {
        name = try fields.string("name")
        after = try fields.strings("after")
        isJob = try fields.bool("job")
    }

    var json: JSONValue { ["name": .string(name), "after": .strings(after), "job": .bool(isJob)] }
}

/// The state of the mesh.
package struct MeshStatus: Equatable, Sendable {
    /// Whether all ready nodes that can be linked are, or in a partial mesh, whether they are connected through each
    /// other. True for a single ready node, and false while there are ``crashLoops``.
    package var isFormed: Bool
    /// Whether the mesh is formed, the pools of all ready nodes are equal, and no removed node is handing over its pool.
    /// Nil if a ready node does not report its pool.
    package var isConverged: Bool?
    package var links: Int
    package var linksExpected: Int
    /// The number of peers that each node of a partial mesh aims for; nil in a full mesh.
    package var degree: Int?
    /// The number of expected links that are cut by faults.
    package var linksCut: Int
    /// The faults that the user has set.
    package var faults: Faults
    /// Whether the user's own programs connect all nodes with fewer links than a full mesh has.
    package var isSparse: Bool
    /// The hook that is running now.
    package var hook: String?
    /// The number of nodes that cannot start until the user mends a node or a hook of an earlier role.
    package var blocked = 0
    /// The number of ready nodes that are not linked with the largest part of the mesh, and need not be.
    package var idle = 0
    /// The links that an exit or a fault has ended, if a formed mesh has been split since then.
    package var lostLinks: [NodePair] = []
    /// The nodes that crash again after each start, although they get ready.
    package var crashLoops: [String: CrashLoop] = [:]

    package init(
        isFormed: Bool,
        isConverged: Bool?,
        links: Int,
        linksExpected: Int,
        degree: Int? = nil,
        linksCut: Int = 0,
        faults: Faults = Faults(),
        isSparse: Bool = false,
        hook: String? = nil
    ) {
        self.isSparse = isSparse
        self.hook = hook
        self.isFormed = isFormed
        self.isConverged = isConverged
        self.links = links
        self.linksExpected = linksExpected
        self.degree = degree
        self.linksCut = linksCut
        self.faults = faults
    }

    /// Whether all expected links exist, except those cut by faults.
    package var isAsFormedAsCanBe: Bool { links + linksCut >= linksExpected }

    init(_ fields: FieldReader) throws(DocumentError) {
        isFormed = try fields.bool("formed")
        isConverged = try fields.optional("converged", fields.bool)
        links = try fields.integer("links")
        linksExpected = try fields.integer("links_expected")
        degree = try fields.optionalInteger("degree")
        linksCut = try fields.optionalInteger("links_cut") ?? 0
        faults = fields.has("faults") ? try Faults(try fields.object("faults")) : Faults()
        isSparse = try fields.optional("sparse", fields.bool) ?? false
        hook = try fields.optional("hook", fields.string)
        idle = try fields.optionalInteger("idle") ?? 0
        for names in try fields.optional("lost_links", fields.lists) ?? [] {
            guard names.count == 2 else { throw fields.bad("lost_links", "pairs of nodes") }
            lostLinks.append(NodePair(names[0], names[1]))
        }
        blocked = try fields.optionalInteger("blocked") ?? 0
        crashLoops = try fields.optional("crash_loops", fields.object).map([String: CrashLoop].init) ?? [:]
    }

    /// Nil if no link is lost.
    var lostLinksAsJSON: JSONValue? {
        lostLinks.isEmpty ? nil : .array(lostLinks.map { [.string($0.first), .string($0.second)] })
    }

    package var json: JSONValue {
        var document: JSONObject = [
            "formed": .bool(isFormed), "converged": .optional(isConverged, JSONValue.bool), "links": .integer(links),
            "links_expected": .integer(linksExpected), "links_cut": .integer(linksCut), "faults": faults.json,
        ]
        document["degree"] = degree.map(JSONValue.integer)
        if isSparse { document["sparse"] = true }
        if idle > 0 { document["idle"] = .integer(idle) }
        document["lost_links"] = lostLinksAsJSON
        if blocked > 0 { document["blocked"] = .integer(blocked) }
        document["hook"] = hook.map(JSONValue.string)
        document["crash_loops"] = crashLoops.json
        return .object(document)
    }
}
