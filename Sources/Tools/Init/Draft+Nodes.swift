import ClusterConfig
import Posix

extension Draft {
    /// The variables of the user's shell with which a draft is tried.
    enum Shell: CaseIterable {
        /// Only the variables that are required, and that `.env` lacks. The others come from the project's files.
        case empty
        /// Every variable that the draft mentions, each with its own name as its value.
        case full
    }

    private struct MissingFile: Error {}

    /// Reads the draft as `up` would, and returns its nodes with their placeholders filled in.
    func nodes(in source: DraftInput, shell: Shell) throws -> [NodeSettings] {
        let bytes = Array(text(withRemarks: false).utf8)
        let variables = variables(of: shell, in: source)
        let plan = try ClusterPlan.parse(bytes.span, file: "", variables: variables, isDraft: true) { path in
            source.read(File.absolutePath(of: path, in: source.clusterDirectory)).map(Result.success)
                ?? .failure(MissingFile())
        }
        let all = plan.nodeNames.map(plan.node)
        return try all.map { node in
            var filled = try node.filled(among: all)
            filled.readiness = try node.readiness.map { try node.values(among: all).fill($0) }
            return filled
        }
    }

    private func variables(of shell: Shell, in source: DraftInput) -> [String: String] {
        var references = ShellLexer.Dialect.anyShell.references(in: text(withRemarks: false))
        if shell == .empty {
            let known = source.variables(in: source.dotEnvPath)
            references.removeAll { !$0.operation.hasSuffix("?") || known[$0.name]?.isEmpty == false }
        }
        return Dictionary(references.map { ($0.name, $0.name) }) { first, _ in first }
    }
}
