import JSON

/// The answer to `POST /v1/reset`.
package struct ResetResult: Equatable, Sendable {
    package var isFormed: Bool
    /// The cursor of the last message before the new processes.
    package var messageCursor: Int

    package init(isFormed: Bool, messageCursor: Int) {
        self.isFormed = isFormed
        self.messageCursor = messageCursor
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        isFormed = try fields.bool("formed")
        messageCursor = try fields.integer("message_cursor")
    }

    package var json: JSONValue { ["formed": .bool(isFormed), "message_cursor": .number(JSONNumber(messageCursor))] }
}
