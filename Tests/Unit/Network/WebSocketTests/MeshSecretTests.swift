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
        let member = try #require(accepter.member(authorization: proof, host: "b.example:4000", nonce: "n1"))
        #expect(member.name == "node-1" && !member.isItself)
        #expect(try handshake.check(opening(handshake, answer: member.answer)) == "node \"2\"\n")
    }

    @Test func aProofHoldsForOneConnectionAndAddress() throws {
        let (_, proof) = try answering(challenge(accepter))
        #expect(accepter.member(authorization: proof, host: "b.example:4000", nonce: "n2") == nil)
        #expect(accepter.member(authorization: proof, host: "stranger.example:4000", nonce: "n1") == nil)
        let namesake = MeshSecret(Self.secret, nodeName: "node-3")
        #expect(namesake.member(authorization: proof, host: "b.example:4000", nonce: "n1") == nil)
        let renamed = proof.replacing("bm9kZS0x", with: "bm9kZS0y")
        #expect(accepter.member(authorization: renamed, host: "b.example:4000", nonce: "n1") == nil)
    }

    /// A stranger gives a node its own proof back, as if it were that of the accepting node.
    @Test func aNodeRefusesItsOwnProof() throws {
        let (handshake, proof) = try answering(challenge(dialler))
        let values = try #require(AuthenticationValues(proof, scheme: "Mesh"))
        let itself = dialler.member(authorization: proof, host: "b.example:4000", nonce: "n1")
        #expect(itself?.isItself == true)
        let reflected = try opening(handshake, answer: "proof=\"\(values["proof"] ?? "")\"")
        #expect(throws: HandshakeResponseError.otherSecret) { try handshake.check(reflected) }
    }

    @Test func strangersAreRefused() throws {
        let stranger = MeshSecret(Array(repeating: 7, count: 32), nodeName: "node-2")
        let (handshake, proof) = try answering(challenge(stranger))
        #expect(stranger.member(authorization: proof, host: "b.example:4000", nonce: "n1") == nil)
        #expect(throws: HandshakeResponseError.otherSecret) { try handshake.check(opening(handshake, answer: nil)) }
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
        #expect(accepter.member(authorization: text, host: "b.example:4000", nonce: "n1") == nil)
    }
}
