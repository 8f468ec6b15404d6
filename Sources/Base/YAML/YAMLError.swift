/// An error in a document, with its position.
package struct YAMLError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The line, counted from 1.
    package var line: Int
    /// The column, counted from 1 in Unicode scalars.
    package var column: Int
    /// What is wrong and what is expected, without the position.
    package var message: String

    package init(_ message: String, at position: YAMLPosition) {
        line = position.line
        column = position.column
        self.message = message
    }

    package var position: YAMLPosition { YAMLPosition(line: line, column: column) }

    /// `line:column: message`.
    package var description: String { "\(line):\(column): \(message)" }
}

/// Limits on the size of a document.
package struct YAMLLimits: Sendable {
    /// The length of the whole document, in bytes.
    package var documentBytes = 1 << 20
    /// The deepest nesting of collections, which also limits the recursion of the parser.
    package var depth = 32
    /// The most scalars, collections and keys in all.
    package var nodes = 100_000
    /// The length of one key, in bytes; YAML 1.2.2 section 7.4.2 has the same bound, in characters.
    package var keyBytes = 1024

    package init() {}
}
