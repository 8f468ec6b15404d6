import Basics

/// The result of a write or a read.
package struct NodeAnswer: Equatable, Sendable {
    package enum Outcome: Sendable {
        case yes
        /// The request certainly had no effect.
        case no
        /// The request may have had an effect, or may still have one.
        case unknown
    }

    package var outcome: Outcome
    /// The values that a read has returned, in the node's order.
    package var values: [String]
    /// What the node answered or what went wrong, as one short line.
    package var text: String

    package init(_ outcome: Outcome, _ text: String, values: [String] = []) {
        self.outcome = outcome
        self.values = values
        let start = text.prefix(WorkloadLimits.quoteCharacters)
        let line = start.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        self.text = ReadableText.onOneLine(line) + (start.endIndex < text.endIndex ? "…" : "")
    }
}
