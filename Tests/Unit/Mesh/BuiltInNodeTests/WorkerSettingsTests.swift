import HTTP1
import Hashing
import Testing

@testable import BuiltInNode

@Suite struct WorkerSettingsTests {
    private let folder: TemporaryFolder

    init() throws {
        folder = try TemporaryFolder()
    }

    private func read(_ environment: [String: String] = [:]) throws -> WorkerSettings {
        try WorkerSettings.read(folder: folder.path, environment: environment)
    }

    @Test func everythingButThePortHasADefault() throws {
        try folder.write(".env", "PORT=4001\n")
        let settings = try read()
        #expect(settings.name == "node-4001")
        #expect(settings.listen == [.loopbackIPv4(port: 4001), .loopbackIPv6(port: 4001)])
        #expect(settings.address?.text == "ws://localhost:4001")
        #expect(settings.knownPeers.isEmpty)
        #expect(settings.durability == .normal)
        #expect(settings.supervisorSocket == nil)
    }

    @Test func anOddLineIsNamed() throws {
        try folder.write(".env", Array("PORT=4001\nNODE_ID=".utf8) + [0xFF])
        #expect(try read().name == "node-4001")
        #expect(try read().remarks.map(\.line) == [2])
        try folder.write(".env", "\nPORT 4001\n")
        let error = try #require(throws: WorkerFailure.self) { try read() }
        #expect(error.description.contains(".env:2: "), "\(error)")
    }

    @Test func environmentOverridesFile() throws {
        try folder.write(".env", "PORT=4001\nNODE_ID=a\nPUBLIC=true\n")
        let settings = try read(["PORT": "4002", "PUBLIC": "false"])
        #expect(settings.port == 4002)
        #expect(settings.name == "a")
        #expect(settings.listen.isEmpty && settings.address == nil, "a private node has no listener")
    }

    @Test func aNodeWithoutWebSocketIsReachedOverHTTP() throws {
        let settings = try read(["PORT": "4005", "WEBSOCKET": "false"])
        #expect(!settings.usesWebSocket)
        #expect(settings.address?.text == "http://localhost:4005")
        #expect(settings.listen.count == 2)
    }

    @Test func aLeftOverRequireTokenIsIgnored() throws {
        #expect(try read(["PORT": "1", "REQUIRE_TOKEN": "true"]).clientToken == nil)
    }

    @Test func aSecretLetsOtherMachinesIn() throws {
        try folder.write("secret", String(repeating: "s", count: 32) + "\n")
        let secret = "\(folder.path)/secret"
        var environment = ["PORT": "1", "BIND": "0.0.0.0", "ADVERTISE": "ws://a:1", "MESH_SECRET_FILE": secret]
        #expect(try read(environment).secret != nil)
        environment["CLIENT_TOKEN_FILE"] = secret
        #expect(throws: WorkerFailure.self, "the secret must not travel") { try read(environment) }
        try folder.write("token", String(repeating: "t", count: 32))
        try folder.write(".env", "CLIENT_TOKEN_FILE=token\n")
        environment["CLIENT_TOKEN_FILE"] = nil
        #expect(try read(environment).clientToken == SHA256.hash(Array(repeating: UInt8(ascii: "t"), count: 32)))
        for (name, value) in [("INSECURE", "true"), ("WEBSOCKET", "false"), ("KNOWN_PEERS", "http://b:1")] {
            var wrong = environment
            wrong[name] = value
            if name == "WEBSOCKET" { wrong["ADVERTISE"] = "http://a:1" }
            let error = try #require(throws: WorkerFailure.self) { try read(wrong) }
            #expect(error.description.contains("MESH_SECRET_FILE"), "\(error)")
        }
        try folder.write("short", "abc\n")
        environment["MESH_SECRET_FILE"] = "\(folder.path)/short"
        let error = try #require(throws: WorkerFailure.self) { try read(environment) }
        #expect(error.description.contains("has 3 bytes; expected at least 32"))
        environment["MESH_SECRET_FILE"] = nil
        environment["INSECURE"] = "true"
        #expect(throws: WorkerFailure.self) { try read(environment) }
        try folder.write(".env", "")
        #expect(try read(environment).secret == nil)
    }

