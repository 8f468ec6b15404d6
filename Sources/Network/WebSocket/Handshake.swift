import HTTP1
import Hashing

/// The client's side of the opening handshake (RFC 6455, section 4.1): creates the request and checks the response.
package struct ClientHandshake: Sendable {
    /// The request to send.
    package private(set) var request: HTTPRequestHead
    private let key: String
    private let secret: MeshSecret?
    /// What the server owes once its challenge has been answered.
    private var expectation: MeshSecret.Expectation?

    /// Creates the request for one connection.
    ///
    /// - Parameters:
    ///   - host: the Host field's value: the host, and the port unless it is 80.
    ///   - path: the request's target, with the query.
    ///   - fields: additional fields. They must not offer an extension or subprotocol, since a response that accepts
    ///     one is refused.
    ///   - secret: the mesh's secret, which client and server prove to know if the server has one, too.
    ///   - generator: the source of the random key.
    package init(
        host: String,
        path: String,
        fields: [(name: String, value: String)] = [],
        secret: MeshSecret? = nil,
        using generator: inout some RandomNumberGenerator
    ) {
        self.secret = secret
        key = HandshakeKey.make(using: &generator)
        var all = HTTPFields([
            ("Host", host),
            ("Upgrade", "websocket"),
            ("Connection", "Upgrade"),
            ("Sec-WebSocket-Key", key),
            ("Sec-WebSocket-Version", "13"),
        ])
        for field in fields { all.add(field.name, field.value) }
        if let secret { all.add("Authorization", secret.request) }
        request = HTTPRequestHead(method: "GET", target: path, fields: all)
    }

    /// Creates the request for a connection to `url`.
    package init(
        to url: WebSocketURL,
        fields: [(name: String, value: String)] = [],
        secret: MeshSecret? = nil,
        using generator: inout some RandomNumberGenerator
    ) {
        self.init(host: url.hostField, path: url.path, fields: fields, secret: secret, using: &generator)
    }

    /// Answers the server's challenge, if the response has one, by changing ``request``.
    ///
    /// - Returns: whether to send the request again.
    package mutating func answer(
        _ response: HTTPResponseHead,
        using generator: inout some RandomNumberGenerator
    ) -> Bool {
        guard response.status == 401, expectation == nil, let secret,
            let host = request.fields["Host"],
            let (authorization, expectation) = secret.answer(to: response, host: host, using: &generator)
        else { return false }
        self.expectation = expectation
        request.fields.set("Authorization", authorization)
        return true
    }

    /// Checks whether the response opens the connection.
    ///
    /// - Returns: the name of the server's node if it has proved that it knows the mesh's secret.
    @discardableResult
    package func check(_ response: HTTPResponseHead) throws(HandshakeResponseError) -> String? {
        guard response.status == 101 else {
            if response.status == 401 { throw cause(ofUnauthorized: response) }
            if response.status == 403 { throw .forbidden }
            if secret != nil, [400, 404, 426].contains(response.status) {
                throw .notForwarded(status: response.status, reason: response.reason)
            }
            throw .refused(status: response.status, reason: response.reason)
        }
        let fields = response.fields
        guard fields.containsToken("websocket", in: "Upgrade") else { throw .notUpgraded(field: "Upgrade") }
        guard fields.containsToken("upgrade", in: "Connection") else { throw .notUpgraded(field: "Connection") }
        let accepts = fields.values("Sec-WebSocket-Accept")
        guard accepts == [HandshakeKey.accept(for: key)] else { throw .wrongAccept(accepts) }
        if let name = fields["Sec-WebSocket-Extensions"] { throw .unrequestedExtension(name) }
        if let name = fields["Sec-WebSocket-Protocol"] { throw .unrequestedSubprotocol(name) }
        if let expectation, !expectation.isMet(by: response) {
            throw fields["Authentication-Info"] == nil ? .unproved : .otherSecret
        }
        return expectation?.name
    }

    private func cause(ofUnauthorized response: HTTPResponseHead) -> HandshakeResponseError {
        guard let secret else { return .asksForSecret }
        guard let challenge = MeshSecret.Challenge(in: response) else { return .noChallenge }
        guard let expectation else { return secret.hasIssued(challenge) ? .ownAddress : .noChallenge }
        return challenge.issuer == expectation.issuer ? .otherSecret : .otherChallenger
    }
}

