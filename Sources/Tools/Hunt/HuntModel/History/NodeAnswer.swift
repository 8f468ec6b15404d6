import Basics

/// How a request has ended, as far as its client can know.
package enum Outcome: String, Sendable {
    case acknowledged
    /// The request certainly had no effect.
    case refused
    /// The request may have had an effect, or may still have one at any later time.
    case unknown
}

/// The result of a write or a read.
package struct NodeAnswer: Equatable, Sendable {
    package static let maxTextLength = 200

    package var outcome: Outcome
    /// The values that a read has returned, in the node's order.
    package var values: [String]
    /// What the node answered or what went wrong, as one short line.
    package var text: String

    package init(_ outcome: Outcome, _ text: String, values: [String] = []) {
        self.outcome = outcome
        self.values = values
        let start = text.prefix(Self.maxTextLength)
        let line = start.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        self.text = ReadableText.onOneLine(line) + (start.endIndex < text.endIndex ? "…" : "")
    }

    package var isAcknowledged: Bool { outcome == .acknowledged }
}
