import YAML

/// Replaces variables such as `${NAME}` in the values of cluster.yaml.
///
/// | written | becomes |
/// |---|---|
/// | `${NAME}` | the value; an error if NAME is not set |
/// | `${NAME:-text}`, `${NAME-text}` | the text if NAME is not set; with a colon also if it is empty |
/// | `${NAME:?reason}`, `${NAME?reason}` | an error with the reason if NAME is not set; with a colon also if it is empty |
/// | `${NAME:+text}`, `${NAME+text}` | the text if NAME is set, otherwise nothing; with a colon also if it is empty |
/// | `$${` | `${` |
///
/// Texts may contain variables themselves. This is the syntax of Docker Compose, except that `$NAME` and `$$` stay as
/// they are: they belong to the shell commands that cluster.yaml may contain. Variables are replaced after the file was
/// parsed, so that no value can add keys or change the structure.
///
/// Commands and `env` are texts for the nodes' programs, which have their own use for `${…}`; see ``Reader``.
struct Variables {
    private static let maxDepth = 8
    private static let programKeys = ["command", "env", "build", "validate"] + HookPlan.Name.allCases.map(\.key)

    /// The final consumer of a value, which decides how its variables are replaced.
    private enum Reader {
        case supervisor
        /// A node's program. `${PORT}` becomes that node's port, and other syntax, such as `${sys:user}`, is left
        /// unchanged.
        case program
        /// A node's shell. It replaces variables itself, and knows more of them: the node's, and those of its script.
        case shell
        /// The value stands in an `env_file`, which has the syntax of Compose.
        case file
    }

    private let values: [String: String]
    /// The placeholders for the variables that differ from node to node.
    private let ofNode: [String: String]
    private let problems: ConfigProblems
    private let budget: ExpansionBudget
    private var reader: Reader
    /// The variables that `env` gives a fixed value. A program gets them, but `${NAME}` does not.
    private var namesInEnv: Set<String> = []
    /// The files of `env_file`, which may explain why a variable is unset.
    private var files: EnvironmentFiles?
    /// Takes the variables of the programs' texts, if these are for an export.
    private var deferred: DeferredVariables?
    /// Whether the value is a text of a list, which ends up in a command or a variable.
    private var isOfList = false

    /// Returns the contents of the file with their variables replaced. Keys stay as they are.
    static func replace(
        in root: YAMLNode,
        by files: EnvironmentFiles,
        _ problems: ConfigProblems,
        deferring deferred: DeferredVariables?
    ) -> YAMLNode {
        let workers = [root["worker"]] + (root["roles"]?.entries ?? []).map(\.value)
        let ports = workers.flatMap {
            $0?["ports"]?.items?.compactMap(\.text) ?? $0?["ports"]?.entries?.map(\.key) ?? []
        }
        func variables(of worker: YAMLNode?) -> Variables {
            let ownID = (worker?["env"]?["NODE_ID"] ?? root["worker"]?["env"]?["NODE_ID"])?.text
            let entries = [root["worker"], worker].flatMap { $0?["env"]?.entries ?? [] }
            let fixedEntries = entries.filter { $0.value.text?.contains("${") == false }
            return Variables(
                values: files.shell.merging(files.variables(of: worker)) { ofShell, _ in ofShell },
                ofNode: placeholders(ownID: ownID, ports: ports),
                problems: problems,
                budget: files.budget,
                reader: .supervisor,
                namesInEnv: Set(fixedEntries.map(\.key)),
                files: files,
                deferred: deferred
            )
        }
        let shared = variables(of: nil)
        guard case .mapping = root.content else { return shared.replaced(in: root) }
        return root.mapValues { key, value in
            guard key == "roles", case .mapping = value.content else {
                return shared.replaced(in: value, under: key)
            }
            return value.mapValues { _, role in variables(of: role).replaced(in: role) }
        }
    }

    /// Returns a path of `env_file` with its variables replaced; nil if that fails, which the parser reports.
    static func replace(inPath path: String, by values: [String: String], _ budget: ExpansionBudget) -> String? {
        try? Variables(
            values: values,
            ofNode: [:],
            problems: ConfigProblems(file: ""),
            budget: budget,
            reader: .supervisor
        )
        .replaced(in: path[...], depth: 0)
    }

    /// Returns a value of an `env_file` with its variables replaced.
    static func replace(inValueOfFile text: String, by values: [String: String], _ budget: ExpansionBudget)
        throws(Problem) -> String
    {
        try Variables(values: values, ofNode: [:], problems: ConfigProblems(file: ""), budget: budget, reader: .file)
            .replaced(in: text[...], depth: 0)
    }

