/// What nodes that speak Maelstrom's protocol have sent: the member `maelstrom` of the status.
package struct PipeTraffic: Codable, Equatable, Sendable {
    /// The messages that have a client at neither end, lost ones included.
    package private(set) var messages: Int
    /// The answers of seq-kv that its newest state would not have given.
    package private(set) var staleAnswers: Int
    /// The requests that have changed the state of seq-kv.
    package private(set) var changes: Int

    package init(messages: Int = 0, staleAnswers: Int = 0, changes: Int = 0) {
        self.messages = messages
        self.staleAnswers = staleAnswers
        self.changes = changes
    }
}

extension PipeTraffic: APIDocument {
    package static var blank: Self { PipeTraffic() }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("messages", &messages, .count)
        fields.required("stale_answers", &staleAnswers, .count)
        fields.required("changes", &changes, .count)
    }
}
