import ControlAPI
import HTTP1
import Supervision
import Transport

/// A request to the control API, with its body parsed on demand.
struct ControlRequest {
    let head: HTTPRequestHead
    let query: APIQuery
    let body: [UInt8]
    /// Whether parts that the operation does not know are refused instead of ignored.
    private let isStrict: Bool
    /// Whether the variables in the body count.
    var takesShell = false
    /// The unknown parts of a request that is not strict. Reading the body adds to them.
    let ignored = IgnoredFields()

    /// - Throws: if a query parameter is invalid, or if the operation destroys something and does not take a part of
    ///   the request.
    init(_ request: IncomingRequest, for operation: Route.Operation) throws(APIError) {
        head = request.head
        body = request.body
        query = try Self.query(of: operation, head.queryItems ?? [])
        // With `update`, a start replaces the nodes' files.
        isStrict = operation.destroys || query.updates
        guard isStrict else {
            noteIgnoredParts(for: operation)
            return
        }
        try checkQuery(allowing: parameterNames)
        if !operation.takesDocument { try checkEmptyBody() }
        if [.start, .restart].contains(operation) { _ = try shell() }
    }

    private static func query(of operation: Route.Operation, _ items: [APIQuery.Item]) throws(APIError) -> APIQuery {
        do {
            return try APIQuery(operation, items: items)
        } catch {
            throw APIError(.badRequest, Sentence(error.description))
        }
    }

    private var parameterNames: [String] { query.parameters.map(\.name) }

    private func noteIgnoredParts(for operation: Route.Operation) {
        if head.target.utf8.contains(UInt8(ascii: "?")) { ignored.add(head.queryNames(besides: parameterNames)) }
        switch operation {
        case .submit, .submitBatch, .addNodes, .compare, .reportWave:
            break
        case .start:
            // Without `update`, a start does not read its body, so an invalid one is not an error.
            _ = try? shell()
        default:
            guard !isBodyEmpty else { return }
            ignored.add((try? FieldReader(parsing: body))?.names ?? ["body"])
        }
    }

    private func checkQuery(allowing names: [String]) throws(APIError) {
        guard let items = head.queryItems else { throw Self.refusal("the query is not valid percent-encoded UTF-8") }
        for (name, value) in items {
            guard names.contains(name) else {
                let expected = names.isEmpty ? "none" : names.joined(separator: ", ")
                throw Self.refusal("unknown parameter \"\(name)\" in the query; expected \(expected)")
            }
            if name != "keep", value != head.query(name) { throw Self.refusal("the query has two values for \(name)") }
        }
    }

    /// True for `{}` and `null` too, which many clients send with every request.
    private var isBodyEmpty: Bool {
        let text = body.filter { !" \t\r\n".utf8.contains($0) }
        return ["", "{}", "null"].contains { $0.utf8.elementsEqual(text) }
    }

    private func checkEmptyBody() throws(APIError) {
        if isBodyEmpty { return }
        let names = parameterNames
        let place = names.isEmpty ? "and no parameters" : "only \(names.joined(separator: ", ")) in the query"
        throw Self.refusal("this route takes no body, \(place)")
    }

    private static func refusal(_ problem: String) -> APIError {
        APIError(.badRequest, "\(problem); nothing was changed")
    }

    /// An empty body asks for one node.
    func addNodes() throws(APIError) -> AddNodes {
        if body.isEmpty { return AddNodes(.more(1)) }
        var request = try document { try AddNodes(fields()) }
        if !takesShell { request.environment = nil }
        return request
    }

    /// Returns the variables of the client's shell; nil if it has sent none.
    func shell() throws(APIError) -> [String: String]? {
        if isBodyEmpty { return nil }
        let shell = try document { () throws(DocumentError) in
            let fields = try fields()
            try fields.expect(["environment"])
            return try ShellVariables(fields)
        }
        return takesShell ? shell.environment : nil
    }

    var isMinimal: Bool { head.fields["Prefer"] == "return=minimal" }

    /// Whether the query or the body asks to keep the folders. If the values disagree, true wins.
    func keeps() throws(APIError) -> Bool {
        var answers = try (head.queryItems ?? []).map { item throws(APIError) in
            try Self.query(of: query.operation, [item]).keepsFolders
        }
        if !body.isEmpty {
            answers.append(try document { try DownRequest(parsing: body) }.keep)
        }
        return answers.contains(true)
    }

    func faults(nodes: (String) -> [NodeName]?) throws(APIError) -> Faults {
        do {
            return try Faults(fields(), nodes: nodes)
        } catch .unknownNode(let word) {
            throw .noNode(word)
        } catch {
            throw APIError(.badRequest, "invalid request body: \(error)")
        }
    }

    func wave() throws(APIError) -> Wave {
        try document { try Wave(fields()) }
    }

    func otherCommand() throws(APIError) -> OtherCommand {
        try document { try OtherCommand(parsing: body) }
    }

    /// Returns the header fields of a streamed answer. Unless told otherwise, nginx holds it back until a buffer is full.
    func fieldsOfStream(type: String) -> HTTPFields {
        var fields = HTTPFields([("Content-Type", type), ("X-Accel-Buffering", "no")] + Reply.fields)
        fields.add(ignored: ignored.names)
        return fields
    }

    /// Returns the cursor after which the client wants to resume, from the header or the query.
    func cursor() throws(APIError) -> Int? {
        guard let text = head.fields["Last-Event-ID"] else { return query.cursor }
        guard query.messageCursor == nil else {
            throw APIError(.badRequest, "events and messages have separate ids; resume with since, not Last-Event-ID")
        }
        guard let cursor = Int(text), cursor >= 0 else {
            throw APIError(.badRequest, "the cursor is \"\(text)\"; expected the id of an event")
        }
        return cursor
    }

    private func fields() throws(DocumentError) -> FieldReader {
        try FieldReader(parsing: body, isStrict: isStrict, noting: isStrict ? nil : ignored)
    }

    private func document<Document>(_ parse: () throws -> Document) throws(APIError) -> Document {
        try withAPIError(.badRequest, "invalid request body", parse)
    }
}
