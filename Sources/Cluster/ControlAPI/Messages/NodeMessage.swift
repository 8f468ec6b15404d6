import JSON

/// A message between two nodes: a line of `supervisor messages --json`, and an event of `GET /v1/messages`.
package struct NodeMessage: Equatable, Sendable {
    /// How many bytes ``hex`` shows.
    package static let maxHexBytes = 16

    /// The number of the message. It grows by one.
    package var cursor: Int
    /// When the message was sent: RFC 3339 in UTC, with microseconds.
    package var time: String
    package var from: String
    package var to: String
    /// The member `type` of a JSON message; nil if it has none.
    package var type: String?
    /// The size of the whole message, or of all messages if they were only counted.
    package var bytes: Int
    /// The beginning of the message, at most ``MessageBatch/maxTextBytes`` bytes; nil if it is not text.
    package var text: String?
    /// The first bytes of a message that is not text, in hexadecimal.
    package var hex: String?
    /// The pieces of text near the beginning of such a message; nil if it has none.
    package var readable: String?
    /// Whether it is a UDP datagram, and what a fault did to it as such.
    package var marks: MessageBatch.Marks = []
    /// Whether a fault or the network dropped the message.
    package var isLost: Bool
    /// Why the network dropped it; nil if a fault did.
    package var reason: Sentence?
    /// How long a fault delayed the message.
    package var delaySeconds: Double
    /// How long the message takes, with its delay. Only a simulation knows, and a cluster with a `network`.
    package var latencySeconds: Double?
    /// How many messages this one stands for: more than 1 if they were too many to report each.
    package var count: Int

    /// The marks that are members of the document.
    private static let markNames: [(mark: MessageBatch.Marks, name: String)] = [
        (.datagram, "datagram"), (.duplicated, "duplicated"), (.reordered, "reordered"),
    ]

    package init(
        cursor: Int,
        time: String,
        from: String,
        to: String,
        type: String?,
        bytes: Int,
        text: String?,
        isLost: Bool = false,
        delaySeconds: Double = 0,
        count: Int = 1
    ) {
        self.cursor = cursor
        self.time = time
        self.from = from
        self.to = to
        self.type = type
        self.bytes = bytes
        self.text = text
        self.isLost = isLost
        self.delaySeconds = delaySeconds
        self.count = count
    }

    fileprivate init(_ fields: FieldReader) throws(DocumentError) {
        cursor = try fields.integer("cursor", in: 0...Int.max)
        time = try fields.string("time")
        from = try fields.string("from")
        to = try fields.string("to")
        type = try fields.optional("type", fields.string)
        bytes = try fields.integer("bytes", in: 0...Int.max)
        text = try fields.optional("text", fields.string)
        hex = try fields.optional("hex", fields.string)
        readable = try fields.optional("readable", fields.string)
        for (mark, name) in Self.markNames where try fields.optional(name, fields.bool) == true { marks.insert(mark) }
        isLost = try fields.optional("lost", fields.bool) ?? false
        if let parts = try fields.optional("reason_parts", fields.objects) {
            reason = Sentence(parts: try parts.map(SentencePart.init))
        } else {
            reason = try fields.optional("reason", fields.string).map { Sentence($0) }
        }
        delaySeconds = try fields.optional("delay_seconds", fields.double) ?? 0
        latencySeconds = try fields.optional("latency_seconds", fields.double)
        count = try fields.optionalInteger("count", in: 1...Int.max) ?? 1
    }

    /// Appends the message as JSON on one line.
    ///
    /// Written without a ``JSONValue``, which would take several times as long: a busy mesh sends 50,000 messages a
    /// second.
    package func write(into output: inout [UInt8]) {
        output.append(literal: #"{"cursor":"#)
        output.append(contentsOf: String(cursor).utf8)
        for (name, value) in [(#","time":"# as StaticString, time), (#","from":"#, from), (#","to":"#, to)] {
            output.append(literal: name)
            output.appendJSONString(value)
        }
        output.append(literal: #","type":"#)
        Self.write(type, into: &output)
        output.append(literal: #","bytes":"#)
        output.append(contentsOf: String(bytes).utf8)
        output.append(literal: #","text":"#)
        Self.write(text, into: &output)
        if let hex {
            output.append(literal: #","hex":"#)
            output.appendJSONString(hex)
        }
        if let readable {
            output.append(literal: #","readable":"#)
            output.appendJSONString(readable)
        }
        if !marks.isEmpty {
            for (mark, name) in Self.markNames where marks.contains(mark) { output += #","\#(name)":true"#.utf8 }
        }
        if isLost { output.append(literal: #","lost":true"#) }
        if let reason {
            output.append(literal: #","reason":"#)
            output.appendJSONString(reason.plain)
        }
        if let parts = reason?.parts {
            output.append(literal: #","reason_parts":"#)
            JSONValue.array(parts.map(\.json)).write(into: &output)
        }
        if delaySeconds > 0 {
            output.append(literal: #","delay_seconds":"#)
            JSONValue.seconds(delaySeconds).write(into: &output)
        }
        if let latencySeconds, let number = JSONNumber(latencySeconds) {
            output.append(literal: #","latency_seconds":"#)
            output.append(contentsOf: number.text.utf8)
        }
        if count > 1 {
            output.append(literal: #","count":"#)
            output.append(contentsOf: String(count).utf8)
        }
        output.append(UInt8(ascii: "}"))
    }

    private static func write(_ text: String?, into output: inout [UInt8]) {
        if let text { output.appendJSONString(text) } else { output.append(literal: "null") }
    }
}

/// An event of `GET /v1/messages`.
package enum MessageEvent: Equatable, Sendable {
    case message(NodeMessage)
    /// The daemon no longer had these messages when the client was ready to read them.
    case skipped(count: Int, lastCursor: Int)
    /// Nobody watched between two times, so messages sent then are missing.
    case unwatched(since: String, until: String, cursor: Int)

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        if fields.has("skipped") {
            self = .skipped(
                count: try fields.integer("skipped", in: 1...Int.max),
                lastCursor: try fields.integer("cursor", in: 0...Int.max)
            )
        } else if fields.has("unwatched_since") {
            self = .unwatched(
                since: try fields.string("unwatched_since"),
                until: try fields.string("until"),
                cursor: try fields.integer("cursor", in: 0...Int.max)
            )
        } else {
            self = .message(try NodeMessage(fields))
        }
    }

    package var cursor: Int {
        switch self {
        case .message(let message): message.cursor
        case .skipped(_, let cursor), .unwatched(_, _, let cursor): cursor
        }
    }

    private var name: StaticString {
        switch self {
        case .message: "message"
        case .skipped: "skipped"
        case .unwatched: "unwatched"
        }
    }

    /// Appends the event's document on one line.
    package func write(into output: inout [UInt8]) {
        switch self {
        case .message(let message):
            message.write(into: &output)
        case .skipped(let count, let cursor):
            (["cursor": .integer(cursor), "skipped": .integer(count)] as JSONValue).write(into: &output)
        case .unwatched(let since, let until, let cursor):
            let data: JSONValue = [
                "cursor": .integer(cursor), "unwatched_since": .string(since), "until": .string(until),
            ]
            data.write(into: &output)
        }
    }

    /// Appends the event in the format of server-sent events, with the cursor as its id.
    package func serialize(into output: inout [UInt8]) {
        output.append(literal: "id: ")
        output.append(contentsOf: String(cursor).utf8)
        output.append(literal: "\nevent: ")
        output.append(literal: name)
        output.append(literal: "\ndata: ")
        write(into: &output)
        output.append(literal: "\n\n")
    }
}
