import JSON
import Supervision

/// The body of the requests that read cluster.yaml, apart from ``AddNodes``.
package struct ShellVariables: Equatable, Sendable {
    /// The variables of the user's shell; nil for those that the cluster has.
    package var environment: [String: String]?

    package init(environment: [String: String]?) {
        self.environment = environment
    }

    package init(_ fields: FieldReader) throws(DocumentError) {
        environment = try fields.optional("environment", fields.object)?.variables()
        // A process could not be given these.
        if environment?.contains(where: { $0.contains("=") || ($0 + $1).utf8.contains(0) }) == true {
            throw fields.bad("environment", "names without '=', and no NUL")
        }
    }

    package var json: JSONValue { ["environment": .optional(environment, JSONValue.variables)] }
}

/// The response to `POST /v1/compare`: how the running cluster differs from its files.
package struct Comparison: Equatable, Sendable {
    /// Each list has keys of cluster.yaml, such as `env.LOG_LEVEL`, names of programs, and paths of files.
    package struct Node: Equatable, Sendable {
        package var name: String
        package var role: String?
        package var isJob = false
        /// Nil for a server, and in the response of a daemon before 0.26.0.
        package var jobKind: JobKind?
        /// Whether the node runs the built-in program, which keeps all its data on the disk.
        package var comesWithSupervisor = false
        package var keepsData = false
        /// What has changed since the node was started.
        package var outOfDate: [String] = []
        /// What its latest requested start has brought up to date.
        package var changed: [String] = []
        /// The files of the template that it does not get, because its copies were changed.
        package var kept: [String] = []
        /// The keys, and the files in its folder, whose lists were made before nodes were added or removed.
        package var oldLists: [String] = []
        /// The inherited variables that a restart with `--update` would take away or change.
        package var variables: [String] = []
        /// Those that its latest requested start has taken away or changed.
        package var changedVariables: [String] = []
        /// False if an earlier daemon has started its process, so that nobody knows which variables it has inherited.
        package var areVariablesKnown = true
        /// When its process started, in milliseconds since 1970, if it may depend on files that ``Comparison/paths`` lacks.
        package var guessedSince: Int?

        package init(name: String) {
            self.name = name
        }
    }

    package struct Role: Equatable, Sendable {
        package let name: String
        package let nodes: Int
        package let template: String

        package init(name: String, nodes: Int, template: String) {
            self.name = name
            self.nodes = nodes
            self.template = template
        }
    }

    /// The configuration file, as `up` was given it.
    package var file: String
    /// Why the files cannot be applied; nil if they can.
    package var problem: String?
    /// The keys of the file that are not in force in the whole cluster.
    package var settings: [String] = []
    /// The value of `nodes` in the file.
    package var configuredNodes: Int
    package var template: String
    /// The roles in the file, in its order.
    package var roles: [Role] = []
    package var build: [String]?
    package var buildSeconds: Double
    package var nodes: [Node] = []
    /// The daemon has found that the nodes' programs use these files and folders. It may miss some.
    package var paths: [String] = []
    /// The nodes were seen to write to these files outside their folders.
    package var written: [String] = []
    /// The nodes' folders have links to these files and folders, in which they may store data.
    package var linked: [String] = []
    /// The commands name these files, which have appeared while the nodes ran, and so count as their data.
    package var outputs: [String] = []
    /// These words of the commands may name files, but the daemon could not follow them.
    package var unresolved: [String] = []
    /// The values of the key `sources`, and whether any node has none.
    package var sources: [[String]] = []
    package var guessesSources = false

    package var outOfDate: Set<String> { Set(nodes.flatMap(\.outOfDate)) }

    package init(file: String, configuredNodes: Int, template: String, build: [String]?, buildSeconds: Double) {
        self.file = file
        self.configuredNodes = configuredNodes
        self.template = template
        self.build = build
        self.buildSeconds = buildSeconds
    }

    package init(parsing bytes: [UInt8]) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        file = try fields.string("file")
        problem = try fields.optional("problem", fields.string)
        settings = try fields.strings("settings")
        configuredNodes = try fields.integer("configured_nodes")
        template = try fields.string("template")
        build = try fields.optional("build", fields.strings)
        buildSeconds = try fields.double("build_seconds")
        paths = try fields.strings("paths")
        written = try fields.optional("written", fields.strings) ?? []
        linked = try fields.optional("linked", fields.strings) ?? []
        outputs = try fields.optional("outputs", fields.strings) ?? []
        unresolved = try fields.optional("unresolved", fields.strings) ?? []
        sources = try (fields.optional("sources", fields.objects) ?? []).map { key throws(DocumentError) in
            try key.strings("patterns")
        }
        guessesSources = try fields.optional("guesses_sources", fields.bool) ?? (build != nil)
        roles = try (fields.optional("roles", fields.objects) ?? []).map { role throws(DocumentError) in
            Role(name: try role.string("name"), nodes: try role.integer("nodes"), template: try role.string("template"))
        }
        nodes = try fields.objects("nodes").map { node throws(DocumentError) in
            var compared = Node(name: try node.string("name"))
            compared.role = try node.optional("role", node.string)
            compared.outOfDate = try node.strings("out_of_date")
            compared.changed = try node.strings("changed")
            compared.kept = try node.strings("kept")
            compared.oldLists = try node.optional("old_lists", node.strings) ?? []
            compared.variables = try node.optional("variables", node.strings) ?? []
            compared.changedVariables = try node.optional("changed_variables", node.strings) ?? []
            compared.areVariablesKnown = try node.optional("variables_known", node.bool) ?? true
            compared.keepsData = try node.optional("keep_data", node.bool) ?? false
            compared.isJob = try node.optional("job", node.bool) ?? false
            compared.jobKind = try node.optional("job_kind", node.string).flatMap(JobKind.init)
            compared.comesWithSupervisor = try node.optional("built_in", node.bool) ?? false
            compared.guessedSince = try node.optionalInteger("guessed_since_ms", in: 0...Int.max)
            return compared
        }
    }

    package var json: JSONValue {
        let nodes = nodes.map { node -> JSONValue in
            var members: JSONObject = [
                "name": .string(node.name), "out_of_date": .strings(node.outOfDate), "changed": .strings(node.changed),
                "kept": .strings(node.kept),
            ]
            if !node.oldLists.isEmpty { members["old_lists"] = .strings(node.oldLists) }
            if !node.variables.isEmpty { members["variables"] = .strings(node.variables) }
            if !node.changedVariables.isEmpty { members["changed_variables"] = .strings(node.changedVariables) }
            if !node.areVariablesKnown { members["variables_known"] = false }
            if node.keepsData { members["keep_data"] = true }
            if node.isJob { members["job"] = true }
            members["job_kind"] = node.jobKind.map { .string($0.rawValue) }
            if node.comesWithSupervisor { members["built_in"] = true }
            members["guessed_since_ms"] = node.guessedSince.map(JSONValue.integer)
            members["role"] = node.role.map(JSONValue.string)
            return .object(members)
        }
        var members: JSONObject = [
            "file": .string(file), "problem": .optional(problem, JSONValue.string), "settings": .strings(settings),
            "configured_nodes": .integer(configuredNodes), "template": .string(template),
            "build": .optional(build, JSONValue.strings), "build_seconds": .seconds(buildSeconds),
            "nodes": .array(nodes), "paths": .strings(paths),
            "outputs": .strings(outputs), "unresolved": .strings(unresolved),
            "written": .strings(written), "linked": .strings(linked), "guesses_sources": .bool(guessesSources),
            "sources": .array(sources.map { ["patterns": .strings($0)] }),
        ]
        if !roles.isEmpty {
            members["roles"] = .array(
                roles.map { ["name": .string($0.name), "nodes": .integer($0.nodes), "template": .string($0.template)] }
            )
        }
        return .object(members)
    }
}
