import ClusterConfig

/// The programs, operands and variables that a shell script names.
///
/// It is no parser: it ignores quotes and control flow. A word that only looks like a path names no file, and so does
/// no harm.
struct ScriptWords {
    struct Call: Equatable {
        let program: String
        var operands: [String] = []

        /// The operands, with `--name=value` as two words.
        var optionsAndValues: [String] { operands.flatMap { $0.split(separator: "=") }.map(String.init) }
    }

    /// The words after which the name of a program follows.
    private static let prefixes: Set<String> = [
        "exec", "env", "nice", "nohup", "setsid", "stdbuf", "time", "timeout", "command", "!", "if", "then", "elif",
        "else", "while", "until", "do",
    ]

    private(set) var calls: [Call] = []
    private(set) var variables: Set<String> = []

    /// Reads the words of a command, and its script if it is one such as `[sh, -c, "…"]`.
    init(command: [String]) {
        let index = ShellScript.index(in: command)
        self.init(index.map { command[$0] } ?? "")
        append(command.indices.filter { $0 != index }.map { command[$0] })
    }

    init(_ script: String) {
        for line in script.split(whereSeparator: \.isNewline) where line.first(where: { !$0.isWhitespace }) != "#" {
            variables.formUnion(ShellLexer.Dialect.anyShell.references(in: String(line)).map(\.name))
            let (outer, inner) = Self.separateSubstitutions(in: line)
            for part in (outer + ";" + inner).split(whereSeparator: { ";&|()`".contains($0) }) {
                append(Self.withoutOutputs(part.split(whereSeparator: \.isWhitespace).map(String.init)))
            }
        }
    }

    /// Drops quotes and braces, and leaves a `$` in the place of each `$(…)`, whose commands are returned apart.
    private static func separateSubstitutions(in line: Substring) -> (outer: String, inner: String) {
        var (outer, inner, depth) = ("", "", 0)
        for character in line where !"\"'{}\\<".contains(character) {
            if character == "(", depth > 0 || outer.last == "$" { depth += 1 }
            if depth > 0 { inner.append(character) } else { outer.append(character) }
            if character == ")", depth > 0 { depth -= 1 }
        }
        return (outer, inner)
    }

    /// Removes redirections with their files, which the script writes.
    private static func withoutOutputs(_ words: [String]) -> [String] {
        words.indices.filter { !words[$0].contains(">") && ($0 == 0 || !words[$0 - 1].hasSuffix(">")) }.map {
            words[$0]
        }
    }

    private mutating func append(_ words: [String]) {
        let start = words.firstIndex { word in
            !Self.prefixes.contains(String(word.split(separator: "/").last ?? "")) && !word.contains("=")
                && !word.hasPrefix("-") && word.first?.isNumber != true
        }
        // An assignment may name a file, too.
        let assignments = words[..<(start ?? words.endIndex)].filter { $0.contains("=") }
        if start == nil, assignments.isEmpty { return }
        let operands = start.map { Array(words[($0 + 1)...]) } ?? []
        calls.append(Call(program: start.map { words[$0] } ?? "", operands: operands + assignments))
    }
}
