import JSON

/// The answer to `GET /v1/ui`: where a browser finds the page that shows the mesh.
package struct PageAddress: Equatable, Sendable {
    /// The address with its key, such as `http://localhost:4000/#6kq…`; nil if there is no page.
    package var url: String?
    /// Why there is no page, or why it has another port than the configured one.
    package var note: String?
    /// What to set if the address may be out of the browser's reach.
    package var advice: String?

    package init(url: String?, note: String?, advice: String? = nil) {
        self.url = url
        self.note = note
        self.advice = advice
    }

    package init(parsing bytes: some Sequence<UInt8>) throws(DocumentError) {
        let fields = try FieldReader(parsing: bytes)
        url = try fields.optional("url", fields.string)
        note = try fields.optional("note", fields.string)
        advice = try fields.optional("advice", fields.string)
    }

    package var json: JSONValue {
        [
            "url": .optional(url, JSONValue.string), "note": .optional(note, JSONValue.string),
            "advice": .optional(advice, JSONValue.string),
        ]
    }
}
