import JSON

/// The body of `POST /v1/nodes`: start existing nodes, and create new ones.
package struct AddNodes: Equatable, Sendable {
    package enum Amount: Equatable, Sendable {
        /// This many new nodes, with the lowest free numbers.
        case more(Int)
        /// Enough new nodes for this total; existing ones are started.
        case upTo(Int)
        /// The same, with the total from cluster.yaml.
        case configured
        /// No new nodes, unless `nodes` in cluster.yaml has grown. Stopped nodes stay stopped.
        case present
    }

    package static let maxCount = 1000
    private static let words: [String: Amount] = ["configured": .configured, "present": .present]

    package var amount: Amount
    /// The role of the nodes that ``Amount/more(_:)`` adds. Nil means the only role with several nodes.
    package var role: String?
    package var isPublic: Bool
    /// The variables of the user's shell; nil for those that the cluster has.
    package var environment: [String: String]?

    package init(_ amount: Amount, role: String? = nil, isPublic: Bool = true, environment: [String: String]? = nil) {
        self.role = role
        self.environment = environment
        self.amount = amount
        self.isPublic = isPublic
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        try self.init(try FieldReader(parsing: bytes))
    }

    package init(_ fields: FieldReader) throws(DocumentError) {
        try fields.expect(["count", "up_to", "role", "public", "environment"])
        if fields.has("up_to") {
            if let other = ["count", "role"].first(where: fields.has) {
                throw .senseless(path: "up_to", problem: "cannot be combined with \(other)")
            }
            if let named = fields.json("up_to")?.string.flatMap({ Self.words[$0] }) {
                amount = named
            } else {
                amount = .upTo(try fields.integer("up_to", in: 1...Self.maxCount))
            }
        } else {
            amount = .more(try fields.optionalInteger("count", in: 1...Self.maxCount) ?? 1)
        }
        role = try fields.optional("role", fields.string)
        isPublic = try fields.optional("public", fields.bool) ?? true
        environment = try ShellVariables(fields).environment
    }

    package var json: JSONValue {
        var members: JSONObject =
            switch amount {
            case .more(let count): ["count": .integer(count)]
            case .upTo(let total): ["up_to": .integer(total)]
            case .configured: ["up_to": "configured"]
            case .present: ["up_to": "present"]
            }
        members["role"] = role.map(JSONValue.string)
        members["public"] = .bool(isPublic)
        members["environment"] = environment.map(JSONValue.variables)
        return .object(members)
    }
}

/// The response to requests about several nodes: the names of the affected ones.
package struct NodeNames: Equatable, Sendable {
    package var names: [String]
    /// Paths with a node's name that were skipped because they are no part of the cluster.
    package var skipped: [String]
    /// The nodes that run again in folders that `remove --keep` has left.
    package var takenBack: [String]
    /// The nodes whose running processes an update replaces.
    package var restarted: [String]
    package var keptPools: [KeptPool]
    /// Sentences for the user: which jobs run and why, and which nodes wait for them.
    package var notes: [String] = []
    /// The roles with `job: once` that do not run, because their stores may have data.
    package var skippedJobs: [String] = []

    package init(
        _ names: [String],
        skipped: [String] = [],
        takenBack: [String] = [],
        restarted: [String] = [],
        keptPools: [KeptPool] = []
    ) {
        self.keptPools = keptPools
        self.restarted = restarted
        self.names = names
        self.skipped = skipped
        self.takenBack = takenBack
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        names = try fields.strings("nodes")
        skipped = try fields.optional("skipped", fields.strings) ?? []
        takenBack = try fields.optional("taken_back", fields.strings) ?? []
        restarted = try fields.optional("restarted", fields.strings) ?? []
        keptPools = try fields.keptPools()
        notes = try fields.optional("notes", fields.strings) ?? []
        skippedJobs = try fields.optional("skipped_jobs", fields.strings) ?? []
    }

    package var json: JSONValue {
        var document: JSONObject = [
            "nodes": .array(names.map(JSONValue.string)), "skipped": .array(skipped.map(JSONValue.string)),
        ]
        if !takenBack.isEmpty { document["taken_back"] = .array(takenBack.map(JSONValue.string)) }
        if !notes.isEmpty { document["notes"] = .strings(notes) }
        if !skippedJobs.isEmpty { document["skipped_jobs"] = .strings(skippedJobs) }
        if !restarted.isEmpty { document["restarted"] = .strings(restarted) }
        if !keptPools.isEmpty { document["kept_pools"] = .array(keptPools.map(\.json)) }
        return .object(document)
    }
}

/// The response to a request that names a list of nodes.
package struct ListAnswer: Sendable {
    /// For each node of the list, why the request has failed; nil if it has succeeded.
    package let errors: [APIError?]
    package let keptPools: [KeptPool]

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        let answers = try FieldReader(parsing: bytes).objects("nodes")
        keptPools = Array(try answers.map { answer throws(DocumentError) in try answer.keptPools() }.joined())
        errors = try answers.map { answer throws(DocumentError) in
            answer.has("error") ? try APIError(answer) : nil
        }
    }
}

/// The body of `POST /v1/down` and of `DELETE /v1/nodes/{name}`.
package struct DownRequest: Equatable, Sendable {
    /// Whether to keep folders and data for the next `up`.
    package var keep: Bool

    package init(keep: Bool) {
        self.keep = keep
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes, isStrict: true)
        try fields.expect(["keep"])
        // Refuse `null` instead of using the default: a script's unset variable must not delete the data.
        keep = fields.json("keep") == nil ? false : try fields.bool("keep")
    }

    package var json: JSONValue { ["keep": .bool(keep)] }
}

/// The response to ``DownRequest``, sent when everything is stopped.
package struct DownResult: Equatable, Sendable {
    /// The names of the stopped nodes.
    package var stopped: [String]
    /// Paths that stay because the supervisor did not make them or was told to keep them, each with the reason.
    package var left: [String]
    /// Paths that could not be deleted, each with the reason. Their nodes are still recorded, so that the next `down`
    /// retries.
    package var failed: [String]
    /// The nodes that were killed, because they had not exited after `stop.timeout`.
    package var killed: [String] = []
    /// The nodes that have crashed while they were stopping.
    package var crashed: [String] = []
    /// The nodes that stay because of `keep_data`.
    package var kept: [String] = []

    package init(stopped: [String], left: [String], failed: [String] = []) {
        self.stopped = stopped
        self.left = left
        self.failed = failed
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        stopped = try fields.strings("stopped")
        left = try fields.strings("left")
        failed = try fields.optional("failed", fields.strings) ?? []
        killed = try fields.optional("killed", fields.strings) ?? []
        kept = try fields.optional("kept", fields.strings) ?? []
        crashed = try fields.optional("crashed", fields.strings) ?? []
    }

    package var json: JSONValue {
        var members: JSONObject = [
            "stopped": .strings(stopped), "left": .strings(left), "failed": .strings(failed),
            "killed": .strings(killed),
            "crashed": .strings(crashed),
        ]
        if !kept.isEmpty { members["kept"] = .strings(kept) }
        return .object(members)
    }
}
