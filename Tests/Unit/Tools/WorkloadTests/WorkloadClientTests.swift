import HuntModel
import Basics
import ClusterConfig
import ClusterFiles
import EventLoop
import Posix
import TestSupport
import Testing
import Transport

@testable import Workload

/// A node that answers each connection with the next of some texts, and closes it.
private final class ScriptedNode {
    let layout = Layout(directory: "/tmp/workload-\(UInt64.random(in: 0 ... .max))")
    let client: WorkloadClient
    private let listener: FileDescriptor
    private let loop: EventLoop
    private var replies: [String]

    /// - Parameter port: where the client asks, if not at this node.
    init(_ plan: HuntPlan, replies: [String] = [], port: Int? = nil) throws {
        self.replies = replies
        loop = try EventLoop()
        let socket = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        var node = ClusterPlan().node(.first)
        node.port = try port ?? Int(socket.localAddress().port ?? 0)
        node.usesWebSocket = false
        node.program.command = ["own"]
        listener = consume socket
        client = WorkloadClient(plan, nodes: [node], in: layout, Transport(loop: loop))
        client.countsRepeats = false
        for folder in [layout.directory, layout.stateFolder, layout.nodePath("node-1")] { try Directory.create(folder) }
    }

    convenience init(read: String, replies: [String] = [], port: Int? = nil) throws {
        try self.init(try huntPlan("write: {http: PUT /{value}}\nread: \(read)"), replies: replies, port: port)
    }

    deinit { _ = try? Tree.delete(layout.directory) }

    func read() throws -> NodeAnswer { try answer { client.ask(.read, key: "k1", at: .first, done: $0) } }

    /// Waits until the loop has reaped a killed command. A zombie would make the exit tests of this process wait for ever.
    func reapCommands() throws {
        while loop.sourceCount > 0 { try loop.turn() }
    }

    func write() throws -> NodeAnswer { try answer { client.ask(.write("v1"), key: "k1", at: .first, done: $0) } }

    func answer(_ start: (@escaping (NodeAnswer) -> Void) -> Void) throws -> NodeAnswer {
        var answers: [NodeAnswer] = []
        start { answers.append($0) }
        #expect(answers.isEmpty)
        var link: FileDescriptor?
        var buffer = [UInt8](repeating: 0, count: 4096)
        while answers.isEmpty {
            try loop.turn(until: loop.now + .milliseconds(1))
            if !replies.isEmpty, let next = try listener.accept() { link = consume next }
            guard case .bytes = try buffer.withUnsafeMutableBytes({ try link?.receive(into: $0) }) else { continue }
            _ = try Array(replies.removeFirst().utf8).withUnsafeBytes { try link?.send($0) }
            link = nil
        }
        #expect(answers.count == 1)
        return answers[0]
    }
}

struct WorkloadClientTests {
    @Test(arguments: [(200, Outcome.acknowledged), (303, .unknown), (404, .refused), (408, .unknown), (503, .unknown)])
    func statusDecidesAWrite(status: Int, outcome: Outcome) throws {
        let node = try ScriptedNode(read: "{http: GET /}", replies: ["HTTP/1.0 \(status) X\r\n\r\n"])
        #expect(try node.write().outcome == outcome)
    }

    @Test(arguments: [
        (["307 X\r\nLocation: /there", "200 X"], Outcome.acknowledged),
        (["307 X\r\nLocation: http://other.invalid/"], .refused),
        (Array(repeating: "308 X\r\nLocation: /again", count: 6), .refused),
        (["302 X\r\nLocation: /done"], .unknown), (["303 X\r\nLocation: /done"], .unknown),
    ])
    func aWriteIsSentAgainOnlyIfItWasNotDone(heads: [String], outcome: Outcome) throws {
        let node = try ScriptedNode(read: "{http: GET /}", replies: heads.map { "HTTP/1.0 \($0)\r\n\r\n" })
        #expect(try node.write().outcome == outcome)
    }

    @Test func refusedConnectionHasNoEffect() throws {
        // Port 1 has no listener. A closed one would live on in a child that a parallel test is spawning.
        let node = try ScriptedNode(read: "{http: GET /}", port: 1)
        #expect(try node.write().outcome == .refused)
    }

    @Test(arguments: [
        ("{http: GET /}", ["HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\nv1"]),
        ("{http: GET /}", ["HTTP/1.0 200 OK\r\n\r\nv1", ""]),
        ("{line: list, yes: ok}", ["ok v1"]),
        ("{line: list, yes: ok, no: not ok}", ["not ok\n"]),
        ("{command: [sleep, 60], timeout: 10ms}", []),
        ("{command: [seq, -f, '%0999g', 7000]}", []),
        ("{command: [sh, -c, 'echo v1; exit 1']}", []),
    ])
    func doubtfulAnswerIsUnknown(read: String, replies: [String]) throws {
        let node = try ScriptedNode(read: read, replies: replies)
        #expect(try node.read().outcome == .unknown)
        if read.hasPrefix("{command") { try node.reapCommands() }
    }

    @Test(arguments: [
        ("{http: GET /}", ["HTTP/1.0 200 OK\r\n\r\nv1 v1 ipv6 v2", "HTTP/1.0 200 OK\r\n\r\nv3"]),
        ("{line: list, yes: ^END$}", ["v1\r\nv2\r\nEND\r\n> "]),
        ("{command: [echo, v{number}, v2]}", []),
    ])
    func wholeAnswerHasValues(read: String, replies: [String]) throws {
        #expect(try ScriptedNode(read: read, replies: replies).read().values == ["v1", "v2"])
    }

    @Test func readThatThePlanLacksIsNotTakenFromThePool() throws {
        let node = try ScriptedNode(try huntPlan("write: {http: POST /id}\nkeep: unique"))
        try File.create(node.layout.path(of: "node-1/transactions.json"), with: Array("[]".utf8))
        let answer = try node.read()
        #expect(answer.outcome == .refused && answer.text == "hunt.yaml has no read")
    }

    @Test func poolAcknowledgesForASilentProgram() throws {
        let node = try ScriptedNode(.gossip)
        let path = node.layout.path(of: "node-1/transactions.json")
        let pool = Array(#"[{"toAddress":"v7"},{"toAddress":"hunt-v1"}]"#.utf8)
        try File.create(path, with: pool.dropLast())
        #expect(try node.read().outcome == .unknown)
        try File.replace(path, with: pool)
        #expect(try node.read().values == ["v1"])
        #expect(try node.write().outcome == .acknowledged)
    }

    @Test(arguments: [("0", Outcome.acknowledged), ("1", .refused), ("127", .unknown)])
    func judgeReadsTheHistory(code: String, outcome: Outcome) throws {
        let node = try ScriptedNode(.gossip)
        let command = ["sh", "-c", "exit $(cat $HUNT_HISTORY)"]
        #expect(
            try node.answer { node.client.check(with: command, history: Array(code.utf8), done: $0) }.outcome == outcome
        )
    }

    @Test func cancelledRequestIsNotAnswered() throws {
        let node = try ScriptedNode(.gossip)
        node.client.ask(.read, key: "k1", at: .first) { _ in Issue.record("answered") }
        node.client.cancelAll()
        _ = try node.read()
    }
}
