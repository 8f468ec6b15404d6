import ControlAPI
import Daemon
import HTTP1
import JSON
import Transport

/// The pending response to a request. It may be sent in a later turn, when the client may have disconnected.
struct Reply {
    private unowned let transport: Transport
    private let connection: UInt64
    private let nodes: NodeRegistry
    /// Takes the result in place of the client, if it is one part of the response.
    var collect: ((Result<JSONValue, APIError>) -> Void)?
    /// The unknown parts of the request, which the response names.
    var ignored: IgnoredFields?

    init(_ transport: Transport, to connection: Connection, about nodes: NodeRegistry) {
        self.transport = transport
        self.connection = connection.id
        self.nodes = nodes
    }

    func callAsFunction(_ result: Result<JSONValue, APIError>) {
        if let collect { return collect(result) }
        switch result {
        case .success(let document): send(200, document)
        case .failure(let error): fail(error)
        }
    }

    func callAsFunction(_ document: some LabelledDocument) { self(.success(json(of: document))) }

    /// Returns a document, or a part of the response, with the labels of the nodes in its sentences.
    func json<Document: LabelledDocument>(of document: Document) -> JSONValue { nodes.json(of: document) }

    func fail(_ error: APIError, fields: [(String, String)] = [], endingConnection: Bool = false) {
        send(error.code.status, json(of: error), fields, endingConnection: endingConnection)
    }

    func send(_ text: String, type: String) {
        respond(200, [("Content-Type", type)], Array(text.utf8))
    }

    private func send(
        _ status: Int,
        _ document: JSONValue,
        _ fields: [(String, String)] = [],
        endingConnection: Bool = false
    ) {
        var document = document
        if let names = ignored?.names, !names.isEmpty, document.object != nil {
            document = document.adding("ignored", .strings(names))
        }
        var body = document.bytes()
        body.append(UInt8(ascii: "\n"))
        respond(status, [("Content-Type", "application/json")] + fields, body, endingConnection: endingConnection)
    }

    /// The header fields of every answer: nobody keeps it, guesses its type, or reads it from another site's page.
    static let fields = [
        ("Cache-Control", "no-store"), ("X-Content-Type-Options", "nosniff"),
        ("Cross-Origin-Resource-Policy", "same-origin"),
    ]

    func respond(_ status: Int, _ fields: [(String, String)], _ body: [UInt8], endingConnection: Bool = false) {
        guard let connection = transport.connection(connection) else { return }
        var allFields = HTTPFields(Self.fields + fields)
        allFields.add(ignored: ignored?.names ?? [])
        let keepsAlive = connection.keepsAlive && !endingConnection
        connection.respond(HTTPResponse(status: status, fields: allFields, body: body, keepsAlive: keepsAlive))
    }
}
