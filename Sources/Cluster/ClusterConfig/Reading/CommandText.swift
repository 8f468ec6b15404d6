/// Reads a command that is written as one text, with the meaning that it has in `sh`.
package enum CommandText {
    /// The characters that need a shell, outside of quotes.
    private static let operators = "|&;<>()$`*?[~#\n\\"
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
        let dialect = ShellLexer.Dialect.clusterCommand
        let needsShell = dialect.tokens(in: text).contains { token in
            token.quote != "'"
                && token.source.prefix(1).contains(where: (token.quote == nil ? operators : "$`\\").contains)
        }
        return needsShell ? nil : dialect.words(in: text)
    }
}
