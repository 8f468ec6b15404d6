import HTTP1
import Hashing

/// Lets two nodes prove to each other that they know the secret of their mesh. The secret itself never travels.
///
/// The proofs are part of the opening handshake and use the fields that HTTP has for authentication (RFC 9110,
/// section 11):
///
///     dialling node                              accepting node
///     GET /  Authorization: Mesh node=…    →
///                                          ←     401  WWW-Authenticate: Mesh node=…, nonce=…
///     GET /  Authorization: Mesh node=…,
///            host=…, nonce=…, proof=…      →
///                                          ←     101  Authentication-Info: proof=…
///
/// A proof is an HMAC of the sender's side (dialler or accepter), the names of both nodes, the dialled address,
/// and both nonces. A node accepts a proof only once (``ProofVerifier``), and never its own. A malicious server cannot
/// relay a dialler's proof to a real node, because the proof covers the server's address, which that node rejects. The
/// dialler also sends the dialled address in the parameter `host`, since proxies rewrite the Host field.
package struct MeshSecret: Sendable {
    /// The fewest bytes of a secret. Whoever a node dials can try to guess the secret from the proof, offline.
    package static let minBytes = 32

    /// The name under which the commands `bench` and `check` prove the secret. They then act as naive peers. No node can
    /// have this name, because it has a control character.
    package static let guestName = "\u{1}guest"

    private enum Prover: String {
        case dialler, accepter
    }

    /// What both proofs of a connection cover.
    private struct Opening {
        var dialler: String
        var accepter: String
        var host: String
        var diallerNonce: String
        var accepterNonce: String
    }

    /// This node's name in base64, which can stand in a header field whatever the name contains.
    private let name: String
    private let code: HMAC
    /// Begins every nonce of this process, so that it recognises its own challenges and proofs.
    private let mark: String

    package init(_ secret: [UInt8], nodeName: String) {
        var random = SystemRandomNumberGenerator()
        name = Base64.encode(Array(nodeName.utf8))
        code = HMAC(key: secret)
        mark = "\(String(random.next() as UInt64, radix: 16))-"
    }

    func makeNonce(using generator: inout some RandomNumberGenerator) -> String {
        mark + "\(Digest256(generator.next(), generator.next(), generator.next(), generator.next()))"
    }

    private func proof(of prover: Prover, for opening: Opening) -> Digest256 {
        // None of these can contain a line break, so two different openings never give the same text.
        let parts = [
            prover.rawValue, opening.dialler, opening.accepter, opening.host, opening.diallerNonce,
            opening.accepterNonce,
        ]
        return code.code(for: Array(parts.joined(separator: "\n").utf8))
    }
}

/// The accepting node.
extension MeshSecret {
    /// A peer that has proved that it knows the secret.
    package struct Member: Equatable, Sendable {
        package let name: String
        /// The host and port that the peer has dialled. The caller has to check that they are this node's.
        package let host: String
        /// Whether this node has dialled itself, or somebody has sent its own proof back.
        package let isItself: Bool
        /// The value of `Authentication-Info`, which proves the same to the peer.
        package let answer: String
    }

    /// Returns the value of `WWW-Authenticate`.
    func challenge(nonce: String) -> String {
        "Mesh node=\"\(name)\", nonce=\"\(nonce)\""
    }

    /// Returns the peer that has sent this `Authorization`; nil if the proof is missing or wrong.
    func member(authorization: String, nonce: String) -> Member? {
        guard let values = AuthenticationValues(authorization, scheme: "Mesh"), let node = values["node"],
            let theirs = values["nonce"], let proof = values["proof"].flatMap(Digest256.init(hexadecimal:)),
            let host = values["host"], let name = Base64.decode(node)
        else { return nil }
        let opening = Opening(
            dialler: node,
            accepter: self.name,
            host: host,
            diallerNonce: theirs,
            accepterNonce: nonce
        )
        guard self.proof(of: .dialler, for: opening).isEqualInConstantTime(to: proof) else { return nil }
        return Member(
            name: String(decoding: name, as: UTF8.self),
            host: opening.host,
            isItself: theirs.hasPrefix(mark),
            answer: "proof=\"\(self.proof(of: .accepter, for: opening))\""
        )
    }
}

