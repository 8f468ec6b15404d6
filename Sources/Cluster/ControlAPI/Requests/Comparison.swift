import Supervision

/// The response to `POST /v1/compare`: how the running cluster differs from its files.
package struct Comparison: Equatable, Sendable {
    /// Each list has keys of cluster.yaml, such as `env.LOG_LEVEL`, names of programs, and paths of files.
    package struct Node: Equatable, Sendable {
        package var name: NodeName
        package var role: String?
        package var isJob = false
        /// Nil for a server.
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

        package init(name: NodeName) {
            self.name = name
        }
    }

    package struct Role: Equatable, Sendable {
        package private(set) var name: String
        package private(set) var nodes: Int
        package private(set) var template: String

        package init(name: String, nodes: Int, template: String) {
            self.name = name
            self.nodes = nodes
            self.template = template
        }
    }

    /// The configuration file, as `up` was given it.
    package var file: String
    /// Why the files cannot be applied; nil if they can.
    package var problem: Sentence?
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
}

extension Comparison: APIDocument {
    package static var blank: Self {
        Comparison(file: "", configuredNodes: 0, template: "", build: nil, buildSeconds: 0)
    }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("file", &file, .text)
        fields.nullable("problem", &problem, .sentence)
        fields.optional("labelled_problem", &problem.labelledText, .text)
        fields.required("settings", &settings, .texts)
        fields.required("configured_nodes", &configuredNodes, .count)
        fields.required("template", &template, .text)
        fields.nullable("build", &build, .texts)
        fields.required("build_seconds", &buildSeconds, .seconds)
        fields.required("nodes", &nodes, .objects())
        fields.required("paths", &paths, .texts)
        fields.defaulted("outputs", &outputs, .texts, default: [])
        fields.defaulted("unresolved", &unresolved, .texts, default: [])
        fields.required("written", &written, .texts)
        fields.defaulted("linked", &linked, .texts, default: [])
        fields.required("guesses_sources", &guessesSources, .flag)
        fields.required("sources", &sources, .sourcePatterns)
        fields.optional("roles", &roles, .objects(), default: [])
    }
}

extension Comparison.Node: APIDocument {
    package static var blank: Self { Self(name: .first) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("name", &name, .node)
        fields.required("out_of_date", &outOfDate, .texts)
        fields.required("changed", &changed, .texts)
        fields.required("kept", &kept, .texts)
        fields.optional("old_lists", &oldLists, .texts, default: [])
        fields.optional("variables", &variables, .texts, default: [])
        fields.optional("changed_variables", &changedVariables, .texts, default: [])
        fields.optional("variables_known", &areVariablesKnown, .flag, default: true)
        fields.optional("keep_data", &keepsData, .flag, default: false)
        fields.optional("job", &isJob, .flag, default: false)
        fields.optional("job_kind", &jobKind, .wordIfKnown(), default: nil)
        fields.optional("built_in", &comesWithSupervisor, .flag, default: false)
        fields.optional("guessed_since_ms", &guessedSince, .largeCount)
        fields.optional("role", &role, .text)
    }
}

extension Comparison.Role: APIDocument {
    package static var blank: Self { Self(name: "", nodes: 0, template: "") }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("name", &name, .text)
        fields.required("nodes", &nodes, .count)
        fields.required("template", &template, .text)
    }
}

/// The value of one key `sources` in cluster.yaml.
private struct SourcesEntry: APIDocument {
    var patterns: [String] = []

    static var blank: Self { SourcesEntry() }

    mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("patterns", &patterns, .texts)
    }
}

extension FieldFormat<[[String]]> {
    /// An array such as `[{"patterns": ["*.py"]}]`.
    fileprivate static let sourcePatterns: Self = FieldFormat<[SourcesEntry]>.objects().converted(
        read: { entries in entries.map(\.patterns) },
        write: { lists in lists.map { SourcesEntry(patterns: $0) } }
    )
}
