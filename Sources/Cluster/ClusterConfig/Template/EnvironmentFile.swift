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
    /// The lines that have no effect because they use an unset variable, each with its name.
    private var unset: [(line: Int, name: String)] = []
    /// The names of the variables that the values refer to.
    private(set) var variableNames: Set<String> = []

    /// - Parameters:
    ///   - path: the name of the file in an error.
    ///   - variables: the values for `${NAME}` that no earlier line sets.
    /// - Throws: if the variables exceed the budget.
    package init(
        _ contents: [UInt8],
        path: String,
        variables: [String: String],
        _ budget: ExpansionBudget = .forVariables()
    ) throws(TemplateError) {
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
            var value: String?
            var unsetName: String?
            do throws(Variables.Problem) {
                value = isLiteral || !written.contains("$") ? written : try expand(raw, budget)
            } catch {
                switch error.kind {
                case .overLimit: throw TemplateError(file: path, line: statement.line, message: error.message)
                case .unset(let name): unsetName = name
                // The problem's message quotes the value, so the line gets a reason of its own below.
                case .malformed: break
                }
            }
            if let reason = ConfigSection.reservedVariables[key] {
                skipped.append((statement.line, "\(key) cannot be set in an `env_file`; \(reason)"))
                known[key] = value
                if key == "PORT" { portsByLine[statement.line] = value.flatMap { Int($0) } }
            } else if isLiteral, written.hasSuffix("\\"), raw.contains("\\'#") {
                skipped.append((statement.line, DotEnvOddity.strayQuote.rawValue))
            } else if let value {
                values[key] = value
                known[key] = value
            } else if let unsetName {
                unset.append((statement.line, unsetName))
            } else {
                skipped.append((statement.line, "its `${` begins no variable; put the value in single quotes"))
            }
        }
    }

    /// Returns an error for each line that uses an unset variable. No node may start without that line.
    package func errors(in path: String) -> [TemplateError] {
        unset.map { line, name in
            let advice =
                "set it, or write ${\(name):-default}. To keep the text as it is, put the value in single quotes"
            return TemplateError(file: path, line: line, message: "the variable \(name) is not set; \(advice)")
        }
    }

    /// Returns the paths that `worker` and the roles name in a cluster.yaml, which may have errors.
    package static func paths(in root: YAMLNode, shell: [String: String]) -> [String] {
        let sections = [root["worker"]] + (root["roles"]?.entries ?? []).map(\.value)
        let items = sections.compactMap { $0?["env_file"] }.flatMap { $0.items ?? [$0] }
        let budget = ExpansionBudget.forVariables()
        return items.compactMap(\.text).compactMap { Variables.replace(inPath: $0, by: shell, budget) }.distinct
    }

    /// Parses the right-hand side of an assignment and expands its variables. `\$` and `$$` each give a literal
    /// dollar sign.
    private mutating func expand(_ raw: String, _ budget: ExpansionBudget) throws(Variables.Problem) -> String {
        // The parser would turn `\$` into a dollar sign that begins a variable.
        let escaped = raw.split(separator: #"\\"#, omittingEmptySubsequences: false)
            .map { $0.replacing(#"\$"#, with: "$$") }.joined(separator: #"\\"#)
        let text = Array(DotEnvParser(Array("A=\(escaped)".utf8))).first?.value ?? ""
        variableNames.formUnion(ShellLexer.Dialect.compose.references(in: text).map(\.name))
        return try Variables.replace(inValueOfFile: text, by: known, budget)
    }
}