extension HTTPRequestHead {
    /// Whether the sender offers to prove that it knows the mesh's secret.
    package var offersProof: Bool { fields["Authorization"]?.lowercased().hasPrefix("mesh ") ?? false }
}

/// The dialling node.
extension MeshSecret {
    struct Challenge {
        /// The accepting node's name in base64.
        let node: String
        let nonce: String

        /// Returns nil if the response has no challenge.
        init?(in response: HTTPResponseHead) {
            let values = response.fields["WWW-Authenticate"].flatMap { AuthenticationValues($0, scheme: "Mesh") }
            guard let node = values?["node"], let nonce = values?["nonce"] else { return nil }
            self.node = node
            self.nonce = nonce
        }

        /// Identifies the process that can check the answer.
        var issuer: Substring { nonce.prefix { $0 != "-" } }
    }

    func hasIssued(_ challenge: Challenge) -> Bool { challenge.nonce.hasPrefix(mark) }

    /// What the accepting node has to send to prove that it knows the secret.
    struct Expectation: Sendable {
        let name: String
        let proof: Digest256
        /// The ``Challenge/issuer`` of the answered challenge.
        let issuer: Substring

        func isMet(by response: HTTPResponseHead) -> Bool {
            let values = response.fields["Authentication-Info"].flatMap { AuthenticationValues($0, scheme: nil) }
            let given = values?["proof"].flatMap(Digest256.init(hexadecimal:))
            return given?.isEqualInConstantTime(to: proof) ?? false
        }
    }

    /// The `Authorization` that asks for a challenge.
    var request: String { "Mesh node=\"\(name)\"" }

    /// Returns the `Authorization` that answers a challenge; nil if the response has none from another node.
    func answer(to response: HTTPResponseHead, host: String, using generator: inout some RandomNumberGenerator)
        -> (authorization: String, expectation: Expectation)?
    {
        guard let challenge = Challenge(in: response), !hasIssued(challenge),
            let accepter = Base64.decode(challenge.node)
        else { return nil }
        let nonce = makeNonce(using: &generator)
        let opening = Opening(
            dialler: name,
            accepter: challenge.node,
            host: host,
            diallerNonce: nonce,
            accepterNonce: challenge.nonce
        )
        return (
            "\(request), host=\"\(host)\", nonce=\"\(nonce)\", proof=\"\(proof(of: .dialler, for: opening))\"",
            Expectation(
                name: String(decoding: accepter, as: UTF8.self),
                proof: proof(of: .accepter, for: opening),
                issuer: challenge.issuer
            )
        )
    }
}

/// The parameters of an authentication field, such as `Mesh node="bm9kZS0x", nonce="00ff"`. Only quoted values without
/// escapes are read, since nodes send no others.
struct AuthenticationValues {
    private var values: [Substring: Substring] = [:]

    /// - Parameter scheme: the word before the parameters; nil if the field has none.
    /// - Returns: nil if the field has another scheme, or is malformed.
    init?(_ text: String, scheme: String?) {
        var rest = text[...]
        if let scheme {
            guard rest.prefix(scheme.count).lowercased() == scheme.lowercased() else { return nil }
            rest = rest.dropFirst(scheme.count)
            guard rest.first == " " else { return nil }
        }
        for part in rest.split(separator: ",") {
            let pair = part.drop { $0 == " " }.split(separator: "=", maxSplits: 1)
            guard pair.count == 2, pair[1].count >= 2, pair[1].first == "\"", pair[1].last == "\"" else { return nil }
            values[pair[0]] = pair[1].dropFirst().dropLast()
        }
    }

    subscript(name: Substring) -> String? { values[name].map(String.init) }
}
