import Basics
import YAML

/// An error in a configuration file.
package struct ConfigError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The file as the user named it.
    package var file: String
    /// The line, counted from 1.
    package var line: Int
    /// The column, counted from 1 in Unicode scalars.
    package var column: Int
    /// What is wrong and what is expected instead.
    package var message: String

    /// `file:line:column: message`.
    package var description: String { "\(file):\(line):\(column): \(message)" }
}

/// All errors in a configuration file, in the order of the file; never empty.
package struct ConfigErrors: Error, Equatable, Sendable, CustomStringConvertible {
    package var list: [ConfigError]

    /// One line for each error.
    package var description: String { list.map(\.description).joined(separator: "\n") }

    /// Returns the errors with the causes that only the text shows: to YAML, a no-break space or `//` is a part of a value.
    package func explained(by contents: [UInt8]) -> ConfigErrors {
        let lines = TextDecoder.decode(contents).split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        return ConfigErrors(
            list: list.map { error in
                var error = error
                // Inside brackets, the parser stumbles over the line that follows a comment.
                let near = lines.prefix(error.line).suffix(2).map(Self.withoutComment)
                if let cause = near.last.flatMap(Self.lookalike) ?? near.compactMap(Self.foreignComment).first {
                    error.message += " (\(cause))"
                }
                return error
            }
        )
    }

    private static func withoutComment(_ line: ArraySlice<UInt8>) -> String {
        String(decoding: line.prefix { $0 != UInt8(ascii: "#") }, as: UTF8.self)
    }

    private static func lookalike(in line: String) -> String? {
        for (column, scalar) in zip(1..., line.unicodeScalars) {
            if let lookalike = Lookalike(scalar) { return "column \(column) has \(lookalike); \(lookalike.advice)" }
        }
        return nil
    }

    private static func foreignComment(in line: String) -> String? {
        let start = line.split(whereSeparator: \.isWhitespace).first { $0.hasPrefix("//") || $0.hasPrefix("/*") }
        return start.map { "a comment begins with #, not with \($0.prefix(2))" }
    }
}

/// Collects the errors in a file, so that the user sees all of them at once.
package final class ConfigProblems {
    /// The most errors that are listed; the rest is only counted.
    private static let limit = 100

    private let file: String
    private var found: [(position: YAMLPosition, message: String)] = []
    /// What is valid, but may be a mistake.
    package private(set) var warnings: [String] = []
    /// The record of what the parser asks for; nil unless the file is a sample for a schema.
    let schema: ConfigSchema?

    package init(file: String, schema: ConfigSchema? = nil) {
        self.file = file
        self.schema = schema
    }

    package func report(_ message: String, at position: YAMLPosition) {
        // Drops duplicates, because each role that inherits a value finds its error again.
        if !found.suffix(Self.limit).contains(where: { $0 == (position, message) }) {
            found.append((position, message))
        }
    }

    package func warn(_ message: String, at position: YAMLPosition) {
        let warning = "\(ConfigError(file: file, line: position.line, column: position.column, message: message))"
        if warnings.count < Self.limit, !warnings.contains(warning) { warnings.append(warning) }
    }

    /// Throws the reported errors, if there are any.
    package func check() throws(ConfigErrors) {
        guard !found.isEmpty else { return }
        var sorted = found.sorted(on: \.position)
        if sorted.count > Self.limit {
            let rest = "and \(sorted.count - Self.limit) more errors from here on"
            sorted[Self.limit...] = [(sorted[Self.limit].position, rest)]
        }
        throw ConfigErrors(
            list: sorted.map {
                ConfigError(file: file, line: $0.position.line, column: $0.position.column, message: $0.message)
            }
        )
    }
}
