import Basics
import ClusterConfig
import Posix
import YAML

/// Finds the secrets in a cluster's files. It needs no valid plan, because the error about an invalid one is masked too.
/// A file that cannot be read or parsed is skipped, since it gives no value to a node either.
extension Secrets {
    private static let limitInBytes = 1 << 20
    /// How far before a variable we look for its option.
    private static let maxOptionLength = 64

    /// Adds the values of `${NAME}`, of each `env_file`, and of the headers in hunt.yaml, and the shell's passwords.
    ///
    /// - Parameter shell: the variables with which the nodes are started.
    package func add(from layout: Layout, shell: [String: String] = CurrentProcess.environment()) {
        let roots = [layout.configFile, layout.path(of: "hunt.yaml")].compactMap {
            Self.text(at: $0).flatMap(Self.parse)
        }
        // Nodes inherit the shell, which is how CI passes its secrets. Most of its variables are none, so both tests apply.
        for (name, value) in shell where SecretRule.isSecretName(name) && !SecretRule.isOrdinary(value) {
            add(value, named: "")
        }
        var known = shell
        let budget = ExpansionBudget.forVariables()
        for path in roots.first.map({ EnvironmentFile.paths(in: $0, shell: shell) }) ?? [] {
            guard let contents = try? File.read(layout.path(of: path), limitInBytes: DotEnv.limitInBytes),
                let file = try? EnvironmentFile(contents, path: path, variables: known, budget)
            else { continue }
            for (name, value) in file.values { add(value, named: name) }
            for (name, written) in DotEnv(contents).values { addVariables(in: written, under: name, known) }
            known = file.known
        }
        known.merge(shell) { _, ofShell in ofShell }
        for root in roots {
            Self.visitTexts(in: root) { text, label, keys in
                if keys.dropLast().last == "headers" { addHeader(text, named: label) }
                // A bare name in the list `env` stands for that variable.
                if keys.last == "env", let value = known[text] { add(value, named: text) }
                addVariables(in: text, under: label, known)
            }
        }
        let own = CurrentProcess.environment()
        variables = variables.filter { own[$0.key] == $0.value }
    }

    /// Does the same for a cluster that may have been started from another shell, or with other values.
    package func add(fromRunning layout: Layout) {
        add(from: layout)
        guard let record = try? StateFile.load(layout) else { return }
        if !record.variables.isEmpty {
            add(from: layout, shell: CurrentProcess.environment().merging(record.variables) { $1 })
        }
        // The daemon has the variables of the first `up`, and each node those of its own start.
        let processes = [layout.runningDaemon].compactMap(\.self) + record.nodes.compactMap(\.process?.pid)
        let written = Self.text(at: layout.configFile) ?? ""
        // Without variables or files in cluster.yaml, the processes' variables do not matter.
        guard written.contains("$") || written[...].has("env") else { return }
        let shells = processes.map(Self.environment)
        // The variables that differ from node to node would make us read the files once for each.
        let inherited = shells.map { shell in
            shell.filter { written[...].has($0.key) || shells[0][$0.key] != nil }.filter { $0.key != "PORT" }
        }
        for shell in inherited.distinct { add(from: layout, shell: shell) }
        // The processes may be gone. A text that a node was started with, and that cluster.yaml lacks, is from a variable.
        var texts = [written]
        if let root = Self.parse(written) { Self.visitTexts(in: root) { text, _, _ in texts.append(text) } }
        for root in record.nodes.compactMap(\.configuration).distinct.compactMap(Self.parse) {
            Self.visitTexts(in: root) { text, label, keys in
                let isOfProgram = keys.contains(where: ["command", "env", "hooks", "ready"].contains)
                if isOfProgram, !texts.contains(where: { $0[...].has(text) }) { add(text, named: label) }
            }
        }
    }

    /// A placeholder such as `{value}` differs in each request, so the texts around it are judged one by one.
    private func addHeader(_ text: String, named name: String) {
        add(text, named: name)
        guard text.contains("{") else { return }
        for part in text.split(separator: "}") { add(String(part.prefix { $0 != "{" }), named: "") }
    }

    /// - Parameter label: the key or the option before the text. It may show that `${X}` is a password.
    private func addVariables(in text: String, under label: String, _ known: [String: String]) {
        guard text.contains("$") else { return }
        let dialect = ShellLexer.Dialect.anyShell
        var names: Set<String> = []
        for token in dialect.tokens(in: text) {
            guard let reference = token.reference else { continue }
            let before = text[..<token.source.startIndex].suffix(Self.maxOptionLength).split(
                whereSeparator: \.isWhitespace
            )
            let option = before.last.flatMap { $0.hasPrefix("-") || $0.hasSuffix("=") ? String($0) : nil }
            let ownLabel = token.source.utf8.count == text.utf8.count ? label : option ?? ""
            if let value = known[reference.name] {
                add(value, named: "\(reference.name) \(ownLabel)")
                if names.insert(reference.name).inserted,
                    SecretRule.secrets(in: value, named: reference.name).contains(value)
                {
                    variables[reference.name] = value
                }
            }
            addVariables(in: reference.argument, under: ownLabel, known)
        }
    }

    /// Calls `visit` for each scalar, with its text, its key or the option before it, and the path of keys to it.
    private static func visitTexts(
        in node: YAMLNode,
        label: String = "",
        keys: [String] = [],
        _ visit: (String, String, [String]) -> Void
    ) {
        switch node.content {
        case .scalar(let scalar): visit(scalar.text, label, keys)
        case .mapping(let entries):
            for entry in entries { visitTexts(in: entry.value, label: entry.key, keys: keys + [entry.key], visit) }
        case .sequence(let items):
            var option = ""
            for item in items {
                visitTexts(in: item, label: option, keys: keys, visit)
                guard case .scalar(let scalar) = item.content else { continue }
                option = scalar.text.hasPrefix("-") && !scalar.text.contains("=") ? scalar.text : ""
            }
        }
    }

    /// Returns no variables if the process has exited.
    private static func environment(of pid: Int32) -> [String: String] {
        let entries = ((try? ProcessEnvironment.bytes(of: pid)) ?? []).split(separator: 0)
        let pairs = entries.compactMap { String(decoding: $0, as: UTF8.self)[...].cut(at: "=") }
        return Dictionary(pairs.map { (String($0.before), String($0.after)) }) { first, _ in first }
    }

    private static func text(at path: String) -> String? {
        (try? File.read(path, limitInBytes: limitInBytes)).map {
            String(decoding: TextDecoder.decode($0), as: UTF8.self)
        }
    }

    private static func parse(_ text: String) -> YAMLNode? {
        let bytes = Array(text.utf8)
        return try? YAMLNode.parse(bytes.span, allowingPlaceholders: true)
    }
}
