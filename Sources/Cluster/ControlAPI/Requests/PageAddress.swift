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
}

extension PageAddress: APIDocument {
    package static var blank: Self { PageAddress(url: nil, note: nil) }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.nullable("url", &url, .text)
        fields.nullable("note", &note, .text)
        fields.nullable("advice", &advice, .text)
    }
}
