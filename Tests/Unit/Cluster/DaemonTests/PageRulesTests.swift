import ClusterConfig
import ClusterFiles
import ControlAPI
import HTTP1
import Testing

@testable import Daemon
@testable import DaemonAPI

@Suite struct PageRulesTests {
    private var rules = PageRules(key: "k3y")
    private static let session = ("Cookie", "mesh-4000=k3y")

    private func decide(
        _ target: String,
        _ method: String = "GET",
        host: String = "localhost:4000",
        fields: [(String, String)] = [],
        body: String = ""
    ) throws(RequestRefusal) -> PageRules.Decision {
        let head = HTTPRequestHead(method: method, target: target, fields: HTTPFields([("Host", host)] + fields))
        return try rules.decide(on: head, body: Array(body.utf8))
    }

    private func refusal(
        _ target: String,
        _ method: String = "GET",
        host: String = "localhost:4000",
        fields: [(String, String)] = [],
        body: String = ""
    ) -> APIError.Code? {
        do {
            _ = try decide(target, method, host: host, fields: fields, body: body)
            return nil
        } catch {
            return error.error.code
        }
    }

    @Test func maskingNeedsASession() {
        #expect(refusal("/v1/mask", "POST") == .noSession)
    }

    @Test mutating func aPassNeedsASessionAndItsTicketOpensOne() throws {
        #expect(refusal("/v1/pass", "POST") == .noSession)
        #expect(try decide("/proof", "POST") == .proof)
        rules.ticket = "t1cket"
        #expect(try decide("/session", "POST", body: "t1cket") == decide("/session", "POST", body: "k3y"))
    }

    @Test func ticketsAndProofsDependOnSecretDirectoryPortAndKey() {
        func pass(secret: UInt8 = 1, directory: String = "/a", port: UInt16 = 1, key: String = "k") -> PagePass {
            PagePass(secret: [secret], directory: directory, address: PageRecord(port: port, key: key))
        }
        let passes = [pass(), pass(secret: 2), pass(directory: "/b"), pass(port: 2), pass(key: "l")]
        #expect(Set(passes.flatMap { [$0.ticket, $0.proof(for: [1]), $0.proof(for: [2])] }).count == 15)
    }

    @Test func anybodyMayReadTheFiles() throws {
        #expect(try decide("/") == .file("mesh.html"))
        #expect(try decide("/?theme=dark") == .file("mesh.html"))
        #expect(try decide("/graph.js", "HEAD") == .file("graph.js"))
        #expect(refusal("/", "POST") == .methodNotAllowed)
    }

    @Test func theKeyGivesACookie() throws {
        let cookie = "=k3y; Path=/v1; HttpOnly; SameSite=Strict"
        #expect(try decide("/session", "POST", body: "k3y") == .session(cookie: "mesh-4000\(cookie)"))
        #expect(try decide("/session", "POST", host: "[::1]:81", body: "k3y") == .session(cookie: "mesh-81\(cookie)"))
        #expect(refusal("/session", body: "k3y") == .methodNotAllowed)
    }

    @Test(arguments: ["", "k3", "k3yy", "K3Y", "k3y\n", "\0\0\0"]) func anotherKeyGivesNone(key: String) {
        #expect(refusal("/session", "POST", body: key) == .forbidden)
        #expect(refusal("/v1/status", fields: [("Cookie", "mesh-4000=\(key)")]) == .noSession)
    }

    @Test func aKeyWithOneOtherCharacterIsAnotherKey() {
        let key = "f0nqxv7ykc2m9wzj4h8s1ta6b"
        let rules = PageRules(key: key)
        let head = HTTPRequestHead(method: "POST", target: "/session", fields: HTTPFields([("Host", "localhost:4000")]))
        for place in key.utf8.indices {
            for character in "0123456789abcdefghijklmnopqrstuvwxyz".utf8 where character != key.utf8[place] {
                var guess = Array(key.utf8)
                guess[key.utf8.distance(from: key.utf8.startIndex, to: place)] = character
                #expect(throws: RequestRefusal.self) { try rules.decide(on: head, body: guess) }
            }
        }
    }

