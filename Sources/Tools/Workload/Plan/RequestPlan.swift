import ClusterConfig
import ControlAPI

/// The section `write`, `read`, `cas` or `client`.
struct RequestPlan {
    enum Form {
        case http(method: String, target: RequestText, body: RequestText)
        case line(RequestText)
        case webSocket(RequestText, path: RequestText)
        case command([RequestText])
    }

    var form: Form
    /// The name of a port in `worker.ports`; nil for the node's first port.
    var port: String?
    /// The roles whose nodes take the request; nil for all.
    var roles: Set<String>?
    var timeout: Duration
    var rules: AnswerRules
    var headers: [(name: String, value: RequestText)] = []

    var texts: [RequestText] {
        switch form {
        case .http(_, let target, let body): [target, body] + headers.map(\.value)
        case .line(let text): [text]
        case .webSocket(let text, let path): [text, path]
        case .command(let words): words
        }
    }

    /// Whether any text of the request contains this placeholder.
    func uses(_ name: String) -> Bool { texts.contains { $0.uses(name) } }

    /// Returns the words of a command.
    ///
    /// - Throws: if a shell would run a node's id as code.
    func command(with values: [String: String]) throws(APIError) -> [String] {
        let command = texts.map { $0.filled(with: values) }
        guard let objection = values["id"].flatMap(PrintedID.objection),
            PrintedID.scripts(in: command).contains(where: { texts[$0].uses("id") })
        else { return command }
        throw APIError(.configuration, Sentence(objection))
    }
}
