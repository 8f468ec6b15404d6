import JSON

/// The answer to `POST /v1/reset`.
package struct ResetResult: Equatable, Sendable {
    package var isFormed: Bool
    /// The cursor of the last message before the new processes.
    package var messageCursor: Int
    /// The cursor of the last event before the new processes; 0 from a daemon of an earlier release.
    package let eventCursor: Int

    package init(isFormed: Bool, messageCursor: Int, eventCursor: Int) {
        self.isFormed = isFormed
        self.messageCursor = messageCursor
        self.eventCursor = eventCursor
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        isFormed = try fields.bool("formed")
        messageCursor = try fields.integer("message_cursor")
        eventCursor = try fields.optionalInteger("event_cursor", in: 0...Int.max) ?? 0
    }

    package var json: JSONValue {
        ["formed": .bool(isFormed), "message_cursor": .integer(messageCursor), "event_cursor": .integer(eventCursor)]
    }
}