    @Test func aMeshIsFullUnlessItIsSaidToBePartial() throws {
        #expect(try read(["PORT": "1"]).topology == .full)
        #expect(try read(["PORT": "1", "DEGREE": "5"]).topology == .full)
        #expect(try read(["PORT": "1", "TOPOLOGY": "partial"]).topology == .partial(degree: 8))
        #expect(try read(["PORT": "1", "TOPOLOGY": "partial", "DEGREE": "5"]).topology == .partial(degree: 5))
    }

    @Test func knownPeersOfTheEnvironmentOverrideTheFile() throws {
        try folder.write("known-peers.json", "[\"ws://localhost:4001\", \"ws://localhost:4003\"]")
        #expect(try read(["PORT": "1"]).knownPeers.map(\.text) == ["ws://localhost:4001", "ws://localhost:4003"])
        let overridden = try read(["PORT": "1", "KNOWN_PEERS": "ws://localhost:9, ws://[::1]:8"])
        #expect(overridden.knownPeers.map(\.port) == [9, 8])
    }

    @Test(arguments: [
        ([:], "PORT is not set"), (["PORT": "0"], "PORT"), (["PORT": "70000"], "PORT"),
        (["PORT": "1", "PUBLIC": "maybe"], "PUBLIC"), (["PORT": "1", "BIND": "localhost"], "BIND"),
        (["PORT": "1", "BIND": "0.0.0.0"], "set ADVERTISE, such as ws://node-1.example.org:1"),
        (["PORT": "1", "BIND": "::1,10.0.0.1", "ADVERTISE": "ws://127.0.0.2:1"], "leads each of them to itself"),
        (["PORT": "1", "BIND": "0.0.0.0", "ADVERTISE": "ws://0.0.0.0:1"], "leads each of them to itself"),
        (["PORT": "1", "BIND": "0.0.0.0", "ADVERTISE": "ws://[::ffff:127.0.0.1]:1"], "leads each of them to itself"),
        (["PORT": "1", "BIND": "0.0.0.0", "ADVERTISE": "ws://a:1"], "set MESH_SECRET_FILE"),
        (["PORT": "1", "MESH_SECRET_FILE": "/missing"], "MESH_SECRET_FILE: open /missing"),
        (["PORT": "1", "ADVERTISE": "wss://x"], "ADVERTISE"), (["PORT": "1", "DURABILITY": "none"], "DURABILITY"),
        (["PORT": "1", "ADVERTISE": "none", "WEBSOCKET": "false"], "WEBSOCKET"),
        (["PORT": "1", "PUBLIC": "false", "WEBSOCKET": "false"], "WEBSOCKET"),
        (["PORT": "1", "WEBSOCKET": "0", "ADVERTISE": "ws://x"], "ADVERTISE"),
        (["PORT": "1", "LOG_LEVEL": "loud"], "LOG_LEVEL"), (["PORT": "1", "KNOWN_PEERS": "x"], "KNOWN_PEERS"),
        (["PORT": "1", "TOPOLOGY": "ring"], "full or partial"), (["PORT": "1", "DEGREE": "2"], "from 3 to 64"),
        (["PORT": "1", "NODE_ID": ""], "NODE_ID has 0 bytes; expected 1 to 255"),
        (["PORT": "1", "NODE_ID": String(repeating: "n", count: 256)], "NODE_ID has 256 bytes"),
        (["PORT": "1", "ADVERTISE": "ws://a/node-1"], "expected an address without a path"),
    ])
    func unusableSettingsAreNamed(_ environment: [String: String], _ expected: String) throws {
        let error = try #require(throws: WorkerFailure.self) { try read(environment) }
        #expect(error.exitCode == 10)
        #expect(error.description.contains(expected))
    }

    @Test func aFolderThatIsNotThereIsNamed() throws {
        let error = try #require(throws: WorkerFailure.self) {
            try WorkerSettings.read(folder: "\(folder.path)/none", environment: ["PORT": "1"])
        }
        #expect(error.exitCode == 11)
        #expect(error.description == "there is no folder \(folder.path)/none")
    }

    @Test(arguments: ["{}", "[1]", "[\"ftp://x\"]", "[", "[\"ws://localhost:4001\",]"])
    func unusableKnownPeersAreNamed(_ text: String) throws {
        try folder.write("known-peers.json", text)
        let error = try #require(throws: WorkerFailure.self) { try read(["PORT": "1"]) }
        #expect(error.exitCode == 10)
        #expect(error.description.contains("known-peers.json"), "\(error)")
    }
}

