import ClusterConfig

/// Gives a service the variables that cluster.yaml refers to, from a file that the user installs.
///
/// systemd replaces `${NAME}` in a command, but it knows no defaults, and replaces nothing in `Environment=`. In these
/// cases a shell fills in the values, and then becomes the program.
struct SystemdVariables {
    /// The variables for `Environment=`.
    private(set) var plain: [(name: String, value: String)] = []
    /// The variables that the shell sets.
    private var computed: [(name: String, value: String)] = []
    private let deferred: DeferredVariables
    /// The references for which the service needs the file.
    let supplied: [DeferredVariables.Reference]

    init(of node: ExportedNode, _ all: TargetVariables) {
        deferred = all.deferred
        supplied = node.suppliedReferences(all.deferred)
        let references = Dictionary(grouping: node.references(all.deferred), by: \.name)
        let namesInFile = Set(supplied.isEmpty ? [] : all.supplied.map(\.name))
        for (name, value) in node.sortedVariables where EnvironmentName.isValid(name) {
            let whole = deferred.whole(value)
            if let whole, whole.name == name, references[name]?.count == 1 {
                // The file overrides `Environment=`.
                if let fallback = whole.fallback { plain.append((name, fallback)) }
                continue
            }
            if namesInFile.contains(name) || !deferred.references(in: value).isEmpty {
                computed.append((name, value))
            } else {
                plain.append((name, value))
            }
        }
    }

    var needsFile: Bool { supplied.contains { $0.fallback == nil } }

    /// The command that fails if the file lacks a variable, which systemd would replace by nothing.
    var check: [String]? {
        let words = supplied.filter { $0.fallback == nil }.map { "\"${\($0.name)?}\"" }
        return words.isEmpty ? nil : ["sh", "-c", ": " + words.joined(separator: " ")]
    }

    /// Returns a command in which only references without a default are left to systemd.
    func command(_ command: [String]) -> [String] {
        let hasDefaults = command.flatMap(deferred.references).contains { $0.fallback != nil }
        if computed.isEmpty, !hasDefaults { return command }
        // The shell reads the values from its environment, so that they do not appear among its arguments.
        let words = command.map { deferred.forShell($0) }.joined(separator: " ")
        let assignments = computed.map { "\($0.name)=\(deferred.forShell($0.value))" }.joined(separator: " ")
        let script = computed.isEmpty ? "exec \(words)" : "set -- \(words); export \(assignments); exec \"$@\""
        return ["sh", "-c", script]
    }
}
