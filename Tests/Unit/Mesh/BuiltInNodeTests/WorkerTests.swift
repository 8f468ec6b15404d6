import Basics
import ControlAPI
import EventLoop
import Gossip
import HTTP1
import Posix
import Testing
import Transport
import WebSocket

@testable import BuiltInNode

/// A worker in this process, and a peer that speaks HTTP with it.
@Suite(.serialized, .timeLimit(.minutes(9))) struct WorkerTests {
    /// The peer: it answers POST /handshake as a native or a naive node, and notes requests, responses and ends.
    private final class Peer: ConnectionDelegate {
        let loop: EventLoop
        let transport: Transport
        let address: NodeAddress
        var isNative = true
        var requests: [String] = []
        var statuses: [Int] = []
        var endCount = 0

        init() throws {
            loop = try EventLoop()
            transport = Transport(loop: loop)
            address = try NodeAddress("http://\(try transport.listen(on: .loopbackIPv4(port: 0)))")
            transport.delegate = self
        }

        var handshake: [UInt8] {
            let node =
                #"{"id":"node-2","address":"\#(address)","incarnation":"1","pool":{"count":0,"fingerprint":"0"}}"#
            let details = isNative ? #","node":\#(node),"features":["native/1"]"# : ""
            return Array(#"{"type":"HANDSHAKE","data":["\#(address)"]\#(details)}"#.utf8)
        }

        func received(_ request: IncomingRequest, on connection: Connection) {
            requests.append("\(request.head.method) \(request.head.target)")
            let isGreeting = request.head.target == "/handshake"
            var fields = HTTPFields()
            if isNative, let name = request.head.fields[HTTPLink.field] { fields.add(HTTPLink.field, name) }
            let body = isGreeting ? handshake : []
            connection.respond(
                HTTPResponse(status: isGreeting ? 200 : 204, fields: fields, body: body, keepsAlive: true)
            )
        }

        func received(_ response: IncomingResponse, on connection: Connection) { statuses.append(response.head.status) }
        func ended(_ connection: Connection, _ end: ConnectionEnd) { endCount += 1 }
        func opened(_ connection: Connection) {}
        func received(_ payload: UnsafeRawBufferPointer, _ kind: MessageKind, on connection: Connection) {}
        func drained(_ connection: Connection) {}
    }

    private let folder: TemporaryFolder
    private let peer: Peer
    private let worker: Worker
    private let address: NodeAddress

    init() throws {
        CurrentProcess.ignoreBrokenPipes()
        folder = try TemporaryFolder()
        peer = try Peer()
        let environment = ["PORT": "1", "LOG_LEVEL": "error", "KNOWN_PEERS": peer.address.text]
        var settings = try WorkerSettings.read(folder: folder.path, environment: environment)
        settings.listen = []
        worker = try Worker(settings)
        address = try NodeAddress("http://\(try worker.transport.listen(on: .loopbackIPv4(port: 0)))")
        // The pool's file was brought to the disk meanwhile, and a clock that stood still would cut time limits short.
        try peer.loop.turn(until: .origin)
    }

    /// Turns both loops until the condition holds. The turns are bounded, and each waits a moment at most.
    private func turn(until condition: @autoclosure () -> Bool, _ location: SourceLocation = #_sourceLocation) throws {
        for _ in 0..<5_000 where !condition() {
            try worker.loop.turn(until: worker.loop.now + .milliseconds(1))
            try peer.loop.turn(until: peer.loop.now + .milliseconds(1))
        }
        #expect(condition(), sourceLocation: location)
    }

    /// Posts a body to the worker's /handshake, as the first message of a link.
    private func postHandshake(_ body: [UInt8]) {
        let fields = HTTPFields([("Host", "localhost"), (HTTPLink.field, "a")])
        peer.transport.dial(requestsTo: address).request("POST", "/handshake", fields: fields, body: body)
    }

    // MARK: Links over HTTP

    @Test(arguments: [true, false]) func aLinkEndsOnceEverythingWasPosted(isNative: Bool) throws {
        peer.isNative = isNative
        try worker.start()
        try turn(until: worker.node.peerNames.count == 1)
        let message = Array(#"{"type":"TRANSACTION","data":{"a":1}}"#.utf8)
        let request = worker.expectAnswer(.http(0))
        message.withUnsafeBytes { worker.node.submitted($0, by: request) }
        try turn(until: peer.requests.contains("POST /broadcast"))
        worker.stop("test")
        try turn(until: worker.node.links.count == 0)
        #expect(peer.requests.contains("DELETE /gossip") == isNative, "only native peers know links")
    }

    @Test(arguments: [true, false]) func onlyANativePeerBeginsALink(isNative: Bool) throws {
        peer.isNative = isNative
        postHandshake(peer.handshake)
        try turn(until: !peer.statuses.isEmpty)
        #expect(peer.statuses == [200])
        #expect(worker.node.links.count == (isNative ? 1 : 0))
    }

    // MARK: Faults

    @Test func aHandshakeOfAPeerThatIsCutOffIsNotAnswered() throws {
        let cut = WorkerFaults.Peer(name: "node-2", address: nil, cut: .refused, impairment: .none)
        worker.apply(WorkerFaults(seed: 0, peers: [cut]))
        postHandshake(Array("{}".utf8))
        try turn(until: !peer.statuses.isEmpty)
        #expect(peer.statuses == [400], "nobody is cut off for what is no HANDSHAKE")
        postHandshake(peer.handshake)
        try turn(until: peer.endCount == 1)
        #expect(peer.statuses == [400])
    }

    @Test func healingEndsTheWaitForASilentPeer() throws {
        let cut = WorkerFaults.Peer(name: "node-2", address: peer.address.text, cut: .silent)
        worker.apply(WorkerFaults(peers: [cut]))
        try worker.start()
        #expect(worker.faults?.nextDeadline != .distantFuture, "the dial hangs")
        worker.apply(WorkerFaults())
        #expect(worker.faults == nil)
        try turn(until: worker.node.peerNames.count == 1)
    }

    // MARK: The pool file

    @Test func aFailureOfThePoolFileSchedulesOneRecovery() throws {
        let failure = try #require(throws: SystemCallError.self) { _ = try File.open("/nowhere/at/all", .reading) }
        #expect(worker.recoveryTimer == nil)
        worker.poolFailed(failure)
        let timer = try #require(worker.recoveryTimer)
        worker.poolFailed(failure)
        #expect(worker.recoveryTimer == timer)
    }
}