@Suite struct CrossOriginTests {
    private func request(_ method: String, _ fields: [(String, String)]) -> HTTPRequestHead {
        HTTPRequestHead(method: method, target: "/broadcast", fields: HTTPFields(fields))
    }

    @Test func onlyABrowserThatAsksBeforehandGetsAPreflightAnswer() {
        let origin = ("Origin", "http://page.example")
        let asked = ("Access-Control-Request-Method", "POST")
        let fields = CrossOrigin.preflightFields(for: request("OPTIONS", [origin, asked]))
        #expect(fields?["Access-Control-Allow-Methods"] == "GET, HEAD, POST")
        #expect(fields?["Access-Control-Allow-Headers"] == "Authorization, Content-Type, Last-Event-ID")
        #expect(CrossOrigin.preflightFields(for: request("OPTIONS", [origin])) == nil)
        #expect(CrossOrigin.preflightFields(for: request("OPTIONS", [asked])) == nil)
        #expect(CrossOrigin.preflightFields(for: request("POST", [origin, asked])) == nil)
    }

    @Test func anAnswerIsReadableByThePageThatAskedAndByNoOther() {
        let asked = HTTPFields([("Origin", "http://page.example")])
        let fields = HTTPFields.json.readable(byOriginOf: asked)
        #expect(fields["Access-Control-Allow-Origin"] == "http://page.example")
        #expect(fields["Vary"] == "Origin")
        #expect(HTTPFields.json.readable(byOriginOf: HTTPFields()) == .json)
        #expect(HTTPFields.json.readable(byOriginOf: nil) == .json)
    }
}

@Suite struct RequestGuardTests {
    private func refusal(_ fields: [(String, String)], origins: String = "") throws -> String? {
        let folder = try TemporaryFolder()
        let environment = ["PORT": "4001", "ALLOWED_ORIGINS": origins]
        let settings = try WorkerSettings.read(folder: folder.path, environment: environment)
        return RequestGuard(settings).refusal(
            of: HTTPRequestHead(method: "GET", target: "/", fields: HTTPFields(fields))
        )
    }

    @Test(arguments: [
        "localhost:4001", "LOCALHOST", "localhost.:4001", "127.0.0.1:4001", "[::1]:4001", "127.0.0.1", "[::2]:4001",
    ])
    func ownHostsAreAccepted(_ host: String) throws {
        #expect(try refusal([("Host", host)]) == nil)
    }

    @Test(arguments: ["evil.example", "evil.example:4001", "localhost.evil.example", "127.0.0.1.evil.example", ""])
    func foreignHostsAreRefused(_ host: String) throws {
        #expect(try refusal([("Host", host)]) != nil)
    }

    @Test func whoAsksForAForeignHostIsToldEachOwnOneOnce() throws {
        let answer = try refusal([("Host", "evil.example")])
        let advice = "ask for localhost or its IP address, or add the name to ALLOWED_HOSTS"
        #expect(answer == "this node is not evil.example; \(advice)")
    }

    /// Another process could listen at any other address of the machine, and pass on what peers say to it.
    @Test func peersDialOnlyAddressesThatNobodyElseCanHave() throws {
        let folder = try TemporaryFolder()
        var environment = ["PORT": "4001", "BIND": "0.0.0.0,10.0.0.1", "INSECURE": "true"]
        environment["ADVERTISE"] = "ws://a.example:4100"
        environment["ALLOWED_HOSTS"] = "service"
        let open = RequestGuard(try .read(folder: folder.path, environment: environment))
        let own = ["a.example:4100", "A.example:4100", "10.0.0.1:4001", "service:4100"]
        #expect(own.allSatisfy(open.isOwnAddress))
        let others = ["a.example:4001", "localhost:4001", "127.0.0.1:4001", "0.0.0.0:4001", "10.0.0.2:4001", "", "a b"]
        #expect(!others.contains(where: open.isOwnAddress))
        let local = RequestGuard(try .read(folder: folder.path, environment: ["PORT": "4001"]))
        #expect(local.isOwnAddress("localhost:4001") && local.isOwnAddress("127.0.0.1:4001"))
        #expect(!local.isOwnAddress("localhost:4002"))
    }

    @Test func onlyListedOriginsAreAccepted() throws {
        let fields = [("Host", "localhost"), ("Origin", "http://page.example")]
        #expect(try refusal(fields) != nil)
        #expect(try refusal(fields, origins: "http://page.example") == nil)
        #expect(try refusal(fields + [("Origin", "null")], origins: "http://page.example") != nil)
    }
}