    @Test func theCookieOpensTheAPI() throws {
        #expect(try decide("/v1/status", fields: [Self.session]) == .api)
        #expect(try decide("/v1/faults", "PUT", fields: [("Cookie", "a=b; mesh-4000=old;mesh-4000=k3y; c")]) == .api)
        #expect(refusal("/v1/status") == .noSession)
        #expect(
            refusal("/v1/status", fields: [("Cookie", "mesh-4001=k3y")]) == .noSession,
            "the cookie of another port"
        )
        #expect(refusal("/v1/status?key=k3y", fields: [("Authorization", "k3y")]) == .noSession)
    }

    @Test(arguments: ["localhost", "LOCALHOST:4000", "127.0.0.1:4000", "[::1]:4000", "localhost:8000"])
    func thisMachineHasThreeNames(host: String) throws {
        #expect(try decide("/", host: host) == .file("mesh.html"))
    }

    @Test(arguments: [
        "evil.example:4000", "localhost.evil.example:4000", "localhost:4000.evil.example", "localhost:",
        "localhost:+80",
        "127.0.0.1.evil.example", "127.0.0.2:4000", "0.0.0.0:4000", "[::1].evil", "localhost:65536", "",
    ])
    func anotherNameIsRefusedEverywhere(host: String) {
        #expect(refusal("/", host: host) == .forbidden)
        #expect(refusal("/session", "POST", host: host, body: "k3y") == .forbidden)
        #expect(refusal("/v1/status", host: host, fields: [Self.session]) == .forbidden)
    }

    /// Cookies go to all ports of localhost, and requests between them count as same-site.
    @Test(arguments: [
        ("Origin", "http://localhost:4001"), ("Origin", "http://127.0.0.1:4000"), ("Origin", "https://localhost:4001"),
        ("Origin", "https://evil.example"), ("Origin", "null"), ("Origin", ""), ("Sec-Fetch-Site", "same-site"),
        ("Sec-Fetch-Site", "cross-site"),
    ])
    func pagesOfOtherOriginsAreRefused(field: (String, String)) {
        #expect(refusal("/v1/nodes/1/kill", "POST", fields: [Self.session, field]) == .forbidden)
        #expect(refusal("/v1/status", fields: [Self.session, field]) == .forbidden)
        #expect(refusal("/session", "POST", fields: [field], body: "k3y") == .forbidden)
    }

    @Test func httpsIsTheSamePageAndKeepsItsCookieToItself() throws {
        let decision = try decide("/session", "POST", fields: [("Origin", "https://localhost:4000")], body: "k3y")
        #expect(decision == .session(cookie: "mesh-4000=k3y; Path=/v1; HttpOnly; SameSite=Strict; Secure"))
    }

    @Test func theBrowserVouchesForThePageWhenAProxyRewritesTheHost() {
        let fields = [Self.session, ("Origin", "https://lab.example"), ("Sec-Fetch-Site", "same-origin")]
        #expect(refusal("/v1/status", fields: fields) == nil)
        #expect(refusal("/v1/status", host: "lab.example:4000", fields: fields) == .forbidden)
    }

    @Test mutating func aConfiguredOriginIsThePageAndNeedsTheKey() {
        rules.access.origins = ["http://lab.example:8080"]
        #expect(refusal("/", host: "LAB.example") == nil)
        #expect(refusal("/", host: "lab.example.org") == .forbidden)
        #expect(refusal("/v1/status", host: "lab.example:8080") == .noSession)
        #expect(refusal("/v1/status", fields: [Self.session, ("Origin", "http://lab.example:8080")]) == nil)
        #expect(refusal("/v1/status", fields: [Self.session, ("Origin", "http://lab.example:8081")]) == .forbidden)
    }

    @Test mutating func aPageOnAllAddressesHasNoFurtherName() {
        rules.access.listen = .all
        #expect(refusal("/", host: "172.17.0.2:4000") == nil && refusal("/", host: "[fd00::2]") == nil)
        #expect(refusal("/", host: "lab.example") == .forbidden)
    }

    @Test func thePageItselfIsNotRefused() throws {
        let fields = [Self.session, ("Origin", "http://localhost:4000"), ("Sec-Fetch-Site", "same-origin")]
        #expect(try decide("/v1/nodes", "POST", fields: fields) == .api)
    }
}

@Suite struct PageDoorTests {
    @Test func otherPortsAreBelowThoseOfNodes() {
        #expect(PageListener.ports(8080, last: nil, nodes: 4001...5000).prefix(3) == [8080, 4000, 3999])
        #expect(PageListener.ports(4000, last: 3997, nodes: 4001...5000).prefix(4) == [4000, 3997, 4000, 3999])
        #expect(PageListener.ports(4000, last: 4500, nodes: 4001...5000).prefix(3) == [4000, 4000, 3999])
        #expect(PageListener.ports(1, last: nil, nodes: 2...1001) == [1, 1])
    }
}
