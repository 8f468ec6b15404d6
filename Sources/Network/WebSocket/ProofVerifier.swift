import Basics

/// Challenges the nodes that dial this one, and accepts each of their proofs once.
///
/// A proxy may forward the two requests of a handshake over different connections, so the verifier cannot bind a nonce
/// to a connection. Storing a nonce for each challenge would let unauthenticated clients exhaust its memory. Instead,
/// all challenges share a nonce for a few seconds, and the verifier prevents replays by remembering the accepted proofs
/// until that nonce expires. The proofs of honest nodes never repeat, since each also covers a random nonce of the
/// dialler.
package struct ProofVerifier: Sendable {
    /// How long a nonce goes into new challenges.
    static let renewalInterval: Duration = .seconds(5)
    /// How long proofs for a nonce are accepted. This leaves its last challenge as much time as a dial may take.
    static let lifetime: Duration = .seconds(10)
    /// The most proofs that are accepted for one nonce. Further nodes are refused, and dial again.
    private static let maxProofs = 16_384

    private struct Nonce {
        let text: String
        let createdAt: Instant
        /// The answers to the accepted proofs. Unlike a proof, an answer has only one spelling.
        var answers: Set<String> = []
    }

    private let secret: MeshSecret
    /// The current nonce, last, and the one before it.
    private var nonces: [Nonce] = []

    package init(_ secret: MeshSecret) {
        self.secret = secret
    }

    /// Returns the value of `WWW-Authenticate`.
    package mutating func challenge(now: Instant, using generator: inout some RandomNumberGenerator) -> String {
        if let current = nonces.last, now - current.createdAt < Self.renewalInterval {
            return secret.challenge(nonce: current.text)
        }
        let nonce = Nonce(text: secret.makeNonce(using: &generator), createdAt: now)
        nonces = nonces.suffix(1) + [nonce]
        return secret.challenge(nonce: nonce.text)
    }

    /// Returns the peer that has sent this `Authorization`; nil if its proof is missing, wrong, expired or replayed.
    package mutating func accept(_ authorization: String, now: Instant) -> MeshSecret.Member? {
        for index in nonces.indices where now - nonces[index].createdAt < Self.lifetime {
            guard nonces[index].answers.count < Self.maxProofs,
                let member = secret.member(authorization: authorization, nonce: nonces[index].text)
            else { continue }
            let isNew = nonces[index].answers.insert(member.answer).inserted
            return isNew ? member : nil
        }
        return nil
    }
}
