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

    /// - Parameter variables: the values for `${NAME}` that no earlier line sets.
    package init(_ contents: [UInt8], variables: [String: String]) {
        for statement in DotEnvParser(TextDecoder.decode(contents)) {
            guard let key = statement.key, let written = statement.value else {
                skipped.append((statement.line, (statement.oddity ?? .noSetting).rawValue))
                continue
            }
            if let reason = ConfigSection.reservedVariables[key] {
                skipped.append((statement.line, "\(key) cannot be set: \(reason)"))
            } else if statement.oddity != .variable {
                values[key] = written
            } else if let value = Variables.replace(in: written, by: variables.merging(values) { _, own in own }) {
                values[key] = value
            } else {
                skipped.append((statement.line, "it uses a variable that is not set; write ${NAME:-default}"))
            }
        }
    }
}
