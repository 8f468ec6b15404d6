import JSON

/// A question that the daemon asks a built-in node about its pool, for a client of the control socket.
///
/// It travels over the node's link, because a private node has no port, and any port may demand a token.
package enum PoolQuestion: Equatable, Sendable {
    case lookUp(id: String)
    /// Asks for one piece of the feed. The node keeps no state, so the daemon asks again for each further piece.
    case readFeed(FeedQuestion)

    /// Returns nil for any other type of message.
    init?(_ fields: FieldReader) throws(DocumentError) {
        switch try fields.string("type") {
        case "look_up":
            self = .lookUp(id: try fields.string("id"))
        case "read_feed":
            self = .readFeed(try FeedQuestion(fields))
        default:
            return nil
        }
    }

    var json: JSONValue {
        switch self {
        case .lookUp(let id):
            ["type": "look_up", "id": .string(id)]
        case .readFeed(let question):
            question.json.adding("type", "read_feed")
        }
    }
}

/// Says which piece of its feed a node should send.
package struct FeedQuestion: Equatable, Sendable {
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

    fileprivate init(_ fields: FieldReader) throws(DocumentError) {
        since = try fields.optional("since", fields.string)
        last = try fields.optionalInteger("last")
        match = try fields.optional("match", fields.string)
        limit = try fields.integer("limit", in: 0...Int.max)
        end = try fields.integer("end", in: 0...Int.max)
        asEvents = try fields.bool("events")
    }

    fileprivate var json: JSONValue {
        var members: JSONObject = ["limit": .integer(limit), "end": .integer(end), "events": .bool(asEvents)]
        members["since"] = since.map(JSONValue.string)
        members["last"] = last.map(JSONValue.integer)
        members["match"] = match.map(JSONValue.string)
        return .object(members)
    }
}

/// The answer to a ``PoolQuestion``.
///
/// Unless it is a refusal, the next message on the link is a binary one with the bytes for the client. The daemon passes
/// those on without reading them.
package enum PoolAnswer: Equatable, Sendable {
    case transaction
    /// The cursors before and after the piece, its number of transactions, and how many more the pool has after it.
    case piece(start: String, end: String, count: Int, remaining: Int)
    case refused(APIError)

    init(_ fields: FieldReader) throws(DocumentError) {
        if fields.has("error") {
            var error = try APIError(fields)
            if let parts = try fields.optional("message_parts", fields.objects) {
                error.message = Sentence(parts: try parts.map(SentencePart.init))
            }
            self = .refused(error)
        } else if fields.has("start") {
            self = .piece(
                start: try fields.string("start"),
                end: try fields.string("end"),
                count: try fields.integer("count"),
                remaining: try fields.integer("remaining")
            )
        } else {
            self = .transaction
        }
    }

    var json: JSONValue {
        switch self {
        case .transaction:
            return [:]
        case .piece(let start, let end, let count, let remaining):
            return [
                "start": .string(start), "end": .string(end), "count": .integer(count),
                "remaining": .integer(remaining),
            ]
        case .refused(let error):
            // A node does not know its label, so the daemon has to put that in.
            var object = JSONObject(uniqueMembers: error.jsonMembers)
            object["message_parts"] = error.message.parts.map { .array($0.map(\.json)) }
            return .object(object)
        }
    }
}
