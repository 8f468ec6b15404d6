import Basics
import ClusterConfig
import YAML

/// The command, its environment and the health check.
extension ComposeRole {
    /// Stands for an unknown program. A role without a command would run the built-in node.
    private static let unknownProgram = "TODO"
    /// The variables that the supervisor sets itself, whatever `env` says.
    private static let overriddenNames = ["PUBLIC", "WEBSOCKET"]

    mutating func translateProgram() {
        let command = translateCommand()
        var variables = translateEnvironment()
        variables += variablesOfScript(in: command, besides: Set(variables.map(\.name)))
        let plain = variables.filter { Self.fitsEnv($0.name) }
        // cluster.yaml's `env` rejects variable names such as `discovery.type`. The draft sets those variables by
        // prefixing the command with env(1).
        let assignments = variables.filter { !Self.fitsEnv($0.name) }.map {
            "\(Draft.literal($0.name))=\($0.value ?? "")"
        }
        section.set("command", list: (assignments.isEmpty ? [] : ["env"] + assignments) + command)
        section.set("env", entries: plain.map { Draft.Setting(key: $0, value: $1.map(Draft.Value.text) ?? .inherited) })
        for (key, ours) in [("tty", "tty"), ("stdin_open", "stdin")] {
            if file.flag(service[key]?.value) == true { section.set(ours, "true") }
        }
    }

    mutating func translateEnvironmentFiles() {
        var paths: [String] = []
        for item in service.items("env_file") {
            if let path = file.path(item.value["path"] ?? item.value), source.read(path) != nil {
                paths.append(path)
                if item.value["format"] != nil {
                    addGap(
                        item,
                        "`format` is not supported. "
                            + "The supervisor removes quotes and expands ${NAME} in this file, so check its values"
                    )
                }
            } else if file.flag(item.value["required"]) == false {
                addComment(item, "this file does not exist; if you create it, add it to `env_file`")
            } else {
                addGap(item, "this file does not exist, so create it, and add it to `env_file`")
            }
        }
        for path in paths { reportVariables(inFile: path) }
        if usesDotEnv { reportVariables(inFile: source.dotEnvPath) }
        let addsDotEnv = usesDotEnv && !paths.contains(source.dotEnvPath)
        section.set(
            "env_file",
            list: ((addsDotEnv ? [source.dotEnvPath] : []) + paths).map(source.rebased),
            comment: addsDotEnv ? "for ${NAME}" : nil
        )
    }

    /// Returns the command for `health.ready`, if Compose waits for the check. Other checks may never have succeeded, or
    /// may need the services that start later.
    mutating func translateHealthCheck() -> [String]? {
        let isAwaited = file.isAwaited(service, until: "service_healthy")
        guard let (command, entry) = healthCheck else {
            if isAwaited {
                section.addGap(
                    "\(source.name):\(service.position.line) has no health check for \(service.name), but another "
                        + "service waits for one: if the image has a check, write it in `health.ready`"
                )
            }
            return nil
        }
        // A check such as `pg_isready` needs the image's Unix socket or its users, and would fail until `up` times out.
        let needsImage = stockImage?.command.isEmpty == true
        if isAwaited, !isJob, !needsImage { return command.map { translate($0, of: entry) } }
        let origin = entry.key == "build" ? "The Dockerfile has a HEALTHCHECK" : file.quote(entry)
        let remark =
            isJob
            ? "a job has no health check"
            : "this check was left out. If `up` should wait for it, put its command in `health.ready`"
        section.addComment("\(origin): \(remark).")
        return nil
    }

    /// The service's check, or else the Dockerfile's, in the syntax of Compose. Nil if it is disabled.
    private var healthCheck: (command: [String], origin: YAMLEntry)? {
        if let entry = service["healthcheck"] {
            let test = entry.value["test"]
            let words = test?.items?.compactMap(\.scalarText) ?? test?.scalarText.map { ["CMD-SHELL", $0] } ?? []
            if file.flag(entry.value["disable"]) == true || words.first == "NONE" { return nil }
            if words.first == "CMD-SHELL" {
                return (dockerfile.shell + [words.dropFirst().joined(separator: " ")], entry)
            }
            let command = Array(words.dropFirst(words.first == "CMD" ? 1 : 0))
            if !command.isEmpty { return (command, entry) }
        }
        guard let entry = service["build"], !dockerfile.healthCheck.isEmpty else { return nil }
        return (dockerfile.healthCheck.map { $0.replacing("$", with: "$$") }, entry)
    }

