import Basics
import HTTP1
import Testing

@testable import WebSocket

/// Two nodes that prove to each other that they know a secret, and strangers that try to get in between.
struct MeshSecretTests {
    private static let secret = Array("0123456789abcdef0123456789abcdef".utf8)
    private let dialler = MeshSecret(secret, nodeName: "node-1")
    private let accepter = MeshSecret(secret, nodeName: "node \"2\"\n")
    private let url: WebSocketURL

    init() throws {
        url = try WebSocketURL("ws://b.example:4000")
    }

    private func challenge(_ node: MeshSecret, nonce: String = "n1") -> HTTPResponseHead {
        HTTPResponseHead(status: 401, fields: HTTPFields([("WWW-Authenticate", node.challenge(nonce: nonce))]))
    }

    /// Returns the handshake of node-1 after it has answered a challenge, and its `Authorization`.
    private func answering(_ challenge: HTTPResponseHead) throws -> (handshake: ClientHandshake, proof: String) {
        var generator = SeededGenerator(seed: 1)
        var handshake = ClientHandshake(to: url, secret: dialler, using: &generator)
        #expect(handshake.request.fields["Authorization"] == "Mesh node=\"bm9kZS0x\"")
        #expect(handshake.answer(challenge, using: &generator))
        return (handshake, try #require(handshake.request.fields["Authorization"]))
    }

    private func opening(_ handshake: ClientHandshake, answer: String?) throws -> HTTPResponseHead {
        var response = try ServerHandshake.accept(handshake.request)
        if let answer { response.fields.add("Authentication-Info", answer) }
        return response
    }

    @Test func bothLearnTheNameOfTheOther() throws {
        let (handshake, proof) = try answering(challenge(accepter))
        let member = try #require(accepter.member(authorization: proof, nonce: "n1"))
        #expect(member.name == "node-1" && !member.isItself)
        #expect(try handshake.check(opening(handshake, answer: member.answer)) == "node \"2\"\n")
    }

    @Test func aProofHoldsForOneNonceAndAddress() throws {
        let (_, proof) = try answering(challenge(accepter))
        #expect(accepter.member(authorization: proof, nonce: "n2") == nil)
        #expect(accepter.member(authorization: proof, nonce: "n1")?.host == "b.example:4000")
        let redirected = proof.replacing("b.example", with: "c.example")
        #expect(accepter.member(authorization: redirected, nonce: "n1") == nil)
        let namesake = MeshSecret(Self.secret, nodeName: "node-3")
        #expect(namesake.member(authorization: proof, nonce: "n1") == nil)
        let renamed = proof.replacing("bm9kZS0x", with: "bm9kZS0y")
        #expect(accepter.member(authorization: renamed, nonce: "n1") == nil)
    }

    @Test func aProofMustNameTheDialledAddress() throws {
        let proof = try answering(challenge(accepter)).proof.replacing(#"host="b.example:4000", "#, with: "")
        #expect(accepter.member(authorization: proof, nonce: "n1") == nil)
    }

    /// Returns the `Authorization` with which node-1 answers a verifier's challenge.
    private func proof(for verifier: inout ProofVerifier, at now: Instant) throws -> String {
        var random = SystemRandomNumberGenerator()
        let fields = HTTPFields([("WWW-Authenticate", verifier.challenge(now: now, using: &random))])
        let answer = dialler.answer(to: HTTPResponseHead(status: 401, fields: fields), host: "b", using: &random)
        return try #require(answer).authorization
    }

    @Test func aProofIsNeverAcceptedAgain() throws {
        var verifier = ProofVerifier(accepter)
        var recorded: [String] = []
        for second in 0..<30 {
            let now = Instant.origin + .seconds(second)
            let fresh = try proof(for: &verifier, at: now)
            #expect(verifier.accept(fresh, now: now) != nil)
            recorded += [fresh, fresh + #", more="1""#, fresh.dropLast(65) + fresh.suffix(65).uppercased()]
            for replayed in recorded { #expect(verifier.accept(replayed, now: now) == nil) }
        }
    }

    @Test func aProofOutlivesTheRenewalOfItsNonceAndThenExpires() throws {
        var verifier = ProofVerifier(accepter)
        let slow = try proof(for: &verifier, at: .origin)
        let late = try proof(for: &verifier, at: .origin)
        let renewal = Instant.origin + ProofVerifier.renewalInterval
        _ = try proof(for: &verifier, at: renewal)
        #expect(verifier.accept(slow, now: renewal) != nil)
        #expect(verifier.accept(late, now: .origin + ProofVerifier.lifetime) == nil)
    }

    @Test func onlyTheChallengerCanShowThatTheSecretsDiffer() throws {
        let (handshake, _) = try answering(challenge(accepter, nonce: "a-1"))
        #expect(throws: HandshakeResponseError.otherSecret) { try handshake.check(challenge(accepter, nonce: "a-2")) }
        #expect(throws: HandshakeResponseError.otherChallenger) {
            try handshake.check(challenge(accepter, nonce: "b-1"))
        }
        #expect(throws: HandshakeResponseError.noChallenge) {
            try handshake.check(HTTPResponseHead(status: 401, fields: HTTPFields()))
        }
    }

    @Test func aNodeDoesNotAnswerItsOwnChallenge() {
        var generator = SeededGenerator(seed: 1)
        var handshake = ClientHandshake(to: url, secret: dialler, using: &generator)
        let own = challenge(dialler, nonce: dialler.makeNonce(using: &generator))
        #expect(!handshake.answer(own, using: &generator))
        #expect(throws: HandshakeResponseError.ownAddress) { try handshake.check(own) }
    }

    /// A stranger gives a node its own proof back, as if it were that of the accepting node.
    @Test func aNodeRefusesItsOwnProof() throws {
        let (handshake, proof) = try answering(challenge(dialler))
        let values = try #require(AuthenticationValues(proof, scheme: "Mesh"))
        let itself = dialler.member(authorization: proof, nonce: "n1")
        #expect(itself?.isItself == true)
        let reflected = try opening(handshake, answer: "proof=\"\(values["proof"] ?? "")\"")
        #expect(throws: HandshakeResponseError.otherSecret) { try handshake.check(reflected) }
    }

    @Test func strangersAreRefused() throws {
        let stranger = MeshSecret(Array(repeating: 7, count: 32), nodeName: "node-2")
        let (handshake, proof) = try answering(challenge(stranger))
        #expect(stranger.member(authorization: proof, nonce: "n1") == nil)
        #expect(throws: HandshakeResponseError.unproved) { try handshake.check(opening(handshake, answer: nil)) }
        var generator = SeededGenerator(seed: 2)
        var repeated = handshake
        #expect(!repeated.answer(challenge(accepter), using: &generator), "only one challenge is answered")
        var open = ClientHandshake(to: url, using: &generator)
        #expect(!open.answer(challenge(accepter), using: &generator))
        #expect(throws: HandshakeResponseError.asksForSecret) { try open.check(challenge(accepter)) }
    }

    @Test(arguments: [
        "", "Mesh", "Mesh ", "Bearer x", "Mesh node", "Mesh node=", "Mesh node=\"", "Mesh node=x",
        "Mesh node=\"%\", nonce=\"\"",
        "Mesh node=\"bm9kZS0x\", nonce=\"1\", proof=\"00\"", "Mesh ,,,", "Meshnode=\"bm9kZS0x\"",
    ])
    func ignoresMalformedCredentials(text: String) {
        #expect(accepter.member(authorization: text, nonce: "n1") == nil)
    }
}
