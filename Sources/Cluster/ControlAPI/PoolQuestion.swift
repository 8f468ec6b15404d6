import JSON

/// A question that the daemon asks a built-in node about its pool, for a client of the control socket.
///
/// It travels over the node's link, because a private node has no port, and any port may demand a token.
package enum PoolQuestion: Codable, Equatable, Sendable {
    case lookUp(id: String)
    /// Asks for one piece of the feed. The node keeps no state, so the daemon asks again for each further piece.
    case readFeed(FeedQuestion)
}

/// Says which piece of its feed a node should send.
package struct FeedQuestion: Codable, Equatable, Sendable {
    /// The parameters of `/feed` with these names.
    package var since: String?
    package var last: Int?
    package var match: String?
    package var limit: Int
    /// The position at which the feed ends; `Int.max` if that is not known.
    package var end: Int
    package var asEvents: Bool

    package init(since: String?, last: Int?, match: String?, limit: Int, end: Int, asEvents: Bool) {
        self.since = since
        self.last = last
        self.match = match
        self.limit = limit
        self.end = end
        self.asEvents = asEvents
    }
}

/// The answer to a ``PoolQuestion``.
///
/// Unless it is a refusal, the next message on the link is a binary one with the bytes for the client. The daemon passes
/// those on without reading them.
package enum PoolAnswer: Codable, Equatable, Sendable {
    case transaction
    /// The cursors before and after the piece, its number of transactions, and how many more the pool has after it.
    case piece(start: String, end: String, count: Int, remaining: Int)
    case refused(APIError)
}

/// Encodes the message in parts, so that the daemon can insert the node's label. The node itself does not know its label.
extension APIError: Codable {
    package init(from decoder: any Decoder) throws {
        var values = try decoder.unkeyedContainer()
        try self.init(try FieldReader(try values.decode(JSONValue.self)))
        if let parts = try values.decode([SentencePart]?.self) { message = Sentence(parts: parts) }
    }

    package func encode(to encoder: any Encoder) throws { try [json, message.parts.encoded].encode(to: encoder) }
}
