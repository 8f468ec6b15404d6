import EventLoop
import Posix
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct PortProbeTests {
    private let loop: EventLoop
    private let reports = Reports()

    init() throws {
        loop = try EventLoop()
    }

    private final class Reports {
        var all: [Bool] = []
    }

    private func probe(_ port: UInt16, isIdle: Bool = false, mayConnect: Bool = true) -> PortProbe {
        let probe = PortProbe(
            addresses: SocketAddress.loopbacks(port: port),
            interval: .milliseconds(20),
            loop: loop,
            isIdle: { isIdle },
            report: { [reports] in reports.all.append($0) }
        )
        probe.mayConnect = mayConnect
        return probe
    }

    @Test(arguments: [true, false])
    func aProgramServesItsPortWhenItHasAcceptedAConnection(closesIt: Bool) throws {
        let listener = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let port = try #require(try listener.localAddress().port)
        let probe = probe(port)
        defer { probe.cancel() }
        while try AcceptQueue.count(at: .loopbackIPv4(port: port)) == 0 { try loop.turn() }
        for _ in 0..<10 { try loop.turn() }
        #expect(reports.all.isEmpty, "the kernel has connected, the program has not")
        #expect(
            try AcceptQueue.count(at: .loopbackIPv4(port: port)) == 1,
            "a program that is busy finds one connection, not many"
        )
        let accepted = try listener.accept()
        // Another one waits, so that an empty queue tells nothing.
        let other = try StreamSocket.connectBlocking(to: listener.localAddress())
        if closesIt { try accepted?.shutdownWriting() }
        while reports.all.isEmpty { try loop.turn() }
        #expect(reports.all == [true])
        _ = consume other
    }

    @Test func aProgramThatWaitsForConnectionsIsLeftAloneUntilOneWaitsForIt() throws {
        let listener = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let port = try #require(try listener.localAddress().port)
        let probe = probe(port, isIdle: true)
        defer { probe.cancel() }
        while reports.all.count < 4 { try loop.turn() }
        #expect(reports.all == [true, true, true, true])
        #expect(try AcceptQueue.count(at: .loopbackIPv4(port: port)) == 0, "nobody has connected")

        let client = try StreamSocket.connectBlocking(to: listener.localAddress())
        while try AcceptQueue.count(at: .loopbackIPv4(port: port)) == 1 { try loop.turn() }
        let count = reports.all.count
        for _ in 0..<5 { try loop.turn() }
        #expect(reports.all.count == count, "it has to accept again")
        _ = consume client
    }

    @Test func withoutADeadlineEvenABusyProgramGetsNoConnection() throws {
        let listener = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let port = try #require(try listener.localAddress().port)
        let probe = probe(port, mayConnect: false)
        defer { probe.cancel() }
        while reports.all.count < 3 { try loop.turn() }
        #expect(reports.all == [true, true, true])
        #expect(try AcceptQueue.count(at: .loopbackIPv4(port: port)) == 0)
        _ = consume listener
    }

    @Test func aListenerThatIsClosedWithTheConnectionServesNothing() throws {
        var listener: FileDescriptor? = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let port = try #require(try listener?.localAddress().port)
        let probe = probe(port)
        defer { probe.cancel() }
        while try AcceptQueue.count(at: .loopbackIPv4(port: port)) == 0 { try loop.turn() }
        listener = nil
        while reports.all.isEmpty { try loop.turn() }
        #expect(reports.all == [false])
    }
}
