import ControlAPI
import HTTP1
import Time
import Transport

/// A request to the control API, with its query and body parsed on demand.
struct ControlRequest {
    let head: HTTPRequestHead
    let body: [UInt8]

    init(_ request: IncomingRequest) {
        head = request.head
        body = request.body
    }

    /// An empty body asks for one node.
    func addNodes() throws(APIError) -> AddNodes {
        if body.isEmpty { return AddNodes(.more(1)) }
        return try document { () throws(DocumentError) in try AddNodes(parsing: body) }
    }

    /// An empty body asks for everything to be deleted.
    func down() throws(APIError) -> DownRequest {
        if body.isEmpty { return DownRequest(keep: false) }
        return try document { () throws(DocumentError) in try DownRequest(parsing: body) }
    }

    func faults() throws(APIError) -> Faults {
        try document { () throws(DocumentError) in try Faults(parsing: body) }
    }

    /// Returns a boolean query parameter.
    func flag(_ name: String, default fallback: Bool = false) throws(APIError) -> Bool {
        switch head.query(name) {
        case nil: return fallback
        case "true", "1", "": return true
        case "false", "0": return false
        case let text?: throw APIError(.badRequest, "\(name) is \"\(text)\"; expected true or false")
        }
    }

    /// Returns the cursor after which the client wants to resume, from the header or the query.
    func cursor() throws(APIError) -> Int? {
        try cursor(head.fields["Last-Event-ID"] ?? head.query("since"))
    }

    /// Returns the cursor after which the client wants messages among its events; nil if it wants none.
    func messageCursor() throws(APIError) -> Int? {
        guard let text = head.query("messages") else { return nil }
        guard head.fields["Last-Event-ID"] == nil else {
            throw APIError(.badRequest, "events and messages have separate ids; resume with since, not Last-Event-ID")
        }
        return try cursor(text)
    }

    private func cursor(_ text: String?) throws(APIError) -> Int? {
        guard let text else { return nil }
        guard let cursor = Int(text), cursor >= 0 else {
            throw APIError(.badRequest, "the cursor is \"\(text)\"; expected the id of an event")
        }
        return cursor
    }

    /// Returns a count from the query, `Int.max` for `all`, or nil if it is missing.
    func count(_ name: String) throws(APIError) -> Int? {
        guard let text = head.query(name) else { return nil }
        if text == "all" { return .max }
        guard let count = Int(text), count >= 0 else {
            throw APIError(.badRequest, "\(name) is \"\(text)\"; expected a count, or all")
        }
        return count
    }

    /// Returns seconds from the query, at most a day, or nil if they are missing.
    func seconds(_ name: String) throws(APIError) -> Duration? {
        guard let text = head.query(name) else { return nil }
        guard let seconds = Double(text), (0...86_400).contains(seconds) else {
            throw APIError(.badRequest, "\(name) is \"\(text)\"; expected seconds, from 0 to 86400")
        }
        return .seconds(seconds)
    }

    private func document<Document>(_ parse: () throws(DocumentError) -> Document) throws(APIError) -> Document {
        do {
            return try parse()
        } catch {
            throw APIError(.badRequest, "invalid request body: \(error)")
        }
    }
}
