import Basics
import Glibc
import HTTP1
import Posix
import Testing
import WebSocket

@testable import Transport

@Suite(.serialized, .timeLimit(.minutes(9))) struct DialTests {
    @Test func tellsOfARefusedDialOnlyAfterDialHasReturned() throws {
        let bench = try Bench()
        // Nothing listens on port 1.
        let connection = bench.transport.dial(try WebSocketURL("ws://127.0.0.1:1/"))
        #expect(bench.observer.ends.isEmpty)
        try bench.turn(until: bench.observer.ends.count == 1)
        #expect(bench.observer.ends[connection.id]?.first?.contains("ECONNREFUSED") == true)
        #expect(bench.transport.connectionCount == 0)
    }

    @Test func anInterimResponseIsPassedOver() throws {
        let bench = try Bench()
        let listener = try RawListener(loop: bench.loop)
        _ = bench.transport.dial(try listener.address.url)
        try bench.turn(until: listener.accepted.first?.text.hasSuffix("\r\n\r\n") == true)
        let server = listener.accepted[0]
        let request = server.text
        try server.send("HTTP/1.1 103 Early Hints\r\n\r\n")
        try bench.turn(for: .milliseconds(5))
        try server.send(try Bench.upgradeAnswer(to: request))
        try bench.turn(until: bench.observer.opened.count == 1)
        #expect(server.text == request, "the request is sent once")
    }

    @Test func takesTheSecondAddressWhenTheFirstRefuses() throws {
        let bench = try Bench()
        // A client's socket holds the port on 127.0.0.1, so that no other test listens there.
        let listener = try RawListener(loop: bench.loop)
        let holder = try StreamSocket.connectBlocking(to: listener.address)
        let address = try holder.localAddress()
        let port = try #require(address.port)
        _ = try bench.transport.listen(on: .loopbackIPv6(port: port))
        _ = bench.transport.dial(try WebSocketURL("ws://localhost:\(port)/"))
        try bench.turn(until: bench.observer.opened.count == 2)
        #expect(bench.observer.ends.isEmpty)
    }

    /// A listener whose queue is full, so that the kernel drops further attempts to connect.
    private final class BlackHole {
        let listener: FileDescriptor
        let address: SocketAddress
        private let queued: FileDescriptor

        init() throws {
            let socket = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
            _ = Glibc.listen(socket.rawValue, 0)
            address = try socket.localAddress()
            queued = try StreamSocket.connectBlocking(to: address)
            listener = socket
        }
    }

    @Test func passesAddressesThatAreSilentOrRefuse() throws {
        let bench = try Bench()
        let hole = try BlackHole()
        let server = try bench.listen()
        _ = bench.transport.dial(try server.url, via: [hole.address, .loopbackIPv4(port: 1), hole.address, server])
        try bench.turn(until: bench.observer.opened.count == 2)
        withExtendedLifetime(hole) { #expect(bench.observer.ends.isEmpty) }
    }

    @Test func aSlowAddressWinsAfterTheOthersHaveFailed() throws {
        let bench = try Bench()
        let hole = try BlackHole()
        let client = bench.transport.dial(
            requestsTo: try hole.address.url,
            via: [hole.address, .loopbackIPv4(port: 1)]
        )
        try bench.turn(until: client.dial?.lastError != nil)
        _ = try hole.listener.accept()
        try bench.turn(until: bench.observer.opened.count == 1)
        withExtendedLifetime(hole) { #expect(bench.observer.ends.isEmpty) }
    }

    @Test func aDroppedDialClosesItsSlowAttempts() throws {
        let bench = try Bench()
        let hole = try BlackHole()
        let client = bench.transport.dial(try hole.address.url, via: [hole.address, hole.address])
        try bench.turn(until: client.dial?.slowAttempts.count == 1)
        weak let attempt = client.dial?.slowAttempts.first
        client.drop()
        try bench.turn(until: attempt == nil)
        withExtendedLifetime(hole) {}
    }

    @Test func familiesTakeTurns() {
        let addresses = (1...3).map(SocketAddress.loopbackIPv6) + [.loopbackIPv4(port: 4)]
        #expect(HostAddresses.interleavingFamilies(addresses).map(\.port) == [1, 4, 2, 3])
    }

    @Test func tellsOfASocketThatIsNotThere() throws {
        let bench = try Bench()
        let connection = bench.transport.dial(unixPath: "/nonexistent/socket", target: "/")
        try bench.turn(until: bench.observer.ends.count == 1)
        #expect(bench.observer.ends[connection.id]?.first?.contains("ENOENT") == true)
    }

    @Test func endsIfANameIsUnknown() throws {
        let bench = try Bench()
        _ = bench.transport.dial(try WebSocketURL("ws://nobody.invalid:1/"))
        // Without a name server the dial times out first.
        try bench.turn(until: !bench.observer.ends.isEmpty)
    }

    @Test func tellsOfARefusedHandshake() throws {
        let bench = try Bench()
        bench.observer.onRequest = { _, connection in
            connection.respond(.init(status: 403, body: Array("no".utf8)))
        }
        let client = bench.transport.dial(try bench.listen().url)
        try bench.turn(until: bench.observer.ends[client.id] != nil)
        #expect(bench.observer.ends[client.id]?.first?.hasPrefix("answered 403 Forbidden") == true)
    }

    @Test(arguments: ["first", "fi rst", " first", "fïrst", String(repeating: "f", count: 2_000), ""])
    func sendsTheFirstMessageOnceAndFirst(text: String) throws {
        let bench = try Bench()
        bench.observer.onOpened = { if $0.isDialled { $0.send(text: Array("second".utf8)) } }
        _ = bench.transport.dial(try bench.listen().url, firstMessage: Array(text.utf8))
        try bench.turn(until: bench.observer.messages.count == 2)
        #expect(bench.observer.messages.map { String(decoding: $0.payload, as: UTF8.self) } == [text, "second"])
        let isInRequest = bench.observer.requests.first?.head.fields[FirstMessage.field] != nil
        #expect(isInRequest == ["first", "fi rst", ""].contains(text))
    }

    @Test func sendsTheFirstMessageAgainToAServerThatHasNotReadItInTheRequest() throws {
        let bench = try Bench()
        let listener = try RawListener(loop: bench.loop)
        _ = bench.transport.dial(try listener.address.url, firstMessage: Array("first".utf8))
        try bench.turn(until: listener.accepted.first?.text.hasSuffix("\r\n\r\n") == true)
        let server = try #require(listener.accepted.first)
        let head = server.received.count
        #expect(server.text.contains("\(FirstMessage.field): first\r\n"))
        try server.send(try answer(to: server.text))
        // A frame of five masked bytes.
        try bench.turn(until: server.received.count == head + 2 + 4 + 5)
        #expect(server.received[head...].prefix(2) == [0x81, 0x85])
    }

    /// The response that accepts an opening request.
    private func answer(to request: String) throws -> String {
        var bytes = Array(request.utf8)
        var parser = HTTPRequestParser(limits: HTTPLimits())
        return try bytes.withUnsafeMutableBytes { buffer in
            var input = UnsafeRawBufferPointer(buffer)
            guard case .head(let head) = try parser.next(&input) else { return "" }
            var output: [UInt8] = []
            try ServerHandshake.accept(head).serialize(into: &output)
            return String(decoding: output, as: UTF8.self)
        }
    }

    @Test func givesUpWhereNobodyAnswers() throws {
        var limits = TransportLimits()
        limits.dialTimeout = .milliseconds(30)
        let bench = try Bench(limits: limits)
        let silent = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        _ = bench.transport.dial(try silent.localAddress().url)
        try bench.turn(until: bench.observer.ends.count == 1)
        #expect(bench.observer.ends.values.first?.first?.hasPrefix("no answer within") == true)
    }

    @Test func theTimeoutCountsFromTheDialAndNotFromTheLastTurn() throws {
        let bench = try Bench()
        let url = try bench.listen().url
        let beforeDial = MonotonicClock.now()
        let began = try #require(bench.transport.dial(url).dial?.began)
        #expect(began >= beforeDial)
    }

    @Test func mayBeDroppedBeforeItConnects() throws {
        let bench = try Bench()
        let connection = bench.transport.dial(try bench.listen().url)
        connection.drop()
        for _ in 0..<5 { try bench.loop.turn(until: bench.loop.now) }
        #expect(bench.observer.ends == [connection.id: ["dropped"]])
        #expect(bench.observer.requests.isEmpty)
    }
}
