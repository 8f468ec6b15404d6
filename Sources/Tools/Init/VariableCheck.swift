import Basics
import ClusterConfig
import Posix

/// Checks that a role's program gets the values that Compose would give it.
///
/// Compose takes `${NAME}` from the shell and from `.env`. cluster.yaml also takes it from the role's `env_file`, and in a
/// script from all variables of the node. So we translate the service a second time, with the values that Compose fills
/// in, and compare the two nodes. A gap names the variable, but never its value, which may be a secret.
struct VariableCheck {
    /// Compose puts a value into a script before the shell reads it, so these characters have their meaning there.
    private static let shellSyntax = "\"'`\\;&|<>()#\n"

    /// A command as the draft runs it, and as Compose does.
    private struct Command {
        let key: String
        let ours: [String]
        let theirs: [String]
    }

    let role: ComposeRole

    var gaps: [String] {
        let section = role.section
        guard ["command", "env", "health"].contains(where: { !variables(in: section[$0]).isEmpty }) else { return [] }
        let filledIn = ComposeRole(role.service, in: role.file.withVariablesFilledIn, after: ComposeRole.Claims())
        // A role that cannot be read lacks a file, and has a gap for that.
        guard let ours = node(of: section), let theirs = node(of: filledIn.section) else { return [] }
        let own = environment(of: ours)
        let command = Command(key: "command", ours: ours.worker.command, theirs: theirs.worker.command)
        let check = Command(key: "health.ready", ours: ours.readiness ?? [], theirs: theirs.readiness ?? [])
        var gaps = [
            gap(about: command, using: variables(in: section["command"]), own),
            gap(about: check, using: variables(in: section["health"]), own),
        ]
        for setting in section["env"]?.entries ?? [] {
            // The draft may add a variable that only serves its script.
            guard let expected = theirs.environment[setting.key], ours.environment[setting.key] != expected else {
                continue
            }
            gaps.append(gap(aboutDifferenceIn: "env.\(setting.key)", using: variables(in: setting.value), own))
        }
        return gaps.compactMap(\.self)
    }

    /// Returns the gap for roles that get all variables of `.env` because they use some in `${NAME}`; nil if that gives
    /// no program a variable that it lacks in Compose.
    ///
    /// - Parameter isForAllRoles: whether the draft names `.env` under `worker`.
    static func gap(aboutDotEnvOf roles: [ComposeRole], isForAllRoles: Bool) -> String? {
        var names: Set<String> = []
        var services: [String] = []
        for role in roles where role.usesDotEnv || isForAllRoles {
            let own = Set(role.environment.keys).union(role.variablesOfFiles.keys).union(
                role.dockerfile.environment.keys
            )
            let extra = role.source.variables(in: role.source.dotEnvPath).keys
                .filter { !own.contains($0) && $0 != "PORT" && !$0.hasPrefix("COMPOSE_") }
            names.formUnion(extra)
            if !extra.isEmpty { services.append(role.service.name) }
        }
        if names.isEmpty { return nil }
        return "\(ReadableText.few(services)) will get variables from .env that Compose did not pass on "
            + "(\(ReadableText.few(names.sorted()))). Check that they do no harm"
    }

    private func node(of section: Draft.Section) -> NodeSettings? {
        var draft = Draft(origin: "")
        draft.top.set("hosts", "separate")
        var alone = section
        alone.settings.removeAll { ["after", "nodes"].contains($0.key) }
        draft.roles = [(role.service.role, alone)]
        return (try? draft.nodes(in: role.source, shell: .empty))?.first
    }

    /// - Parameters:
    ///   - names: the variables that the command uses.
    ///   - own: the variables of the node's process.
    private func gap(about command: Command, using names: [String], _ own: [String: String]) -> String? {
        var (ours, theirs) = (command.ours, command.theirs)
        let scriptIndex = ours.count == theirs.count ? ShellScript.index(in: ours) : nil
        if let scriptIndex {
            // The node's shell expands what is left in the script, in both translations alike.
            let shell = ComposeVariables(values: own)
            ours[scriptIndex] = shell.resolved(ours[scriptIndex])
            theirs[scriptIndex] = shell.resolved(theirs[scriptIndex])
        }
        if ours != theirs { return gap(aboutDifferenceIn: command.key, using: names, own) }
        guard let script = scriptIndex.map({ command.ours[$0] }) else { return nil }
        let inScript = Set(ShellLexer.Dialect.draft.references(in: script).map(\.name))
        let assigned = Set(script.split { $0.isWhitespace || $0 == ";" }.compactMap { $0.cut(at: "=")?.before })
        let misread = names.filter { name in
            let hasSyntax = role.file.variables.values[name]?.contains(where: Self.shellSyntax.contains) == true
            return inScript.contains(name) && (hasSyntax || assigned.contains(name[...]))
        }
        if misread.isEmpty { return nil }
        return
            "Compose writes the value of \(ReadableText.few(misread)) into the script of `\(command.key)` before it "
            + "runs. Here the shell expands the variable while the script runs: check that the result is the same"
    }

    private func gap(aboutDifferenceIn key: String, using names: [String], _ own: [String: String]) -> String? {
        let ofCompose = role.file.variables.values
        let overridden = names.filter { own[$0] != ofCompose[$0] }
        if !overridden.isEmpty {
            return
                "`\(key)` uses \(ReadableText.few(overridden)), which the service also sets itself. Compose fills in "
                + "the value from your shell or .env, but the supervisor would use the service's value: "
                + "write the value that you want, or rename the variable"
        }
        // Another gap asks for a required variable that has no value.
        if names.isEmpty || names.contains(where: { ofCompose[$0] == nil }) { return nil }
        return
            "`\(key)` would get a different value of \(ReadableText.few(names)) than in Compose: "
            + "write the value that you want"
    }

    /// Returns the variables that a node's process has, apart from those of the user's shell.
    private func environment(of node: NodeSettings) -> [String: String] {
        var values: [String: String] = [:]
        for path in node.worker.environmentFiles {
            let contents = role.source.read(File.absolutePath(of: path, in: role.source.clusterDirectory)) ?? []
            // The node comes from a draft that was parsed, so its files are within the limit.
            let file = try? EnvironmentFile(contents, path: path, variables: values)
            values.merge(file?.values ?? [:]) { _, later in later }
        }
        return values.merging(node.environment) { _, own in own }
    }

    private func variables(in value: Draft.Value?) -> [String] {
        let texts = (value?.texts ?? []) + (value?.entries ?? []).flatMap(\.value.texts)
        return texts.flatMap(ShellLexer.Dialect.draft.references).map(\.name).distinct
    }
}
