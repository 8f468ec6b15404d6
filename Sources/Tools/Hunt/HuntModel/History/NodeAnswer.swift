import Basics

/// How a request has ended, as far as its client can know.
package enum Outcome: String, CaseIterable, Sendable {
    case acknowledged
    /// The request certainly had no effect.
    case refused
    /// A compare-and-set has found another value than the expected one, and has changed nothing.
    case mismatch
    /// The request may have had an effect, or may still have one at any later time.
    case unknown
}

/// The result of a request.
package struct NodeAnswer: Equatable, Sendable {
    package static let maxTextLength = 200

    package var outcome: Outcome
    /// The values that the node has returned, in its order.
    package var values: [String]
    /// What the node answered or what went wrong, as one short line.
    package var text: String
    /// False if the node could not be reached, or has not answered in time.
    package var isFromNode = true
    /// Whether a read has failed in the way in which this program answers for a key that nobody has written.
    package var isMissingKey = false
    /// The node that has answered, if the one that was asked has redirected the client.
    package var redirectedTo: Int?

    package init(_ outcome: Outcome, _ text: String, values: [String] = []) {
        self.outcome = outcome
        self.values = values
        let start = text.prefix(Self.maxTextLength)
        let line = start.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        self.text = ReadableText.onOneLine(line) + (start.endIndex < text.endIndex ? "…" : "")
    }

    package var isAcknowledged: Bool { outcome == .acknowledged }

    /// Returns whether two answers differ at most in their numbers, such as keys, ports and times. The status of an HTTP
    /// response counts.
    package func resembles(_ other: NodeAnswer) -> Bool {
        func form(_ text: String) -> String {
            let status = text.prefix(text.hasPrefix("HTTP ") ? "HTTP 500".count : 0)
            return status + text.dropFirst(status.count).filter { !$0.isNumber }
        }
        return outcome == other.outcome && form(text) == form(other.text)
    }
}
