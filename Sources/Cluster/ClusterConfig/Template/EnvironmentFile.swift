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
        for statement in DotEnvParser(text) {
            guard let key = statement.key, let written = statement.value else {
                skipped.append((statement.line, (statement.oddity ?? .noSetting).rawValue))
                continue
            }
            let raw = String(
                decoding: text[statement.range].drop { !"=:".utf8.contains($0) }.dropFirst(),
                as: UTF8.self
            )
            let isLiteral = raw.first { !$0.isWhitespace } == "'" || !written.contains("$")
            if let reason = ConfigSection.reservedVariables[key] {
                skipped.append((statement.line, "\(key) cannot be set: \(reason)"))
                if key == "PORT" { portsByLine[statement.line] = Int(written) }
            } else if isLiteral || raw.contains("\\$") && statement.oddity != .variable {
                values[key] = written
            } else if raw.contains("\\$") {
                skipped.append((statement.line, "it has both ${…} and \\$; write $${ for a literal ${"))
            } else if let value = Self.expand(written, by: variables.merging(values) { _, own in own }) {
                values[key] = value
            } else {
                skipped.append((statement.line, "it uses a variable that is not set; write ${NAME:-default}"))
            }
        }
    }

    /// `$NAME` counts only if that variable is set, because a password may contain a dollar sign.
    private static func expand(_ text: String, by variables: [String: String]) -> String? {
        let pieces = text.split(separator: "$", omittingEmptySubsequences: false)
        let braced = pieces.indices.dropFirst().map { index -> String in
            let piece = pieces[index]
            // Braces would turn `$$NAME` into the escape `$${`, and so end up in the value.
            if index > 1, pieces[index - 1].isEmpty { return "$\(piece)" }
            let name = piece.prefix { $0 == "_" || $0.isLetter || $0.isNumber }
            return variables[String(name)] == nil ? "$\(piece)" : "${\(name)}\(piece[name.endIndex...])"
        }
        return Variables.replace(in: pieces[0] + braced.joined(), by: variables)
    }
}
