import Basics
import YAML

/// The variables in a file that `env_file` names.
///
/// Unlike a node's ``DotEnv``, which its program may read too, this file is meant for the supervisor. So every readable
/// value counts, and `${NAME}` is expanded, as in Compose.
package struct EnvironmentFile {
    /// Returns the contents of a file by its path in cluster.yaml, or why it cannot be read.
    package typealias Reader = (_ path: String) -> Result<[UInt8], any Error>

    package private(set) var values: [String: String] = [:]
    /// The values for `${NAME}` in a later file. They include a PORT, although the node does not get that.
    package private(set) var known: [String: String]
    /// The lines that have no effect, each with the reason. None quotes a value, which may be secret.
    private(set) var skipped: [(line: Int, reason: String)] = []
    /// The numbers in the skipped lines that set PORT.
    private(set) var portsByLine: [Int: Int] = [:]

    /// - Parameter variables: the values for `${NAME}` that no earlier line sets.
    package init(_ contents: [UInt8], variables: [String: String]) {
        let text = TextDecoder.decode(contents)
        known = variables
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
                skipped.append((statement.line, "\(key) cannot be set in an `env_file`; \(reason)"))
                known[key] = value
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

    /// Returns the paths that `worker` and the roles name in a cluster.yaml, which may have errors.
    package static func paths(in root: YAMLNode, shell: [String: String]) -> [String] {
        let sections = [root["worker"]] + (root["roles"]?.entries ?? []).map(\.value)
        let items = sections.compactMap { $0?["env_file"] }.flatMap { $0.items ?? [$0] }
        return items.compactMap { item in item.text.flatMap { Variables.replace(in: $0, by: shell) } }.distinct
    }

    /// Parses the right-hand side of an assignment and expands its variables. `\$` and `$$` each give a literal
    /// dollar sign.
    private static func expand(_ raw: String, by variables: [String: String]) -> String? {
        // The parser would turn `\$` into a dollar sign that begins a variable.
        let escaped = raw.split(separator: #"\\"#, omittingEmptySubsequences: false)
            .map { $0.replacing(#"\$"#, with: "$$") }.joined(separator: #"\\"#)
        let text = Array(DotEnvParser(Array("A=\(escaped)".utf8))).first?.value ?? ""
        return Variables.replace(in: text, by: variables, isOfFile: true)
    }
}
