import Basics
import ControlAPI
import JSON
import Supervision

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

/// The bodies of a request and of its reply in Maelstrom's protocol.
package struct RoundTrip: Equatable, Sendable {
    package let request: JSONValue
    /// Nil if none has come.
    package let reply: JSONValue?

    /// The reply, unless it is an error.
    package var success: JSONValue? { reply?["type"] == "error" ? nil : reply }
}

/// The result of a request.
package struct NodeAnswer: Equatable, Sendable {
    /// A request and its answer in a few words each.
    package struct Gist: Equatable, Sendable {
        package let asked: String
        package let told: String

        init(asked: String, told: String) {
            self.asked = asked
            self.told = ReadableText.onOneLine(String(told.prefix(NodeAnswer.maxTextLength)))
        }
    }

    /// An answer as the expressions and statuses of hunt.yaml see it.
    package struct Raw: Equatable, Sendable {
        package let text: String
        /// The status of an HTTP response, or the exit code of a command.
        package let status: Int?
        package let isHTTP: Bool

        package init(_ text: String, status: Int?, isHTTP: Bool = false) {
            self.text = text.utf8.count > searchedBytes ? String(text.prefix(searchedBytes)) : text
            self.status = status
            self.isHTTP = isHTTP
        }
    }

    package static let maxTextLength = 200
    /// How much of the end of a long answer is searched for an error.
    package static let searchedBytes = 4_000

    package var outcome: Outcome
    /// The values that the node has returned, in its order.
    package var values: [String]
    /// What each step of a transaction has read.
    package var lists: [[String]] = []
    /// What the node answered or what went wrong, as one short line.
    package private(set) var text: String
    /// The ``text``, if these are our own words, which may name nodes.
    private var ownWords: Sentence?
    /// The answer before hunt.yaml's rules were applied. Nil if the node did not answer, or if no such rules exist.
    package var raw: Raw?
    /// False if the node could not be reached, or has not answered in time.
    package var isFromNode = true
    /// Whether a read has failed in the way in which this program answers for a key that nobody has written.
    package var isMissingKey = false
    /// Whether the user's `client` has exited instead of answering.
    package var isExitOfClient = false
    /// The code with which that `client` has exited; nil if it has not, or if a signal has ended it.
    package var exitCodeOfClient: Int?
    /// Whether the command that hunt.yaml names could not be started.
    package var isSpawnFailure = false
    /// Whether the answer exceeded the hunt's size limit.
    package var isTooLarge = false
    /// `yes` or `each`, if that expression of hunt.yaml matches nothing in an answer that otherwise looks good.
    package var unmatchedKey: String?
    /// The node that has answered, if the one that was asked has redirected the client.
    package var redirectedTo: NodeName?
    /// The messages of the call, if the node speaks Maelstrom's protocol.
    package var roundTrips: [RoundTrip] = []
    /// Nil if the call is a plain read or write.
    package var gist: Gist?

    package init(_ outcome: Outcome, _ text: String, values: [String] = []) {
        self.outcome = outcome
        self.values = values
        self.text = text
        // Most answers are one ASCII word, such as `read_ok`. They skip the clean-up below, which is slow.
        if text.utf8.count <= Self.maxTextLength, text.utf8.allSatisfy({ 0x21...0x7E ~= $0 }) { return }
        let text = Self.skippingToError(in: text, isFailure: outcome != .acknowledged)
        let start = text.prefix(Self.maxTextLength)
        let line = start.split(whereSeparator: \.isWhitespace).joined(separator: " ")
        self.text = ReadableText.onOneLine(line) + (start.endIndex < text.endIndex ? "…" : "")
    }

    /// Creates an answer in our own words, not in those of the program.
    package init(_ outcome: Outcome, sentence: Sentence) {
        self.init(outcome, sentence.plain)
        // `transformed` hides the nodes from `History.namingRoles`, so call it only if the text had to be tidied.
        ownWords = text == sentence.plain ? sentence : sentence.transformed { NodeAnswer(outcome, $0).text }
    }

    /// The ``text`` for people. What the program has written stays as it is.
    package var sentence: Sentence { ownWords ?? Sentence(text) }

    /// Shortens the beginning of a long answer, which may be a greeting, to make room for the line that says what is wrong.
    private static func skippingToError(in text: String, isFailure: Bool) -> String {
        guard text.utf8.count > maxTextLength, isFailure else { return text }
        let end = String(decoding: text.utf8.suffix(searchedBytes), as: UTF8.self)
        let lines = end.split(whereSeparator: \.isNewline).filter { $0.contains(where: \.isLetter) }.map(String.init)
        let later = Array(lines.dropFirst())
        let isErrorFirst = ErrorLine.aboveTrace(in: lines) == lines.first
        guard !isErrorFirst, let line = ErrorLine.last(in: later) ?? later.last, line.first?.isWhitespace == false,
            !text.prefix(maxTextLength).has(line)
        else { return text }
        return "\(text.prefix(maxTextLength * 2 / 5)) … \(line)"
    }

    package var isAcknowledged: Bool { outcome == .acknowledged }

    package static func words(of text: String) -> [Substring] {
        text.split { !$0.isLetter && !$0.isNumber && $0 != "-" }
    }

    /// The words of the text, without those that have a digit, such as keys, times and ids of requests. The status of an
    /// HTTP response stays.
    private var steadyWords: [Substring] {
        let words = Self.words(of: text)
        let status = words.prefix(words.first == "HTTP" ? 2 : 0)
        return status + words.dropFirst(status.count).filter { !$0.contains(where: \.isNumber) }
    }

    package func resembles(_ other: NodeAnswer) -> Bool { outcome == other.outcome && steadyWords == other.steadyWords }
}
