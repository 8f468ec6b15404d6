import JSON

/// What nodes that speak Maelstrom's protocol have sent: the member `maelstrom` of the status.
package struct PipeTraffic: Equatable, Sendable {
    /// The messages that have a client at neither end, lost ones included.
    package let messages: Int
    /// The answers of seq-kv that its newest state would not have given.
    package let staleAnswers: Int
    /// The requests that have changed the state of seq-kv.
    package let changes: Int

    package init(messages: Int = 0, staleAnswers: Int = 0, changes: Int = 0) {
        (self.messages, self.staleAnswers, self.changes) = (messages, staleAnswers, changes)
    }

    package init(_ fields: FieldReader) throws(DocumentError) {
        self.init(
            messages: try fields.integer("messages"),
            staleAnswers: try fields.integer("stale_answers"),
            changes: try fields.integer("changes")
        )
    }

    package var json: JSONValue {
        ["messages": .integer(messages), "stale_answers": .integer(staleAnswers), "changes": .integer(changes)]
    }
}
