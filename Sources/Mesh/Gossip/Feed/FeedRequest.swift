import HTTP1

/// Where a reader wants its feed to start.
package enum FeedStart: Equatable, Sendable {
    case first
    /// With the next transaction that the node stores.
    case now
    /// After the cursor with this text.
    case after(String)

    /// Reads the value of `since`. An empty value counts as a missing one, so a reader can pass the cursor that it has
    /// saved even if it has none yet.
    package init(since text: String?) {
        switch text {
        case nil, "": self = .first
        case "now": self = .now
        case let text?: self = .after(text)
        }
    }

    /// The value of `since`.
    package var text: String {
        switch self {
        case .first: ""
        case .now: "now"
        case .after(let text): text
        }
    }
}

/// A request for a feed over HTTP. A node's port and the control socket take the same parameters.
package struct FeedRequest: Equatable, Sendable {
    /// A query that cannot be read.
    package struct Invalid: Error, Equatable, CustomStringConvertible {
        package let description: String
    }

    package static let parameterNames = ["since", "limit", "follow"]
    /// The response field with the cursor at which the feed starts. A reader with `since=now` needs it to resume if its
    /// connection breaks before the first transaction.
    package static let startField = "Feed-Cursor"

    package let start: FeedStart
    /// The most transactions to send; `Int.max` for no limit.
    package let limit: Int
    /// Whether to wait for new transactions after the stored ones.
    package let follows: Bool
    /// Whether the client wants server-sent events instead of lines.
    package let wantsEvents: Bool

    package init(_ head: HTTPRequestHead) throws(Invalid) {
        guard head.queryItems != nil else { throw Invalid(description: "the query is not valid percent-encoded UTF-8") }
        wantsEvents = head.fields.values("Accept").contains { $0.lowercased().contains("text/event-stream") }
        // A browser reconnects with its first URL, so the id of its last event has to override `since`.
        let lastEvent = head.fields["Last-Event-ID"] ?? ""
        start = FeedStart(since: lastEvent.isEmpty ? head.query("since") : lastEvent)
        limit = try Self.limit(head.query("limit"))
        follows = try Self.flag(follow: head.query("follow")) ?? wantsEvents
    }

    package var contentType: String { wantsEvents ? "text/event-stream" : "application/x-ndjson" }

    /// Returns what a response has before its first transaction.
    ///
    /// For a browser, that is an event with an id and without data. The page does not see it, but the browser resumes
    /// from there if the connection breaks early.
    package func preamble(at cursor: String) -> [UInt8] { wantsEvents ? Array("id: \(cursor)\n\n".utf8) : [] }

    private static func limit(_ text: String?) throws(Invalid) -> Int {
        guard let text else { return .max }
        guard let limit = Int(text), limit >= 0 else {
            throw Invalid(description: "limit is \"\(text)\"; expected a number of transactions")
        }
        return limit
    }

    private static func flag(follow text: String?) throws(Invalid) -> Bool? {
        switch text {
        case nil: return nil
        case "true", "1", "": return true
        case "false", "0": return false
        case let text?: throw Invalid(description: "follow is \"\(text)\"; expected true or false")
        }
    }
}
