import HTTP1

/// Where a reader wants its feed to start.
package enum FeedStart: Equatable, Sendable {
    case first
    /// With this many of the stored transactions, the newest that match the reader's filter.
    case last(Int)
    /// After the cursor with this text.
    case after(String)

    /// Reads the values of `since` and `last`. A reader can always pass both, with the cursor that it has saved: an empty
    /// cursor counts as a missing one, and any other overrides `last`.
    package init(since: String?, last: Int? = nil) {
        switch since {
        case nil, "": self = last.map(FeedStart.last) ?? .first
        case "now": self = .last(last ?? 0)
        case let cursor?: self = .after(cursor)
        }
    }
}

/// The contents of a SUBSCRIBE message.
package struct Subscription: Equatable, Sendable {
    package var start = FeedStart.first
    package var filter: FeedFilter?
    /// The names of the fields that the node does not know.
    package var ignoredFields: [String] = []
}

/// A request for a feed over HTTP. A node's port and the control socket take the same parameters.
package struct FeedRequest: Equatable, Sendable {
    /// A query that cannot be read.
    package struct Invalid: Error, Equatable, CustomStringConvertible {
        package let description: String
    }

    package static let parameterNames = ["since", "last", "match", "limit", "follow", "caught_up"]
    /// The response field with the cursor at which the feed starts. A reader with `since=now` needs it to resume if its
    /// connection breaks before the first transaction.
    package static let startField = "Feed-Cursor"

    package let start: FeedStart
    /// Where the feed starts if the node does not know the cursor; nil to refuse the request then.
    ///
    /// An EventSource gives up for good at any status but 200, and its page cannot read the reason.
    package let restart: FeedStart?
    package let filter: FeedFilter?
    /// The most transactions to send; `Int.max` for no limit.
    package let limit: Int
    /// Whether to wait for new transactions after the stored ones.
    package let follows: Bool
    /// Whether the client wants server-sent events instead of lines.
    package let wantsEvents: Bool
    /// Whether to tell the client when it has caught up. A client of lines has to ask, because it may expect a
    /// transaction in every line.
    package let wantsCaughtUp: Bool

    package init(_ head: HTTPRequestHead) throws(Invalid) {
        guard head.queryItems != nil else { throw Invalid(description: "the query is not valid percent-encoded UTF-8") }
        wantsEvents = head.fields.values("Accept").contains { $0.lowercased().contains("text/event-stream") }
        // A browser reconnects with its first URL, so the id of its last event has to override `since`.
        let lastEvent = head.fields["Last-Event-ID"] ?? ""
        let last = try Self.count("last", in: head)
        start = FeedStart(since: lastEvent.isEmpty ? head.query("since") : lastEvent, last: last)
        restart = wantsEvents ? FeedStart(since: nil, last: last) : nil
        filter = try head.query("match").map { text throws(Invalid) in
            if let filter = FeedFilter(text) { return filter }
            throw Invalid(description: "match is \"\(text.prefix(80))\"; expected \(FeedFilter.expectation)")
        }
        limit = try Self.count("limit", in: head) ?? .max
        follows = try Self.flag("follow", in: head) ?? wantsEvents
        wantsCaughtUp = try Self.flag("caught_up", in: head) ?? (wantsEvents && follows)
    }

    package var contentType: String { wantsEvents ? "text/event-stream" : "application/x-ndjson" }
    package var format: FeedFormat { wantsEvents ? .events : .lines }

    /// Returns what a response has before its first transaction.
    ///
    /// For a browser, that is an event with an id and without data. The page does not see it, but the browser resumes
    /// from there if the connection breaks early.
    ///
    /// - Parameter refusal: why the feed starts at ``restart``, and not at the client's cursor.
    package func preamble(at cursor: FeedCursor, refusal: String? = nil) -> [UInt8] {
        guard wantsEvents else { return [] }
        return refusal.map { FeedFormat.reset(to: cursor, because: $0) } ?? format.progress(to: cursor)
    }

    private static func count(_ name: String, in head: HTTPRequestHead) throws(Invalid) -> Int? {
        guard let text = head.query(name) else { return nil }
        guard let count = Int(text), count >= 0 else {
            throw Invalid(description: "\(name) is \"\(text)\"; expected a number of transactions")
        }
        return count
    }

    private static func flag(_ name: String, in head: HTTPRequestHead) throws(Invalid) -> Bool? {
        switch head.query(name) {
        case nil: return nil
        case "true", "1", "": return true
        case "false", "0": return false
        case let text?: throw Invalid(description: "\(name) is \"\(text)\"; expected true or false")
        }
    }
}
