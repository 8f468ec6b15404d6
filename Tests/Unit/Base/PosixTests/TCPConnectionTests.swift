import TestSupport
import Testing

@testable import Posix

@Suite struct TCPSocketTests {
    @Test func theTableIsTakenApart() {
        let table = """
              sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid  timeout inode
               0: 0100007F:0FA1 00000000:0000 0A 00000000:0000001F 00:00000000 00000000  1000        0 11 1 0 100 0 0 10 0
               1: 0100007F:D431 0100007F:0FA1 01 00000000:00000000 00:00000000 00000000  1000        0 22 1 0 20 4 30 10 -1
               2: 0100007F:0FA1 0100007F:D431 01 00000000:00000000 00:00000000 00000000  1000        0 33 1 0 20 4 30 10 -1
               3: 0100007F:D432 0100007F:0FA1 06 00000000:00000000 00:00000000 00000000     0        0 0 3 0
            nonsense
            """
        let open = TCPSocket.all(.established, inTable: Array(table.utf8))
        #expect(open.map(\.inode) == [22, 33])
        let listeners = TCPSocket.all(.listening, inTable: Array(table.utf8))
        #expect(listeners.map(\.localPort) == [4001])
        #expect(open.map(\.localPort) == [54321, 4001])
        #expect(open.map(\.remote.port) == [4001, 54321])
    }

    @Test func theTableIsReadNoFurtherThanItsListeners() {
        let heading = "  sl  local_address rem_address   st tx_queue rx_queue\n"
        let listener = "   0: 0100007F:0FA1 00000000:0000 0A 00000000:00000000\n"
        let connection = "   1: 0100007F:D431 0100007F:0FA1 01 00000000:00000000\n"
        for (table, isEnough) in [
            ("", false), (heading, false), (heading + listener, false), (heading + connection, true),
            (heading + listener + connection, true), (heading + listener + connection.dropLast(), false),
        ] {
            #expect(TCPSocket.endsBehindListeners(Array(table.utf8)) == isEnough, "\(table)")
        }
    }

    @Test func whatAListenerHasNotTakenIsCounted() throws {
        let listener = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let address = try listener.localAddress()
        #expect(try AcceptQueue.count(at: address) == 0)
        let client = try StreamSocket.connectBlocking(to: address)
        // Who goes away again waits all the same.
        _ = try StreamSocket.connectBlocking(to: address)
        #expect(try eventually { try AcceptQueue.count(at: address) == 2 })
        #expect(try AcceptQueue.holds(connectionFrom: client.localAddress(), to: address))
        let accepted = try listener.accept()
        #expect(try AcceptQueue.count(at: address) == 1)
        #expect(try !AcceptQueue.holds(connectionFrom: client.localAddress(), to: address))
        _ = consume accepted
        _ = consume listener
        #expect(try eventually { try AcceptQueue.count(at: address) == nil })
    }

    @Test func aConnectionIsFoundInItsProcess() throws {
        let listener = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let address = try listener.localAddress()
        let port = try #require(address.port)
        let client = try StreamSocket.make(for: address)
        _ = try client.connect(to: address)
        // Open as soon as the kernel has queued it: nobody needs to accept it.
        #expect(try eventually { try TCPSocket.connected().filter { $0.remote.port == port }.count == 1 })
        let connections = try TCPSocket.connected().filter { $0.remote.port == port }
        let inodes = TCPSocket.inodes(heldBy: CurrentProcess.pid)
        #expect(connections.allSatisfy { inodes.contains($0.inode) })
        #expect(TCPSocket.inodes(heldBy: 1 << 30).isEmpty)
        #expect(try TCPSocket.addressesServed(by: [CurrentProcess.pid, 1 << 30]).tcp.contains(address))
        #expect(try TCPSocket.addressesServed(by: [1 << 30]).tcp.isEmpty)
    }
}

@Suite struct ProcessPlaceTests {
    @Test func aProcessIsSomewhereUntilItEnds() throws {
        #expect(ProcessActivity.of(pid: CurrentProcess.pid) != nil)
        #expect(ProcessActivity.of(pid: 1 << 30) == nil)
    }

    @Test(
        arguments: [
            ("T", nil, "it was stopped by a signal"), ("R", nil, "it was computing, perhaps in an endless loop"),
            ("S", "futex_wait_queue", "it was waiting for another of its threads"), ("S", nil, "it was waiting"),
            ("S", "hrtimer_nanosleep", "it was waiting in sleep() or a similar call"),
            ("S", "ep_poll", "it was waiting for connections or data"),
            ("S", "some_function_of_the_kernel", "it was waiting"),
            ("D", "folio_wait_bit", "it was waiting for a device"),
        ] as [(Character, String?, String)]
    )
    func itIsToldInWords(state: Character, function: String?, text: String) {
        #expect("\(ProcessActivity(state: state, waitsIn: function))" == text)
    }
}
