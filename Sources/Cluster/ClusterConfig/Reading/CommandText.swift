/// Reads a command that is written as one text, with the meaning that it has in `sh`.
package enum CommandText {
    /// The characters that need a shell, outside of quotes.
    private static let operators = "|&;<>()$`*?[~#\n"
    /// The commands that exist only in a shell.
    private static let builtIns: Set<String> = [
        "exec", "cd", "exit", "eval", "export", "set", "command", "ulimit", "umask", ".", ":", "!",
    ]

    /// Returns the program and its arguments. A text that needs more than quotes becomes the script of `sh -c`.
    package static func command(_ text: String) -> [String] {
        let script = String(text.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
        guard let words = words(of: script), !builtIns.contains(words.first ?? ""), words.first?.contains("=") != true
        else { return ["sh", "-c", script] }
        return words
    }

    /// Splits a text at blanks, and removes its quotes. Returns nil if only a shell can do that.
    private static func words(of text: String) -> [String]? {
        var words: [String] = []
        var word: String?
        var quote: Character?
        var rest = text[...]
        while let character = rest.first {
            // A placeholder such as `{{number - 1}}` may contain blanks.
            let placeholder = rest.hasPrefix("{{") ? rest.firstRange(of: "}}").map { rest[..<$0.upperBound] } : nil
            let piece = placeholder ?? rest.prefix(1)
            rest = rest[piece.endIndex...]
            if quote == nil && operators.contains(character) || quote != "'" && "$`\\".contains(character) {
                return nil
            } else if character == quote || quote == nil && "'\"".contains(character) {
                quote = quote == nil ? character : nil
                word = word ?? ""
            } else if quote == nil, " \t".contains(character) {
                if let whole = word.take() { words.append(whole) }
            } else {
                word = (word ?? "") + piece
            }
        }
        return quote == nil ? words + [word].compactMap(\.self) : nil
    }
}