    /// Returns a command from another file with its variables replaced as in `worker.command`.
    static func replace(
        inCommand command: YAMLNode,
        of worker: WorkerPlan,
        by values: [String: String],
        _ problems: ConfigProblems
    ) -> YAMLNode {
        let ofNode = placeholders(ownID: worker.environment["NODE_ID"], ports: worker.ports)
        return Variables(values: values, ofNode: ofNode, problems: problems, budget: .forVariables(), reader: .program)
            .replaced(in: command)
    }

    /// Returns the names of all variables that the file may read, also through a script or as a bare item of `env`.
    static func names(in node: YAMLNode, under key: String = "") -> Set<String> {
        switch node.content {
        case .scalar(let scalar):
            if key == "env", EnvironmentName.isValid(scalar.text) { return [scalar.text] }
            guard scalar.text.utf8.contains(UInt8(ascii: "$")) else { return [] }
            return Set(ShellLexer.Dialect.anyShell.references(in: scalar.text).map(\.name))
        case .sequence(let items): return Set(items.flatMap { names(in: $0, under: key) })
        case .mapping(let entries): return Set(entries.flatMap { names(in: $0.value, under: $0.key) })
        }
    }

    private static func placeholders(ownID: String?, ports: [String]) -> [String: String] {
        var ofNode = ["PORT": "{{port}}", "NODE_ID": "{{name}}"]
        if let ownID, !ownID.contains("${") { ofNode["NODE_ID"] = ownID }
        for name in ports { ofNode[NamedPort(name: name, port: 0).variable] = "{{port.\(name)}}" }
        return ofNode
    }

    private func read(by reader: Reader) -> Variables {
        var copy = self
        copy.reader = reader
        return copy
    }

    private func replaced(in node: YAMLNode) -> YAMLNode {
        switch node.content {
        case .scalar(let scalar):
            return YAMLNode(.scalar(replaced(in: scalar, at: node.position)), at: node.position)
        case .sequence(let items):
            let script = reader == .program ? ShellScript.index(in: items.map { $0.text ?? "" }) : nil
            let filled = items.enumerated().map { index, item in
                var variables = read(by: index == script ? .shell : reader)
                // An export has to know the program, because it starts and stops a script differently.
                if index == 0 { variables.deferred = nil }
                return variables.replaced(in: item)
            }
            return YAMLNode(.sequence(filled), at: node.position)
        case .mapping: return node.mapValues { replaced(in: $1, under: $0) }
        }
    }

    private func replaced(in node: YAMLNode, under key: String) -> YAMLNode {
        var variables = read(by: Self.programKeys.contains(key) ? .program : reader)
        variables.isOfList = key == "each"
        return variables.replaced(in: node)
    }

    /// The result is a number or a boolean if it looks like one, quoted or not: inside brackets a variable has to be
    /// quoted. Anything else is text, even if it is empty.
    private func replaced(in scalar: YAMLScalar, at position: YAMLPosition) -> YAMLScalar {
        guard scalar.text.contains("${") else { return scalar }
        do throws(Problem) {
            let text = try replaced(in: scalar.text[...], depth: 0) { problem in
                guard reader != .supervisor, mayPassOn(problem) else { return false }
                problems.warn("this is passed to the program unchanged: \(problem.message)", at: position)
                return true
            }
            let plain = YAMLScalar(text, style: .plain)
            switch plain.resolved {
            case .boolean, .integer, .float, .outOfRange: return plain
            case .null, .string: return YAMLScalar(text, style: .doubleQuoted)
            }
        } catch {
            problems.report(error.message, at: position)
            return scalar
        }
    }

    struct Problem: Error {
        enum Kind: Equatable {
            /// The text is not a valid variable reference. It may be a program's own syntax, such as `${sys:user}`.
            case malformed
            case unset(name: String)
            case overLimit
        }

        let kind: Kind
        let message: String
    }

    /// Whether a program gets the text as it is written, in spite of a problem.
    private func mayPassOn(_ problem: Problem) -> Bool {
        switch problem.kind {
        case .malformed: true
        case .unset: files?.isProvisional == true
        case .overLimit: false
        }
    }

    /// - Parameter forgives: whether a variable with this problem stays as it is written.
    private func replaced(
        in text: Substring,
        depth: Int,
        forgives: (Problem) -> Bool = { _ in false }
    ) throws(Problem) -> String {
        if depth > Self.maxDepth { throw Problem(kind: .overLimit, message: "variables are nested too deeply") }
        let dialect: ShellLexer.Dialect =
            reader == .file ? .compose : reader == .shell && depth == 0 ? .clusterScript : .cluster
        var result = ""
        for token in dialect.tokens(in: text) {
            do throws(Problem) {
                result += try value(of: token, in: text, depth: depth)
            } catch {
                if !forgives(error) { throw error }
                result +=
                    "$"
                    + (try read(by: .program).replaced(in: token.source.dropFirst(), depth: depth, forgives: forgives))
            }
        }
        return result
    }

