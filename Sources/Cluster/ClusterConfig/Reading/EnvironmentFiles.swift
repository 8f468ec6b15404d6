import YAML

/// Reads the files that `env_file` names, and reports what is wrong with them.
///
/// The plan gets only their paths, so that no secret reaches the state file. Each start of a node reads them again.
struct EnvironmentFiles {
    let root: YAMLNode
    let shell: [String: String]
    let read: EnvironmentFile.Reader?
    let problems: ConfigProblems

    /// Returns the variables from the files of `worker`, and from those of a role.
    func variables(of role: YAMLNode?) -> [String: String] {
        guard let read else { return [:] }
        var values: [String: String] = [:]
        for item in [root["worker"], role].compactMap({ $0?["env_file"] }).flatMap({ $0.items ?? [$0] }) {
            guard let path = item.text.flatMap({ Variables.replace(in: $0, by: shell) }), !path.isEmpty else {
                continue
            }
            switch read(path) {
            case .success(let contents):
                let file = EnvironmentFile(contents, variables: shell.merging(values) { _, own in own })
                values.merge(file.values) { _, later in later }
                for (line, reason) in file.skipped {
                    problems.warn("line \(line) of \(path.abridged) is skipped: \(reason)", at: item.position)
                }
            case .failure(let error):
                // These hooks may yet write the file. If they do not, the node's start fails.
                guard root["hooks"]?["build"] == nil, root["hooks"]?["setup"] == nil else { continue }
                problems.report(
                    "env_file cannot be read: \(error); paths begin at the cluster's directory",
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
