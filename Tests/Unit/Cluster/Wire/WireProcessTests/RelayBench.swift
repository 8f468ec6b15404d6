import Basics
import ControlAPI
import EventLoop
import Glibc
import Posix
import TestSupport
import Testing
import WireModel

@testable import WireProcess

/// A wire process on the test's thread. The test plays its daemon, and the programs.
final class RelayBench {
    private let path = "/tmp/relay-test-\(UInt64.random(in: 0 ... .max))"
    private let relay: WireProcess
    private var daemon: PacketChannel?
    private var programs: [Program] = []
    /// What the current daemon was told.
    private(set) var reports: [WireReport?] = []

    init() throws {
        relay = try WireProcess(try StreamSocket.listenPrivately(at: path, forPackets: true))
        try startDaemon()
    }

    deinit {
        relay.loop.deregister(relay)
        unlink(path)
    }

    /// Runs a test with a connection from node-1 to node-2, whose id is 1, and checks that no socket is left.
    static func run(_ test: (RelayBench, _ dialler: Program, _ accepter: Program) throws -> Void) throws {
        let bench = try RelayBench()
        let (dialler, accepter) = try bench.connect(id: 1)
        try test(bench, dialler, accepter)
        for program in bench.programs { try program.crash() }
        bench.killDaemon()
        try bench.wait { bench.relay.loop.sourceCount == 1 }
    }

    func startDaemon() throws {
        reports = []
        daemon = try PacketChannel(
            try StreamSocket.connectForPackets(toPath: path),
            loop: relay.loop,
            received: { [unowned self] bytes, _ in reports.append(try? WireReport(parsing: bytes)) },
            ended: {}
        )
        try wait { reports.contains(.complete) }
    }

    func killDaemon() { daemon.take()?.cancel() }

    func connect(id: Int) throws -> (dialler: Program, accepter: Program) {
        let (dialler, accepter) = (try Program.connected(), try Program.connected())
        programs += [dialler.program, accepter.program]
        try order(.relay(id: id, from: "node-1", to: "node-2"), owning: [dialler.otherEnd, accepter.otherEnd])
        return (dialler.program, accepter.program)
    }

    /// Sends an order, and waits until it is carried out.
    func order(_ order: WireOrder, owning descriptors: [Int32] = []) throws {
        let request = reports.count
        daemon?.send(order.bytes, owning: descriptors)
        daemon?.send(WireOrder.sync(request: request).bytes)
        try wait { reports.contains(.synced(request: request)) }
    }

    /// Lets the relay work until the condition holds.
    func wait(sourceLocation: SourceLocation = #_sourceLocation, until condition: () throws -> Bool) throws {
        let deadline = MonotonicClock.now() + .seconds(30)
        while try !condition() {
            try #require(MonotonicClock.now() < deadline, sourceLocation: sourceLocation)
            try relay.loop.turn(until: MonotonicClock.now() + .milliseconds(1))
        }
    }

    /// Carries datagrams of 4 KiB, and returns whether they are reported after the usual pause.
    func reportsSoon(datagrams count: Int) throws -> Bool {
        let link = relay.datagrams(from: 1, to: 2)
        let payload = [UInt8](repeating: UInt8(ascii: "x"), count: 4 << 10)
        for _ in 0..<count { _ = payload.withUnsafeBytes { link.carry($0, hasReceiver: true, delivery: { _ in }) } }
        // Timers run in the order of their deadlines, however slow the machine is.
        var isReported: Bool?
        relay.loop.schedule(after: RelayLimits.reportPause) { [relay] in isReported = relay.recorder.isEmpty }
        try wait { isReported != nil }
        return isReported == true
    }

    /// Returns the reported messages, as `sender: text`.
    func messages() throws -> [String] {
        var lines: [String] = []
        for case .messages(let batch) in reports {
            try batch.withUnsafeBytes { bytes in
                var reader = MessageBatchReader(bytes)
                while let entry = try reader.next() {
                    lines.append(
                        [entry.from, entry.text].map { String(decoding: $0, as: UTF8.self) }.joined(separator: ": ")
                    )
                }
            }
        }
        return lines
    }
}

/// A program's end of a pair of sockets. They use TCP, because Unix sockets cannot be reset.
final class Program {
    enum State { case open, ended, reset }

    private var socket: FileDescriptor?
    private(set) var bytes: [UInt8] = []
    private(set) var state = State.open

    var text: String { String(decoding: bytes, as: UTF8.self) }

    static func connected() throws -> (program: Program, otherEnd: Int32) {
        let listener = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let address = try listener.localAddress()
        let other = try StreamSocket.make(for: address)
        _ = try other.connect(to: address)
        let program = Program()
        let isAccepted = try eventually {
            guard let socket = try listener.accept() else { return false }
            program.socket = consume socket
            return true
        }
        try #require(isAccepted)
        return (program, other.take())
    }

    /// Returns how many of the bytes the socket has taken.
    func send(_ bytes: [UInt8]) throws -> Int {
        guard case .bytes(let count) = try bytes.withUnsafeBytes({ try socket?.send($0) }) else { return 0 }
        return count
    }

    func say(_ text: String) throws { try #require(try send(Array(text.utf8)) == text.utf8.count) }

    /// Reads from the socket once.
    func read() -> Program {
        guard state == .open else { return self }
        withUnsafeTemporaryAllocation(byteCount: 1 << 20, alignment: 1) { buffer in
            switch try? socket?.receive(into: buffer) {
            case .bytes(let count): bytes += buffer.bindMemory(to: UInt8.self)[..<count]
            case .wouldBlock: break
            case .endOfFile: state = .ended
            case nil: state = .reset
            }
        }
        return self
    }

    func stopSending() throws { try socket?.shutdownWriting() }

    func crash() throws {
        try socket?.resetWhenClosed()
        socket = nil
    }
}
