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
        let (read, bare) = names(in: command[index])
        return read.filter { !provided.contains($0) && (shell[$0] != nil || !bare.contains($0)) }
    }

    /// Returns the names in a text that follow `$` or `${`, and all others.
    static func names(in text: String) -> (read: [String], bare: Set<String>) {
        var read: [String] = []
        var bare: Set<String> = []
        for word in text.split(whereSeparator: { !isInName($0) }) where word.first?.isNumber == false {
            let before = text[..<word.startIndex]
            if before.hasSuffix("$") || before.hasSuffix("${") {
                read.append(String(word))
            } else {
                bare.insert(String(word))
            }
        }
        return (read.distinct, bare)
    }

    static func isInName(_ character: Character) -> Bool {
        character.isASCII && (character.isLetter || character.isNumber || character == "_")
    }
}
