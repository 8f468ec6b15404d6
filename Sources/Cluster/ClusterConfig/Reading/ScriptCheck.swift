import Basics
import Supervision
import YAML

/// Reports a `${NAME}` in a script if nothing can set that variable.
///
/// A command such as `app --password ${PASSWORD}` runs in a shell, which would put in an empty text. That shell also has the
/// node's variables and those of its script, so the check refuses only a name that it finds nowhere else.
struct ScriptCheck {
    /// The variables that the supervisor, its default template or a shell sets.
    private static let providedNames: Set<Substring> = [
        "ADVERTISE", "ALLOWED_ORIGINS", "CLIENT_TOKEN_FILE", "DEGREE", "DURABILITY", "HOST", "MESH_NODES",
        "MY_PUBLIC_KEY", "NODE_ID", "PORT", "PUBLIC", "TOPOLOGY", "WEBSOCKET",
        "_", "EPOCHREALTIME", "EPOCHSECONDS", "EUID", "FUNCNAME", "HOSTNAME", "HOSTTYPE", "IFS", "LINENO", "MACHTYPE",
        "OLDPWD", "OPTARG", "OPTIND", "OSTYPE", "PATH", "PIPESTATUS", "PPID", "PWD", "RANDOM", "REPLY", "SECONDS",
        "SHLVL", "SRANDOM", "UID",
    ]
    private static let providedPrefixes = ["PORT_", "SUPERVISOR_", "BASH"]
    /// The commands that set variables which the script does not name.
    private static let importingCommands: Set<Substring> = [".", "source", "eval", "export"]

    /// cluster.yaml with its variables as they are written.
    let root: YAMLNode
    let plan: ClusterPlan
    let files: EnvironmentFiles
    let read: EnvironmentFile.Reader

    func run(_ problems: ConfigProblems) {
        let uses = Self.scripts(in: root).flatMap { script in
            Self.names(neededBy: script.text ?? "").filter { !isSet($0) }.map { (name: $0, position: script.position) }
        }
        if uses.isEmpty || files.isProvisional || hooksMayWriteVariables { return }
        let mentioned = Self.words(in: root).union(namesInDotEnvFiles)
        for (name, position) in uses where !mentioned.contains(name[...]) {
            problems.report(
                "the variable \(name) is not set; set it, or write ${\(name):-default}. "
                    + "If the script gets it in another way, write $\(name) or $${\(name)}",
                at: position
            )
        }
    }

    private func isSet(_ name: String) -> Bool {
        files.shell[name] != nil || files.sets(name) || Self.providedNames.contains(name[...])
            || Self.providedPrefixes.contains(where: name.hasPrefix)
    }

    /// Whether a hook runs before the nodes, and could write an `env_file` or a node's `.env`.
    private var hooksMayWriteVariables: Bool {
        plan.hooks.commands[.setup] != nil
            || plan.allRoles.contains { $0.hooks.commands[.initialise] != nil }
    }

    /// The names in the `.env` of each template and of each existing node.
    private var namesInDotEnvFiles: [Substring] {
        let name = NodeTemplate.settingsFile
        let ofTemplates = plan.templates.compactMap(\.folder).flatMap { ["\($0)/\(name)", "\($0)/\(name).template"] }
        let ofNodes = NodeName.upTo(max(plan.nodes, 1)).map { "\($0)/\(name)" }
        // Most of these files do not exist.
        return (ofTemplates + ofNodes).compactMap { try? read($0).get() }.flatMap {
            DotEnv($0).values.keys.map { $0[...] }
        }
    }

    /// Returns the scripts of the commands that begin with a shell. Any other program may set variables for its shell.
    private static func scripts(in node: YAMLNode) -> [YAMLNode] {
        guard let items = node.items else { return (node.entries ?? []).flatMap { scripts(in: $0.value) } }
        let words = items.map { $0.text ?? "" }
        guard ShellScript.shells.contains(words.first?.split(separator: "/").last ?? ""),
            let index = ShellScript.index(in: words)
        else { return [] }
        return [items[index]]
    }

    /// Returns the names in each `${NAME}` without a default; none if the script could get them from elsewhere.
    private static func names(neededBy script: String) -> [String] {
        let commands = script.split(whereSeparator: ";&|({\n".contains).map { $0.split(whereSeparator: \.isWhitespace) }
        let imports = commands.contains { words in
            let name = words.first { !["then", "else", "do"].contains($0) } ?? ""
            // `export A=1` names its variable, but `export $(cat vars)` does not.
            return importingCommands.contains(name) && (name != "export" || !words.contains { $0.contains("=") })
        }
        // The body of a here-document may be meant for another program.
        if imports || script[...].has("<<") { return [] }
        let references = ShellLexer.Dialect.nodeShell.tokens(in: script).compactMap(\.reference)
        return references.filter { $0.isSupported && $0.operation.isEmpty }.map(\.name).distinct
    }

    /// Returns all words in the YAML, except the names in references such as `${NAME}`. A script may define a variable
    /// with any of these words, for example `peer` in `for peer in`.
    private static func words(in node: YAMLNode) -> Set<Substring> {
        switch node.content {
        case .sequence(let items): return Set(items.flatMap(words))
        case .mapping(let entries):
            return Set(
                entries.flatMap {
                    $0.key == "env" ? ($0.value.entries ?? []).map { $0.key[...] } : Array(words(in: $0.value))
                }
            )
        case .scalar(let scalar):
            let plain = ShellLexer.Dialect.anyShell.tokens(in: scalar.text).map { token in
                guard let reference = token.reference else { return token.text }
                // `${NAME:=value}` assigns.
                return reference.operation.hasSuffix("=") ? " \(reference.name) " : " "
            }
            return Set(plain.joined().split { !$0.isLetter && !$0.isNumber && $0 != "_" })
        }
    }
}