    private func value(of token: ShellLexer.Token, in text: Substring, depth: Int) throws(Problem) -> String {
        switch token.kind {
        case .escapedDollar: return "$"
        case .unclosedVariable:
            let rest = String(text[token.source.startIndex...].dropFirst(2)).abridged
            throw Problem(kind: .malformed, message: "'${\(rest)' has no closing brace; write $${ for a literal ${")
        // `$NAME` counts only if that variable is set, because a password may contain a dollar sign.
        case .variable(let reference) where token.source.hasPrefix("${") || values[reference.name] != nil:
            return try value(of: reference, depth: depth)
        default: return String(token.source)
        }
    }

    private func value(of reference: VariableReference, depth: Int) throws(Problem) -> String {
        let name = reference.name
        guard reference.isSupported else {
            let problem =
                name.isEmpty
                ? "is not a variable; expected a name such as ${HOME}, or $${ for a literal ${"
                : "is not supported; expected ${\(name)}, ${\(name):-default} or ${\(name):?reason}"
            throw Problem(
                kind: .malformed,
                message: "'${\((name + reference.operation + reference.argument).abridged)}' \(problem)"
            )
        }
        func expand(_ text: String) throws(Problem) -> String { try replaced(in: text[...], depth: depth + 1) }
        let ownValue = reader == .supervisor ? nil : ofNode[name]
        let found = ownValue ?? values[name]
        if ownValue == nil, let mark = try mark(for: reference) { return mark }
        guard let value = try reference.value(given: found, expand: expand) else {
            let reason = try expand(reference.argument)
            throw Problem(kind: .unset(name: name), message: message(onUnset: reference, reason: reason))
        }
        do {
            if value == found { try budget.spend(on: value) }
        } catch {
            throw Problem(kind: .overLimit, message: error.message)
        }
        return value
    }

    /// - Parameter reason: the text of `${NAME:?reason}`.
    private func message(onUnset reference: VariableReference, reason: String) -> String {
        let name = reference.name
        guard reference.operation.isEmpty else {
            return "the variable \(name) is not set" + (reason.isEmpty ? "" : ": \(reason)")
        }
        if namesInEnv.contains(name) {
            return "${\(name)} is filled in from your shell or from an `env_file`, but not from `env`; "
                + "write the value here, or move \(name) to an `env_file`"
        }
        return files?.complaint(aboutUseOf: name)
            ?? "the variable \(name) is not set; set it, or write ${\(name):-default}. "
            + "To pass the text to the program unchanged, write $${\(name)}"
    }

    /// Returns the character that stands for a variable in an export; nil if the variable is replaced as usual.
    ///
    /// No target can choose between two texts, or fill in a default that has placeholders or addresses of nodes. So the
    /// user's shell decides in these cases which text applies. The value of a variable is not used even then.
    private func mark(for reference: VariableReference) throws(Problem) -> String? {
        guard let deferred, reader != .supervisor || isOfList else { return nil }
        let (name, argument) = (reference.name, reference.argument)
        let value = values[name]
        var target = DeferredVariables.Reference(name: name)
        switch reference.operation.last {
        case "+": return nil
        case "-":
            let isPlain = !argument.contains(where: "${}\"'`\\\n".contains)
            let isLocal = ["localhost", "127.0.0.1", "[::1]"].contains { argument.contains($0) }
            if isPlain, !isLocal {
                target = DeferredVariables.Reference(name: name, operation: reference.operation, fallback: argument)
            } else if value == nil || value == "" && reference.operation == ":-" {
                return nil
            }
        case "?": break
        default:
            // `up` refuses this too.
            if value == nil, namesInEnv.contains(name) { return nil }
        }
        guard let mark = deferred.mark(for: target) else {
            throw Problem(kind: .overLimit, message: "there are too many variables for an export")
        }
        return mark
    }
}

extension YAMLNode {
    /// Returns a mapping with other values, and anything else unchanged.
    func mapValues(_ transform: (String, YAMLNode) -> YAMLNode) -> YAMLNode {
        guard case .mapping(let entries) = content else { return self }
        let new = entries.map {
            YAMLEntry(key: $0.key, keyPosition: $0.keyPosition, value: transform($0.key, $0.value))
        }
        return YAMLNode(.mapping(new), at: position)
    }

    var text: String? {
        if case .scalar(let scalar) = content { scalar.text } else { nil }
    }
}
