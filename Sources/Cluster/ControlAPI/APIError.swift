/// An error response of the control API: `{"error":{"code":"node_not_found","message":"…"}}`.
package struct APIError: Error, Equatable, Sendable, CustomStringConvertible {
    package enum Code: String, CaseIterable, Sendable {
        case badRequest = "bad_request"
        case forbidden
        /// The page has to exchange its key for a session first.
        case noSession = "no_session"
        case notFound = "not_found"
        case nodeNotFound = "node_not_found"
        case transactionNotFound = "transaction_not_found"
        /// The cursor of a feed does not fit the node's pool.
        case unknownCursor = "unknown_cursor"
        case methodNotAllowed = "method_not_allowed"
        /// The node's state does not allow the request.
        case conflict
        /// cluster.yaml or the template is invalid.
        case configuration
        case portInUse = "port_in_use"
        case notStored = "not_stored"
        case rejected
        /// The cluster is going down, or no node can handle the request.
        case unavailable
        case internalError = "internal_error"

        package var status: Int {
            switch self {
            case .badRequest, .rejected: 400
            case .noSession: 401
            case .forbidden: 403
            case .notFound, .nodeNotFound, .transactionNotFound: 404
            case .methodNotAllowed: 405
            case .conflict, .portInUse, .unknownCursor: 409
            case .configuration: 422
            case .internalError: 500
            case .notStored, .unavailable: 503
            }
        }
    }

    /// Tells errors with the same code apart, where a command gives them different advice.
    package enum Reason: String, CaseIterable, Sendable {
        /// The daemon could not deliver a submission to a user's program.
        case programUnreachable = "program_unreachable"
        /// A node did not get ready in time after a reset.
        case startupTimedOut = "startup_timed_out"
    }

    package var code: Code
    /// Nil if the code says enough.
    package var reason: Reason?
    /// For users: what went wrong, where, and what to do.
    package var message: Sentence
    /// With ``Code/notStored``: the node has received the transaction and has not answered, so it may have stored it.
    package var mayBeStored: Bool

    package init(_ code: Code, _ message: Sentence, reason: Reason? = nil, mayBeStored: Bool = false) {
        self.code = code
        self.reason = reason
        self.message = message
        self.mayBeStored = mayBeStored
    }

    /// The error for an unknown node, given as `node-9` or `9`.
    package static func noNode(_ name: String) -> APIError {
        APIError(.nodeNotFound, "there is no \(Int(name) == nil ? "" : "node-")\(name) in this cluster")
    }

    /// The error for a cluster whose daemon or nodes have another ``Version/compatibility``.
    package static let incompatibleCluster = APIError(
        .unavailable,
        "another version of the supervisor has started this cluster, and version \(Version.current) cannot work with it; "
            + "nothing was changed\n"
            + "Restart the cluster with this version, which keeps the nodes' folders: \(Version.upgradeStep)\n"
            + "If the cluster was started with --file or with variables, give them to this `up` too"
    )

    package static let noClient: Sentence =
        "this cluster has no client; give it one with: supervisor run --client-faults -- COMMAND\n"
        + "In pytest, write: client_faults=True"

    package var description: String { message.plain }
}

extension APIError: APIDocument {
    package static var blank: Self { APIError(.internalError, "") }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        var details = Details(error: self)
        fields.required("error", &details, .object())
        self = details.error
    }

    /// The object in the field `error`.
    private struct Details: APIDocument {
        var error: APIError

        static var blank: Self { Details(error: .blank) }

        mutating func declareFields(_ fields: inout FieldCoder) {
            fields.required("code", &error.code, .errorCode)
            fields.required("message", &error.message, .sentence)
            fields.optional("labelled_message", &error.message.labelledText, .text)
            fields.optional("reason", &error.reason, .wordIfKnown(), default: nil)
            fields.optional("may_be_stored", &error.mayBeStored, .flag, default: false)
        }
    }
}

extension FieldFormat<APIError.Code> {
    /// A code that only a later release knows is read as an internal error.
    fileprivate static let errorCode: Self = FieldFormat<APIError.Code?>.wordIfKnown()
        .converted(read: { $0 ?? .internalError }, write: { $0 })
}

/// Returns the result of `work`, or throws its error as an ``APIError`` with the message "`problem`: error".
package func withAPIError<Value>(
    _ code: APIError.Code,
    _ problem: @autoclosure () -> Sentence,
    _ work: () throws -> Value
) throws(APIError) -> Value {
    do {
        return try work()
    } catch let error as APIError {
        throw APIError(code, "\(problem()): \(error.message)")
    } catch {
        throw APIError(code, "\(problem()): \(error)")
    }
}
