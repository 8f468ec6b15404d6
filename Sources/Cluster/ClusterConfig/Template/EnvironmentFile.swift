import Basics

/// The variables in a file that `env_file` names.
///
/// Unlike a node's ``DotEnv``, which its program may read too, this file is meant for the supervisor. So every readable
/// value counts, and `${NAME}` is expanded, as in Compose.
package struct EnvironmentFile {
    /// Returns the contents of a file by its path in cluster.yaml, or why it cannot be read.
    package typealias Reader = (_ path: String) -> Result<[UInt8], any Error>

    package private(set) var values: [String: String] = [:]
    /// The lines that have no effect, each with the reason. None quotes a value, which may be secret.
    private(set) var skipped: [(line: Int, reason: String)] = []
    /// The numbers in the skipped lines that set PORT.
    private(set) var portsByLine: [Int: Int] = [:]

    /// - Parameter variables: the values for `${NAME}` that no earlier line sets.
    package init(_ contents: [UInt8], variables: [String: String]) {
        let text = TextDecoder.decode(contents)
        var known = variables
        for statement in DotEnvParser(text) {
            guard let key = statement.key, let written = statement.value else {
                skipped.append((statement.line, (statement.oddity ?? .noSetting).rawValue))
                continue
            }
            let raw = String(
                decoding: text[statement.range].drop { !"=:".utf8.contains($0) }.dropFirst(),
                as: UTF8.self
            )
            let isLiteral = raw.first { !$0.isWhitespace } == "'"
            let value = isLiteral || !written.contains("$") ? written : Self.expand(raw, by: known)
            if let reason = ConfigSection.reservedVariables[key] {
                skipped.append((statement.line, "\(key) cannot be set: \(reason)"))
                if key == "PORT" { portsByLine[statement.line] = value.flatMap { Int($0) } }
            } else if isLiteral, written.hasSuffix("\\"), raw.contains("\\'#") {
                skipped.append((statement.line, DotEnvOddity.strayQuote.rawValue))
            } else if let value {
                values[key] = value
                known[key] = value
            } else {
                skipped.append((statement.line, "it uses a variable that is not set; write ${NAME:-default}"))
            }
        }
    }

    /// Returns the value that stands behind the `=`, with its variables. `\$` and `$$` are plain dollar signs, and `$NAME`
    /// counts only if that variable is set, because a password may contain a dollar sign.
    private static func expand(_ raw: String, by variables: [String: String]) -> String? {
        // Unicode reserves these two characters for private use.
        let (dollar, backslashes) = ("\u{10FFFC}", "\u{10FFFD}")
        let marked = raw.replacing(#"\\"#, with: backslashes).replacing("\\$", with: dollar)
            .replacing("$$", with: dollar).replacing(backslashes, with: #"\\"#)
        let text = Array(DotEnvParser(Array("A=\(marked)".utf8))).first?.value ?? ""
        let pieces = text.split(separator: "$", omittingEmptySubsequences: false)
        let braced = pieces.dropFirst().map { piece -> String in
            let name = piece.prefix { $0 == "_" || $0.isLetter || $0.isNumber }
            return variables[String(name)] == nil ? "$\(piece)" : "${\(name)}\(piece[name.endIndex...])"
        }
        return Variables.replace(in: pieces[0] + braced.joined(), by: variables)?.replacing(dollar, with: "$")
    }
}