/// The server's side of the opening handshake (RFC 6455, section 4.2).
package enum ServerHandshake {
    /// Checks a client's request and returns the response that opens the connection (status 101).
    ///
    /// Never accepts a subprotocol or an extension. The caller has to check Origin and Host.
    /// - Throws: ``HandshakeError``, which has the status and fields to answer with.
    package static func accept(_ request: HTTPRequestHead) throws(HandshakeError) -> HTTPResponseHead {
        guard request.method == "GET" else { throw .method(request.method) }
        guard request.minorVersion >= 1 else { throw .httpVersion }
        let fields = request.fields
        guard fields.containsToken("websocket", in: "Upgrade") else { throw .notAnUpgrade(field: "Upgrade") }
        guard fields.containsToken("upgrade", in: "Connection") else { throw .notAnUpgrade(field: "Connection") }
        let hosts = fields.values("Host")
        guard hosts.count == 1 else { throw .host(count: hosts.count) }
        let versions = fields.values("Sec-WebSocket-Version")
        guard versions == ["13"] else { throw .version(versions) }
        let keys = fields.values("Sec-WebSocket-Key")
        guard keys.count == 1, HandshakeKey.isValid(keys[0]) else { throw .key(keys) }
        return HTTPResponseHead(
            status: 101,
            fields: HTTPFields([
                ("Upgrade", "websocket"),
                ("Connection", "Upgrade"),
                ("Sec-WebSocket-Accept", HandshakeKey.accept(for: keys[0])),
            ])
        )
    }
}

/// The random key that a client sends in the opening handshake, and the answer with which the server proves that it has
/// read the key (RFC 6455, sections 1.3 and 4.1).
enum HandshakeKey {
    static let byteCount = 16

    /// Appended to the key before hashing, so that no server of another protocol gives the same answer.
    private static let suffix = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"

    /// Returns a new value of `Sec-WebSocket-Key`.
    static func make(using generator: inout some RandomNumberGenerator) -> String {
        withUnsafeBytes(of: (generator.next() as UInt64, generator.next() as UInt64)) { Base64.encode($0) }
    }

    /// Whether `key` is the base64 form of 16 bytes. The example in RFC 6455, section 4.1 has stray bits.
    static func isValid(_ key: String) -> Bool {
        Base64.decode(key, ignoresStrayBits: true)?.count == byteCount
    }

    /// Returns the value of `Sec-WebSocket-Accept` for `key`.
    static func accept(for key: String) -> String {
        Base64.encode(SHA1.hash(Array((key + suffix).utf8)))
    }
}

/// Why a request does not open a WebSocket connection (RFC 6455, section 4.2.1).
package enum HandshakeError: Error, Equatable {
    /// The method is not GET.
    case method(String)
    /// The request is HTTP/1.0, which has no upgrade.
    case httpVersion
    /// The field does not ask for an upgrade to WebSocket.
    case notAnUpgrade(field: String)
    /// There is not exactly one Host field.
    case host(count: Int)
    /// `Sec-WebSocket-Version` is not 13.
    case version([String])
    /// `Sec-WebSocket-Key` is not there once, as the base64 form of 16 bytes.
    case key([String])

    /// The HTTP status to answer with.
    package var status: Int {
        switch self {
        case .method: 405
        case .httpVersion, .host, .key: 400
        case .notAnUpgrade, .version: 426
        }
    }

    /// The fields to answer with, which name what is allowed.
    package var fields: HTTPFields {
        switch self {
        case .method: HTTPFields([("Allow", "GET")])
        case .httpVersion, .host, .key: HTTPFields()
        case .notAnUpgrade, .version:
            HTTPFields([("Upgrade", "websocket"), ("Connection", "Upgrade"), ("Sec-WebSocket-Version", "13")])
        }
    }
}

