/// The answer to `POST /v1/reset`.
package struct ResetResult: Equatable, Sendable {
    package var isFormed: Bool
    /// The cursor of the last message before the new processes.
    package var messageCursor: Int
    /// The cursor of the last event before the new processes.
    package private(set) var eventCursor: Int

    package init(isFormed: Bool, messageCursor: Int, eventCursor: Int) {
        self.isFormed = isFormed
        self.messageCursor = messageCursor
        self.eventCursor = eventCursor
    }
}

extension ResetResult: APIDocument {
    package static var blank: Self { ResetResult(isFormed: false, messageCursor: 0, eventCursor: 0) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("formed", &isFormed, .flag)
        fields.required("message_cursor", &messageCursor, .count)
        fields.required("event_cursor", &eventCursor, .largeCount)
    }
}
