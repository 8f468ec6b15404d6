import ClusterConfig
import YAML

/// The places where `${NAME}` may get another value than in Compose.
extension ComposeRole {
    /// The keys whose variables are filled in when the draft is written.
    private static let fixedKeys = [
        "build", "container_name", "env_file", "expose", "hostname", "networks", "ports", "profiles", "stdin_open",
        "stop_grace_period", "stop_signal", "tty", "volumes", "working_dir",
    ]

    /// Translates the variables and the paths in an argument or a value.
    mutating func translate(_ text: String, of entry: YAMLEntry) -> String {
        if ComposeVariables.hasUnknownForm(text) {
            addGap(
                entry,
                "the supervisor does not expand this kind of ${…} expression, "
                    + "so replace it with the value that you want"
            )
        }
        for reference in ComposeVariables.references(in: text) {
            let name = reference.name
            if ComposeVariables.namesOfNode.contains(name) {
                reportFixed(reference, of: entry)
                continue
            }
            if file.variables.values[name] != nil { usesDotEnv = true }
            if file.variables.lacksValue(for: reference) {
                addGap(entry, "\(name) is not set in .env, so export it in your shell, or replace it with its value")
            }
        }
        return Self.withPlaceholder(file.variables.translated(translatePaths(in: text, of: entry)))
    }

    mutating func reportFixedVariables() {
        var entries = Self.fixedKeys.flatMap { service.items($0) }.filter { $0.value["args"] == nil }
        entries += [service.replicas, service.restartPolicy].compactMap(\.self)
        entries += service.environment.filter { $0.name == "PORT" }.map(\.origin)
        for entry in entries {
            for reference in ComposeVariables.references(in: entry.value.quotation) {
                reportFixed(reference, of: entry)
            }
        }
    }

    /// Reports the entries of an `env_file` that interpolate other variables. Their values may differ under Compose,
    /// which looks those variables up in the shell and in `.env` first.
    mutating func reportVariables(inFile path: String) {
        reportContainerPaths(inFile: path)
        let values = source.variables(in: path)
        for name in Set(values.values.flatMap(ComposeVariables.references).map(\.name)).sorted() {
            guard name != "PWD", values[name] != nil || file.variables.values[name] != nil else { continue }
            if values[name] == nil { usesDotEnv = true }
            if path != source.dotEnvPath, let own = values[name], let shared = file.variables.values[name],
                own != shared
            {
                section.addGap(
                    "\(source.rebased(path)) both sets and uses \(name). Compose fills in ${\(name)} from .env, "
                        + "but the supervisor uses the value from the same file: rename one of the two variables"
                )
            }
            section.addComment(
                "Unlike in Compose, your shell cannot override ${\(name)} inside \(source.rebased(path))."
            )
        }
    }

    private mutating func reportFixed(_ reference: VariableReference, of entry: YAMLEntry) {
        if reference.name == "PWD" { return }
        if file.variables.lacksValue(for: reference) {
            addGap(entry, "\(reference.name) is not set in .env, so add this setting to the new cluster.yaml yourself")
        } else {
            addComment(
                entry,
                "the value of \(reference.name) was copied from .env or from its default, "
                    + "so setting it in your shell has no effect"
            )
        }
    }
}
