/// Finds the script in a command such as `[sh, -c, "…"]`.
package enum ShellScript {
    package static let shells: Set<Substring> = ["sh", "ash", "bash", "dash", "ksh", "mksh", "zsh"]

    /// Returns the index of the script among the words of a command; nil if the command runs none.
    package static func index(in command: [String]) -> Int? {
        let words = command.drop { !shells.contains($0.split(separator: "/").last ?? "") }.dropFirst()
        var hasScript = false
        for (index, word) in zip(words.indices, words) {
            let previous = command[index - 1]
            if word.hasPrefix("-") {
                hasScript = hasScript || !word.hasPrefix("--") && word.contains("c")
            } else if !(previous.hasPrefix("-") && previous.hasSuffix("o")) {
                // The first operand is the script. The value of an option, as in `-o pipefail`, does not count as an
                // operand.
                return hasScript ? index : nil
            }
        }
        return nil
    }

    static func has(_ text: String, outsideSingleQuotesIn script: String) -> Bool {
        ShellLexer.Dialect.shell.tokens(in: script).contains {
            $0.quote != "'" && script[$0.source.startIndex...].hasPrefix(text)
        }
    }
}
