import Basics
import HTTP1
import Hashing
import Transport
import WebSocket

/// Decides who may use a node of a mesh with a secret.
///
/// | who | may |
/// |---|---|
/// | a node that proves that it knows the secret | do everything |
/// | a process on this machine | do what it could without a secret, but exchange only loopback addresses |
/// | a client on another machine that sends the client token | read the node's state and submit transactions |
/// | anybody else | ask for `/healthz` and `/readyz` |
///
/// A request that a proxy has marked counts as one from another machine. With REQUIRE_TOKEN, every request does.
struct AccessPolicy {
    enum Proof {
        case accepted(MeshSecret.Member)
        /// Answered with this status, these fields and this reason.
        case refused(status: Int, HTTPFields, reason: String)
    }

    private let clientToken: Digest256?
    private let requiresToken: Bool
    private let requestGuard: RequestGuard
    private var verifier: ProofVerifier

    /// Returns nil if the mesh has no secret.
    init?(_ settings: WorkerSettings, _ requestGuard: RequestGuard) {
        guard let secret = settings.secret else { return nil }
        clientToken = settings.clientToken
        requiresToken = settings.requiresToken
        self.requestGuard = requestGuard
        verifier = ProofVerifier(secret)
    }

    /// Returns why a request is refused; nil if the sender may make it.
    func refusal(of request: HTTPRequestHead, on connection: Connection) -> (status: Int, reason: String)? {
        if hasProof(request) {
            return request.isUpgrade
                ? nil : (400, "a node's request lacks the field Upgrade; a proxy has to forward it")
        }
        if !request.isUpgrade, request.isHealthCheck { return nil }
        if connection.isLocal { return nil }
        guard hasToken(request) else { return (401, missingTokenReason) }
        guard request.path != "/handshake", request.path != "/gossip", request.fields[HTTPLink.field] == nil else {
            return (403, "only nodes that know the mesh's secret take part in it, by WebSocket")
        }
        return nil
    }

    private var missingTokenReason: String {
        guard clientToken != nil else {
            return "this node serves only its own machine; CLIENT_TOKEN_FILE lets clients of others in"
        }
        let clients = requiresToken ? "all clients" : "clients behind proxies or on other machines"
        return "\(clients) need the node's token, in the field Authorization: Bearer TOKEN"
    }

    /// Checks the proof in an opening handshake. Returns nil if the client has not sent any.
    mutating func checkProof(in request: HTTPRequestHead, now: Instant) -> Proof? {
        guard hasProof(request), let authorization = request.fields["Authorization"] else { return nil }
        guard let member = verifier.accept(authorization, now: now) else {
            var random = SystemRandomNumberGenerator()
            var fields = HTTPFields.json
            fields.add("WWW-Authenticate", verifier.challenge(now: now, using: &random))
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

    /// Returns whether the sender offers to prove that it knows the secret.
    func hasProof(_ request: HTTPRequestHead) -> Bool {
        request.fields["Authorization"]?.lowercased().hasPrefix("mesh ") ?? false
    }

    private func hasToken(_ request: HTTPRequestHead) -> Bool {
        guard let clientToken, let authorization = request.fields["Authorization"],
            authorization.lowercased().hasPrefix("bearer ")
        else { return false }
        return SHA256.hash(Array(authorization.utf8.dropFirst(7))).isEqualInConstantTime(to: clientToken)
    }
}

extension HTTPRequestHead {
    /// Whether the request opens a WebSocket connection. Offers of other protocols, such as HTTP/2, are ignored (RFC 9110,
    /// section 7.8).
    var isUpgrade: Bool { fields.containsToken("websocket", in: "Upgrade") }

    /// Whether the request asks for the node's health or readiness. Probes send no token, and must not find the node full.
    var isHealthCheck: Bool { path == "/healthz" || path == "/readyz" }
}
