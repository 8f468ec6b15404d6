import ControlAPI

/// An error response with additional header fields.
struct RequestRefusal: Error {
    let error: APIError
    let fields: [(String, String)]
    let endsConnection: Bool

    init(_ error: APIError, fields: [(String, String)] = [], endsConnection: Bool = false) {
        self.error = error
        self.fields = fields
        self.endsConnection = endsConnection
    }

    init(_ code: APIError.Code, _ message: String, fields: [(String, String)] = []) {
        self.init(APIError(code, Sentence(message)), fields: fields)
    }

    init(method: String, at path: String, allowed: [String]) {
        let methods = allowed.joined(separator: ", ")
        self.init(.methodNotAllowed, "\(path) takes \(methods), not \(method)", fields: [("Allow", methods)])
    }
}
