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

    package static func words(of text: String) -> [Substring] {
        text.split { !$0.isLetter && !$0.isNumber && $0 != "-" }
    }

    /// The words of the text, without those that have a digit, such as keys, times and ids of requests. The status of an
    /// HTTP response stays.
    var steadyWords: [Substring] {
        let words = Self.words(of: text)
        let status = words.prefix(words.first == "HTTP" ? 2 : 0)
        return status + words.dropFirst(status.count).filter { !$0.contains(where: \.isNumber) }
    }

    package func resembles(_ other: NodeAnswer) -> Bool { outcome == other.outcome && steadyWords == other.steadyWords }
}
