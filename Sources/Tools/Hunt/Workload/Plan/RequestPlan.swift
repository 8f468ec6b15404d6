/// The section `write`, `read` or `cas`.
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

    /// Whether any text of the request contains this placeholder.
    func uses(_ name: String) -> Bool {
        let texts =
            switch form {
            case .http(_, let target, let body): [target, body]
            case .line(let text): [text]
            case .webSocket(let text, let path): [text, path]
            case .command(let words): words
            }
        return texts.contains { $0.uses(name) }
    }
}
