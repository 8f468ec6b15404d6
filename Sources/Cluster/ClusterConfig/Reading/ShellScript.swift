/// Follows the quotes in the script of a command such as `[sh, -c, "…"]`, to know where the shell replaces variables
/// (POSIX.1-2017, Shell Command Language, section 2.2).
package struct ShellScript {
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
        var reader = ShellScript()
        for index in script.indices {
            if !reader.isInSingleQuotes, script[index...].hasPrefix(text) { return true }
            reader.read(script[index])
        }
        return false
    }

    /// The character that ends the open quote or comment.
    private var closer: Character?
    private var isEscaped = false
    private var isBetweenWords = true

    var isInSingleQuotes: Bool { closer == "'" }

    mutating func read(_ character: Character) {
        defer { isBetweenWords = character.isWhitespace }
        switch (character, closer) {
        case _ where isEscaped: isEscaped = false
        case _ where character == closer: closer = nil
        case ("\\", nil), ("\\", "\""): isEscaped = true
        case ("'", nil), ("\"", nil): closer = character
        case ("#", nil) where isBetweenWords: closer = "\n"
        default: break
        }
    }
}