    private mutating func translateCommand() -> [String] {
        let entrypoint = translateWords(of: "entrypoint")
        var command = entrypoint ?? translate(fromDockerfile: dockerfile.entrypoint)
        // A service's entrypoint also discards the image's command.
        command +=
            translateWords(of: "command") ?? translate(fromDockerfile: entrypoint == nil ? dockerfile.command : [])
        if let path = command.first.flatMap({ pathOfCopiedProgram(named: $0) }) { command[0] = path }
        if entrypoint == nil, let stockImage { command = stockImage.command(with: command) }
        var advice = "install the program on this machine"
        if command.first.map({ $0.isEmpty || $0.hasPrefix("-") }) ?? true {
            command.insert(Self.unknownProgram, at: 0)
            advice += ", and replace \(Self.unknownProgram) in `command` with its name"
        } else if service["build"] != nil, stockImage == nil {
            return command
        } else if entrypoint == nil, stockImage == nil {
            advice += ". If the image has an entrypoint, put it at the start of `command`"
        } else {
            advice += ", and check `command`"
        }
        if let more = stockImage?.advice, !StockImage.isClient(command) { advice += " (\(more))" }
        if let entry = service["build"] ?? service["image"] {
            addGap(entry, advice)
        } else if command[0] == Self.unknownProgram {
            section.addGap("\(source.name):\(service.position.line) has no command: \(advice)")
        }
        return command
    }

    private mutating func translateWords(of key: String) -> [String]? {
        guard let entry = service[key] else { return nil }
        if let items = entry.value.items { return items.map { translate($0.quotation, of: entry) } }
        guard let text = entry.value.scalarText, let words = ComposeVariables.words(of: text) else {
            addGap(entry, "this command could not be split into arguments, so write `command` as a list")
            return []
        }
        if words.contains(where: ["&&", "||", "|", ";", ">", "&"].contains) {
            addGap(
                entry,
                "this command contains shell syntax, but does not run in a shell. "
                    + "If it needs a shell, write `command` as a single string"
            )
        } else if ComposeVariables.words(of: file.variables.resolved(text))?.map(\.isEmpty)
            != words.map({ file.variables.resolved($0).isEmpty })
        {
            addGap(
                entry,
                "a variable in this command is empty or contains spaces. "
                    + "The supervisor passes it as exactly one argument, so check `command`"
            )
        }
        return words.map { translate($0, of: entry) }
    }

    private static func fitsEnv(_ name: String) -> Bool {
        EnvironmentName.isValid(name) && !overriddenNames.contains(name)
    }

    /// Returns the variables of the Dockerfile and the service, without PORT. One without a value comes from the shell.
    private mutating func translateEnvironment() -> [(name: String, value: String?)] {
        var result: [(name: String, value: String?)] = []
        let arguments = Set(service.buildArguments.map(\.name))
        let overridden = Set(service.environment.map(\.name) + ["PORT", ""]).union(variablesOfFiles.keys)
        var ofImage = dockerfile.environment
        if ofImage["HOME"] == nil { ofImage["HOME"] = disk.home }
        for (name, value) in ofImage.sorted(on: \.key) where !overridden.contains(name) {
            let usesArgument = ComposeVariables.references(in: value).contains { arguments.contains($0.name) }
            if dockerfile.unresolved.contains(name), usesArgument {
                section.addGap(
                    "the Dockerfile has `ENV \(name)=\(value)`, which uses a build argument: set \(name) under `env`"
                )
            } else if name == "PATH" || dockerfile.unresolved.contains(name) {
                section.addLeftOut(["`ENV \(name)=\(value)`"], of: "the Dockerfile")
            } else {
                result += translate(fromDockerfile: [value]).map { (name, $0) }
            }
        }
        for variable in service.environment.keepingLast(ofEach: \.name) where variable.name != "PORT" {
            let name = variable.name
            if name.isEmpty || name.contains("$") {
                addGap(
                    variable.origin,
                    "the name of this variable could not be read, so add it to `env` as NAME: value"
                )
            } else if let value = variable.value ?? file.variables.values[name].map({ _ in "${\(name)}" }) {
                result.append((name, translate(value, of: variable.origin)))
            } else if Self.fitsEnv(name) {
                result.append((name, nil))
                guard variablesOfFiles[name] != nil else { continue }
                addGap(
                    variable.origin,
                    "if your shell does not set \(name), Compose leaves it unset, "
                        + "but the supervisor uses the value from `env_file`"
                )
            } else {
                addGap(
                    variable.origin,
                    "this variable name is not allowed under `env`, "
                        + "so put `env \(name)=VALUE` at the start of `command`"
                )
            }
        }
        return result
    }

    /// Returns an entry `NAME: ${NAME}` for each variable that a script takes from `.env`. The node's shell would otherwise
    /// get the value in that file even if the user's shell has another, which Compose prefers.
    private func variablesOfScript(in command: [String], besides own: Set<String>) -> [(name: String, value: String?)] {
        guard let index = ShellScript.index(in: command) else { return [] }
        let names = ShellLexer.Dialect.draft.references(in: command[index]).map(\.name).distinct.filter { name in
            let isOwn = own.contains(name) || variablesOfFiles[name] != nil
            return file.variables.values[name] != nil && !isOwn && Self.fitsEnv(name)
        }
        return names.map { ($0, "${\($0)}") }
    }

    private mutating func translate(fromDockerfile words: [String]) -> [String] {
        guard let entry = service["build"] else { return [] }
        return words.map { translate($0.replacing("$", with: "$$"), of: entry) }
    }
}
