import Basics
import HTTP1
import Hashing
import Transport
import WebSocket

/// Decides who may use a node.
///
/// | who | may |
/// |---|---|
/// | a node that proves that it knows the secret | do everything |
/// | a client that sends the token | read the node's state and submit transactions |
/// | without a token, a process of the node's user or of root | do everything; with a secret, exchange only loopback addresses |
/// | anybody else | ask for `/healthz` and `/readyz`; with INSECURE, do everything |
struct AccessPolicy {
    enum Proof {
        case accepted(MeshSecret.Member)
        /// Answered with this status, these fields and this reason.
        case refused(status: Int, HTTPFields, reason: String)
    }

    /// A browser cannot set Authorization for a WebSocket. It offers this subprotocol instead, and the token as the next.
    private static let tokenSubprotocol = "bearer"

    private let clientToken: Digest256?
    private let isInsecure: Bool
    private let requestGuard: RequestGuard
    /// Nil if the mesh has no secret.
    private var verifier: ProofVerifier?

    init(_ settings: WorkerSettings, _ requestGuard: RequestGuard) {
        clientToken = settings.clientToken
        isInsecure = settings.isInsecure
        self.requestGuard = requestGuard
        verifier = settings.secret.map(ProofVerifier.init)
    }

    /// The processes of this machine that need neither the token nor the secret.
    var localTrust: Transport.LocalTrust { isInsecure ? .everybody : clientToken == nil ? .ownUser : .nobody }

    /// Returns why a request is refused; nil if the sender may make it.
    func refusal(of request: HTTPRequestHead, on connection: Connection) -> (status: Int, reason: String)? {
        if isInsecure { return nil }
        if hasProof(request) {
            return request.isUpgrade
                ? nil : (400, "a node's request lacks the field Upgrade; a proxy has to forward it")
        }
        if !request.isUpgrade, request.isHealthCheck { return nil }
        if connection.isTrusted { return nil }
        guard let clientToken else {
            return (
                403, "this node serves only its own user and root, on its machine; CLIENT_TOKEN_FILE lets others in"
            )
        }
        guard Self.token(in: request).map({ SHA256.hash($0) })?.isEqualInConstantTime(to: clientToken) == true else {
            return (401, "all clients need the node's token, in the field Authorization: Bearer TOKEN")
        }
        guard request.path != "/handshake", request.path != "/gossip", request.fields[HTTPLink.field] == nil else {
            return (403, "only nodes that know the mesh's secret take part in it, by WebSocket")
        }
        return nil
    }

    /// Checks the proof in an opening handshake. Returns nil if the client has not sent any.
    mutating func checkProof(in request: HTTPRequestHead, now: Instant) -> Proof? {
        guard hasProof(request), let authorization = request.fields["Authorization"] else { return nil }
        guard let member = verifier?.accept(authorization, now: now) else {
            var random = SystemRandomNumberGenerator()
            var fields = HTTPFields.json
            if let challenge = verifier?.challenge(now: now, using: &random) {
                fields.add("WWW-Authenticate", challenge)
            }
            return .refused(status: 401, fields, reason: "prove that you know the mesh's secret")
        }
        // The peer may have dialled a stranger, who forwards the connection to this node.
        guard !member.isItself, requestGuard.isOwnAddress(member.host) else {
            return .refused(
                status: 403,
                .json,
                reason: "\(member.host) is not the address that this node tells its peers"
            )
        }
        return .accepted(member)
    }

    /// Returns whether the mesh has a secret, and the sender offers to prove that it knows it.
    func hasProof(_ request: HTTPRequestHead) -> Bool { verifier != nil && request.offersProof }

    /// Returns the subprotocol to accept. Browsers close the connection if none of their offers is accepted.
    static func subprotocol(for request: HTTPRequestHead) -> String? {
        request.subprotocols.contains(tokenSubprotocol[...]) ? tokenSubprotocol : nil
    }

    private static func token(in request: HTTPRequestHead) -> [UInt8]? {
        if let authorization = request.fields["Authorization"], authorization.lowercased().hasPrefix("bearer ") {
            return Array(authorization.utf8.dropFirst("bearer ".count))
        }
        return request.subprotocols.drop { $0 != tokenSubprotocol }.dropFirst().first.map { Array($0.utf8) }
    }
}

extension HTTPRequestHead {
    /// Whether the request opens a WebSocket connection. Offers of other protocols, such as HTTP/2, are ignored (RFC 9110,
    /// section 7.8).
    var isUpgrade: Bool { fields.containsToken("websocket", in: "Upgrade") }

    /// The WebSocket subprotocols that the client offers, in its order.
    fileprivate var subprotocols: [Substring] {
        fields.values("Sec-WebSocket-Protocol").flatMap { $0.split { $0 == "," || $0 == " " } }
    }

    /// Whether the request asks for the node's health or readiness. Probes send no token, and must not find the node full.
    var isHealthCheck: Bool { path == "/healthz" || path == "/readyz" }
}
