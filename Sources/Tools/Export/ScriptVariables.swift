import Basics
import ClusterConfig

/// Finds the variables that a command such as `[sh, -c, "server --key $KEY"]` expects in its environment.
///
/// Under `up`, a node inherits them from the user's shell. A container or a unit inherits nothing.
enum ScriptVariables {
    /// The variables that an engine or the node's shell sets.
    private static let provided: Set<String> = [
        "_", "EUID", "HOME", "HOSTNAME", "IFS", "OLDPWD", "PATH", "PPID", "PWD", "RANDOM", "SECONDS", "UID",
    ]

    /// Returns the names that a command's script reads.
    ///
    /// We do not parse the script. A name that also occurs without `$`, as in `for peer in`, counts as the script's own,
    /// unless the user's shell has it too.
    static func expected(by command: [String], shell: [String: String]) -> [String] {
        guard let index = ShellScript.index(in: command) else { return [] }
        let dialect = ShellLexer.Dialect.anyShell
        let plain = dialect.tokens(in: command[index]).map { $0.reference == nil ? $0.text : " " }.joined()
        let bare = Set(plain.split { !$0.isLetter && !$0.isNumber && $0 != "_" })
        return dialect.references(in: command[index]).map(\.name).distinct
            .filter { !provided.contains($0) && (shell[$0] != nil || !bare.contains($0[...])) }
    }
}
