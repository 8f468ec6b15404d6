import Basics
import YAML

/// Reads the files that `env_file` names, and reports what is wrong with them.
///
/// The plan gets only their paths, so that no secret reaches the state file. Each start of a node reads them again.
struct EnvironmentFiles {
    let root: YAMLNode
    let shell: [String: String]
    let read: EnvironmentFile.Reader?
    let problems: ConfigProblems

    /// Warns of the lines that have no effect or may get lost, except for a PORT that a role with this file has anyway.
    func warnOfLostVariables(in plan: ClusterPlan) {
        for role in plan.allRoles {
            _ = variables(of: root["roles"]?[role.name ?? ""]) { file, path, position in
                for (line, reason) in file.skipped {
                    let readers = plan.allRoles.lazy.filter { $0.worker.environmentFiles.contains(path) }
                    if let port = file.portsByLine[line], readers.contains(where: { plan.sample(of: $0).port == port })
                    {
                        continue
                    }
                    problems.warn("line \(line) of \(path.abridged) is skipped: \(reason)", at: position)
                }
                let odd = file.values.keys.filter { !EnvironmentName.isValid($0) }.sorted().map(\.abridged)
                guard !odd.isEmpty else { return }
                problems.warn(
                    "\(path.abridged) sets the \(odd.count == 1 ? "variable" : "variables") \(ReadableText.few(odd)). "
                        + "A shell allows only letters, digits and underscores in the name of a variable. "
                        + "So if a shell script starts your program, "
                        + "the program may not get \(odd.count == 1 ? "it" : "them")",
                    at: position
                )
            }
        }
    }

    /// Warns of each `${NAME}` that stays unset, although the `env_file` of another role has it.
    func warnOfVariablesOfOtherRoles() {
        guard let entries = root["roles"]?.entries else { return }
        let roles = entries.map { (entry: $0, values: variables(of: $0.value)) }
        if roles.allSatisfy(\.values.isEmpty) { return }
        func check(_ node: YAMLNode, isSet: (String) -> Bool) {
            // The node's own shell replaces the variables of a script.
            var children = node.items ?? node.entries?.map(\.value) ?? []
            if let script = ShellScript.index(in: node.items?.map { $0.text ?? "" } ?? []) {
                children.remove(at: script)
            }
            for child in children { check(child, isSet: isSet) }
            for name in ShellLexer.Dialect.cluster.references(in: node.text ?? "").map(\.name) where !isSet(name) {
                guard shell[name] == nil, let owner = roles.first(where: { $0.values[name] != nil }) else { continue }
                problems.warn(
                    "the variable `\(name)` is used here, but only the role \(owner.entry.key) gets it, "
                        + "from its `env_file`. To use the variable in all roles, "
                        + "move that `env_file` to the section `worker`",
                    at: node.position
                )
            }
        }
        let shared = variables(of: nil)
        for entry in root.entries ?? [] where entry.key != "roles" { check(entry.value) { shared[$0] != nil } }
        for role in roles { check(role.entry.value) { role.values[$0] != nil } }
    }

    /// Returns the variables from the files of `worker`, and from those of a role.
    ///
    /// - Parameter visit: gets each file, with its path and the place where cluster.yaml names it.
    func variables(of role: YAMLNode?, visit: (EnvironmentFile, String, YAMLPosition) -> Void = { _, _, _ in })
        -> [String: String]
    {
        guard let read else { return [:] }
        var values: [String: String] = [:]
        var known = shell
        for item in [root["worker"], role].compactMap({ $0?["env_file"] }).flatMap({ $0.items ?? [$0] }) {
            guard let path = item.text.flatMap({ Variables.replace(in: $0, by: shell) }), !path.isEmpty else {
                continue
            }
            switch read(path) {
            case .success(let contents):
                let file = EnvironmentFile(contents, variables: known)
                known = file.known
                values.merge(file.values) { _, later in later }
                visit(file, path, item.position)
            case .failure(let error):
                // These hooks may yet write the file. If they do not, the node's start fails.
                guard root["hooks"]?["build"] == nil, root["hooks"]?["setup"] == nil else { continue }
                problems.report(
                    "env_file cannot be read: \(error); paths are relative to the cluster's directory",
                    at: item.position
                )
            }
        }
        // `env` overrides the files, so a command's `${NAME}` must not get the overridden value.
        for entry in [root["worker"], role].flatMap({ $0?["env"]?.entries ?? [] }) where values[entry.key] != nil {
            if let text = entry.value.text, !text.contains("${") { values[entry.key] = text }
        }
        return values
    }
}
