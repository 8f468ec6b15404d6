import Basics
import YAML

/// Reads the files that `env_file` names, and reports what is wrong with them.
///
/// The plan gets only their paths, so that no secret reaches the state file. Each start of a node reads them again.
final class EnvironmentFiles {
    let root: YAMLNode
    let shell: [String: String]
    let problems: ConfigProblems
    /// Limits the variables of the files and of cluster.yaml together.
    let budget = ExpansionBudget.forVariables()
    /// Whether unset variables are no errors, because no node will start with this plan. That is so in the check of a
    /// draft, and while a file is missing that the hook `build` may write.
    private(set) var isProvisional: Bool

    private let read: EnvironmentFile.Reader?
    /// Each file by its path, after those of the files before it. Most roles have the same files, which count only once.
    private var loaded: [[String]: EnvironmentFile?] = [:]

    init(
        root: YAMLNode,
        shell: [String: String],
        read: EnvironmentFile.Reader?,
        isProvisional: Bool,
        _ problems: ConfigProblems
    ) {
        self.root = root
        self.shell = shell
        self.read = read
        self.isProvisional = isProvisional
        self.problems = problems
        visitAll { _, _, _ in }
    }

    /// Reports the lines that use an unset variable.
    func checkVariablesAreSet() {
        if isProvisional { return }
        visitAll { file, path, position in
            for error in file.errors(in: path) { problems.report("\(error)", at: position) }
        }
    }

    private func visitAll(_ visit: (EnvironmentFile, String, YAMLPosition) -> Void) {
        for role in [nil] + (root["roles"]?.entries ?? []).map(\.value) { _ = variables(of: role, visit: visit) }
    }

    /// The names of the variables that the files refer to.
    var variableNames: Set<String> { Set(loaded.values.flatMap { $0?.variableNames ?? [] }) }

    /// Whether any file sets a variable.
    func sets(_ name: String) -> Bool { loaded.values.contains { $0?.values[name] != nil } }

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

    /// Returns what to say about an unset variable that the `env_file` of some role has; nil if none has it.
    func complaint(aboutUseOf name: String) -> String? {
        root["roles"]?.entries?.first { variables(of: $0.value)[name] != nil }.map { owner in
            "the variable `\(name)` is used here, but only the role \(owner.key) gets it, from its `env_file`. "
                + "To use the variable in all roles, move that `env_file` to the section `worker`"
        }
    }

    /// Warns of each variable that falls back on its default, although the `env_file` of another role has it.
    func warnOfVariablesOfOtherRoles() {
        guard let entries = root["roles"]?.entries, !loaded.isEmpty else { return }
        func check(_ node: YAMLNode, isSet: (String) -> Bool) {
            // The node's own shell replaces the variables of a script.
            var children = node.items ?? node.entries?.map(\.value) ?? []
            if let script = ShellScript.index(in: node.items?.map { $0.text ?? "" } ?? []) {
                children.remove(at: script)
            }
            for child in children { check(child, isSet: isSet) }
            for name in ShellLexer.Dialect.cluster.references(in: node.text ?? "").map(\.name) where !isSet(name) {
                guard shell[name] == nil, sets(name), let complaint = complaint(aboutUseOf: name) else { continue }
                problems.warn(complaint, at: node.position)
            }
        }
        let shared = variables(of: nil)
        for entry in root.entries ?? [] where entry.key != "roles" { check(entry.value) { shared[$0] != nil } }
        for role in entries.map(\.value) {
            let own = variables(of: role)
            check(role) { own[$0] != nil }
        }
    }

    /// Returns the variables from the files of `worker`, and from those of a role.
    ///
    /// - Parameter visit: gets each file, with its path and the place where cluster.yaml names it.
    func variables(of role: YAMLNode?, visit: (EnvironmentFile, String, YAMLPosition) -> Void = { _, _, _ in })
        -> [String: String]
    {
        var values: [String: String] = [:]
        var known = shell
        var paths: [String] = []
        for item in [root["worker"], role].compactMap({ $0?["env_file"] }).flatMap({ $0.items ?? [$0] }) {
            guard let path = item.text.flatMap({ Variables.replace(inPath: $0, by: shell, .forVariables()) }),
                !path.isEmpty
            else {
                continue
            }
            paths.append(path)
            let found = loaded[paths] ?? load(path, namedAt: item.position, variables: known)
            loaded[paths] = .some(found)
            guard let file = found else { continue }
            known = file.known
            values.merge(file.values) { _, later in later }
            visit(file, path, item.position)
        }
        // `env` overrides the files, so a command's `${NAME}` must not get the overridden value.
        for entry in [root["worker"], role].flatMap({ $0?["env"]?.entries ?? [] }) where values[entry.key] != nil {
            if let text = entry.value.text, !text.contains("${") { values[entry.key] = text }
        }
        return values
    }

    /// Reads a file, and reports its errors. Returns nil if it gives no variables.
    private func load(_ path: String, namedAt position: YAMLPosition, variables: [String: String]) -> EnvironmentFile? {
        guard let read else { return nil }
        switch read(path) {
        case .success(let contents):
            do {
                return try EnvironmentFile(contents, path: path, variables: variables, budget)
            } catch {
                problems.report("\(error)", at: position)
            }
        // These hooks may yet write the file. If they do not, the node's start fails.
        case .failure where root["hooks"]?["setup"] != nil: break
        case .failure where root["hooks"]?["build"] != nil: isProvisional = true
        case .failure(let error):
            problems.report(
                "env_file cannot be read: \(error); paths are relative to the cluster's directory",
                at: position
            )
        }
        return nil
    }
}