extension HandshakeError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .method(let method): "method is \(method), expected GET"
        case .httpVersion: "HTTP version is 1.0, expected 1.1"
        case .notAnUpgrade(let field):
            "\(field) does not ask for an upgrade, expected \(field == "Upgrade" ? "websocket" : "Upgrade")"
        case .host(let count): "\(count) Host fields, expected one"
        case .version(let versions):
            "Sec-WebSocket-Version is \(versions.isEmpty ? "missing" : versions.joined(separator: ", ")), expected 13"
        case .key(let keys):
            "Sec-WebSocket-Key is \(keys.isEmpty ? "missing" : keys.joined(separator: ", ")), "
                + "expected 16 bytes in base64"
        }
    }
}

/// Why a server's answer does not open a WebSocket connection (RFC 6455, section 4.1).
package enum HandshakeResponseError: Error, Equatable {
    /// The status is not 101.
    case refused(status: Int, reason: String)
    /// The status suggests that a proxy has not forwarded a node's request as an upgrade.
    case notForwarded(status: Int, reason: String)
    /// The field does not confirm the upgrade.
    case notUpgraded(field: String)
    /// `Sec-WebSocket-Accept` does not match the key that was sent.
    case wrongAccept([String])
    /// The server accepted an extension that was not requested.
    case unrequestedExtension(String)
    /// The server chose a subprotocol though none was offered.
    case unrequestedSubprotocol(String)
    /// The server refuses the client, perhaps because it does not know the address that was dialled.
    case forbidden
    /// The server demands a proof that the client knows its mesh's secret, and the client has no secret.
    case asksForSecret
    /// The proof of one side was wrong.
    case otherSecret
    /// A server on another machine has not proved that it knows the mesh's secret.
    case unproved
    /// The server has answered 401 without the challenge that the client asked for.
    case noChallenge
    /// The proof has not reached the issuer of the challenge.
    case otherChallenger
    /// The client has received a challenge of its own process.
    case ownAddress
}

extension HandshakeResponseError: CustomStringConvertible {
    package var description: String {
        switch self {
        case .notForwarded(let status, let reason):
            "answered \(status) \(reason), expected 101; if that is a proxy, it has to accept plain HTTP, "
                + "and forward Upgrade and Connection over HTTP/1.1"
        case .refused(421, let reason):
            "answered 421 \(reason), as a node of another cluster does that has taken the port"
        case .refused(let status, let reason): "answered \(status) \(reason), expected 101"
        case .notUpgraded(let field):
            "\(field) does not confirm the upgrade, expected \(field == "Upgrade" ? "websocket" : "Upgrade")"
        case .wrongAccept(let values):
            "Sec-WebSocket-Accept is \(values.isEmpty ? "missing" : values.joined(separator: ", ")), "
                + "expected the answer to our key"
        case .unrequestedExtension(let name): "extension \(name) was not asked for"
        case .unrequestedSubprotocol(let name): "subprotocol \(name) was not asked for"
        case .forbidden:
            "answered 403 Forbidden; dial the address in its ADVERTISE, or add this one to its ALLOWED_HOSTS"
                + " (for a proxy, with the port). Without a secret, a node also refuses the nodes of other users"
        case .asksForSecret: "its mesh has a secret, and this node has none (MESH_SECRET_FILE)"
        case .otherSecret: "its mesh has another secret (MESH_SECRET_FILE)"
        case .unproved:
            "it has no secret, and this node's mesh has one (MESH_SECRET_FILE); "
                + "or a proxy removes Authorization or Authentication-Info"
        case .noChallenge:
            "answered 401 without a node's challenge; a proxy has to forward Authorization and WWW-Authenticate, "
                + "and must not ask for a password"
        case .otherChallenger:
            "the proof did not reach the sender of the challenge; a proxy has to lead to a single node"
        case .ownAddress: "the address leads to this node itself"
        }
    }
}
