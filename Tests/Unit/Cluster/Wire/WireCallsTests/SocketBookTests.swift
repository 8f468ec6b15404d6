import ClusterConfig
import ControlAPI
import Posix
import Supervision
import TestSupport
import Testing

@testable import WireCalls

private func address(_ text: String) -> SocketAddress {
    guard let address = SocketAddress(literalWithPort: text) else { preconditionFailure("\(text) is no address") }
    return address
}

extension SocketBook {
    /// Returns a book with three nodes, which are expected at the ports 4001 to 4003, or all at 2380.
    fileprivate static func ofThree(_ loopback: Loopback = Loopback()) -> SocketBook {
        let book = SocketBook(loopback)
        for node in 1...3 {
            book.record(.added(node: NodeName(node), ports: [loopback.hosts == nil ? 4_000 + node : 2_380]))
        }
        return book
    }

    fileprivate func bind(
        _ node: NodeName,
        _ asked: String,
        _ transport: IPProtocol = .tcp,
        at actual: String? = nil,
        origin: Binding.Origin = .program
    ) {
        let (asked, actual) = (address(asked), address(actual ?? asked))
        record(.bound(Binding(node: node, transport, asked: asked, actual: actual, origin: origin, inode: 1)))
    }

    /// Returns `2 127.0.0.1:4002`, with `-` for no node.
    fileprivate func leads(_ dialled: String, _ transport: IPProtocol = .tcp, from node: NodeName = 1) -> String {
        let found = destination(address(dialled), transport, from: node)
        return "\(found.node.map { String($0.number) } ?? "-") \(found.address)"
    }
}

@Suite struct SocketBookTests {
    private let hosts = HostBlock(base: 0x7F4D_0000)
    private let copy = Loopback.Copy(ports: PortMap(in: "/nowhere"), closedPort: 20_016, directory: "/copy")

    @Test func aSocketIsFoundAsTheKernelWouldFindIt() {
        let book = SocketBook.ofThree()
        book.bind(2, "127.0.0.2:7000")
        book.bind(3, "[::]:7001", .udp)
        #expect(book.leads("127.0.0.2:7000") == "2 127.0.0.2:7000")
        #expect(book.leads("[::ffff:127.0.0.2]:7000") == "2 127.0.0.2:7000")
        #expect(book.leads("127.0.0.1:7000") == "- 127.0.0.1:7000")
        #expect(book.leads("127.0.0.2:7000", .udp) == "- 127.0.0.2:7000")
        #expect(book.leads("0.0.0.0:7001", .udp) == "3 127.0.0.1:7001")
        #expect(book.leads("192.0.2.1:7001", .udp) == "- 192.0.2.1:7001")
    }

    @Test func aNodeIsExpectedAtItsDeclaredAndFormerPortsUntilItIsRemoved() {
        let book = SocketBook.ofThree()
        book.bind(2, "127.0.0.1:7000")
        book.bind(2, "127.0.0.1:50000", origin: .kernel)
        book.record(.exited(node: 2))
        let ports = ["127.0.0.1:4002", "127.0.0.1:7000", "127.0.0.1:50000"]
        #expect(ports.map { book.leads($0).prefix(1) } == ["2", "2", "-"])
        book.bind(3, "127.0.0.1:7000")
        book.record(.removed(node: 2))
        #expect(ports.map { book.leads($0).prefix(1) } == ["-", "3", "-"])
    }

    @Test func aPortStaysWithItsListenerWhenAnotherSocketOnlyReservesIt() {
        let book = SocketBook.ofThree()
        book.bind(2, "127.0.0.1:7000")
        book.bind(2, "127.0.0.1:7000", origin: .reserved)
        book.bind(2, "[::]:7000", at: "127.0.0.1:7000", origin: .reserved)
        book.bind(3, "127.0.0.1:7000", origin: .reserved)
        #expect(book.socket(.tcp, at: address("127.0.0.1:7000"))?.origin == .program)
        #expect(book.leads("127.0.0.1:7000") == "2 127.0.0.1:7000")
    }

    @Test func aClosedClientSocketDoesNotHideALaterWildcard() {
        let book = SocketBook.ofThree()
        book.bind(1, "127.0.0.1:50000", .udp, origin: .sending)
        book.bind(2, "0.0.0.0:50000", .udp, origin: .sending)
        #expect(book.leads("127.0.0.1:50000", .udp, from: 3) == "2 127.0.0.1:50000")
    }

    @Test func onSeparateHostsLocalhostIsTheNodeWhereItHasThePort() {
        let book = SocketBook.ofThree(Loopback(hosts: hosts))
        book.bind(2, "0.0.0.0:6379", at: "127.77.0.2:6379")
        book.bind(2, "[::]:6379", at: "127.77.0.2:50000")
        #expect(book.leads("[::1]:6379", from: 2) == "2 127.77.0.2:6379")
        #expect(book.leads("127.0.0.1:6379", from: 1) == "- 127.0.0.1:6379")
        #expect(book.leads("127.0.0.1:2380", from: 1) == "1 127.77.0.1:2380")
        #expect(book.leads("127.77.0.3:9999") == "3 127.77.0.3:9999")
        #expect(book.leads("127.77.0.4:9999") == "- 127.77.0.4:9999")
    }

    @Test func aCopyKeepsTheAddressesAndTranslatesThePorts() throws {
        try withTemporaryFolder { folder in
            let ports = PortMap(in: folder)
            let book = SocketBook.ofThree(Loopback(copy: .init(ports: ports, closedPort: 20_016, directory: "/copy")))
            let (declared, bound) = (try ports.assign(4_001), try ports.assign(7_000))
            book.bind(2, "0.0.0.0:7000", at: "0.0.0.0:\(bound)")
            #expect(book.leads("[::1]:4001", from: 2) == "1 [::1]:\(declared)")
            #expect(book.leads("127.0.1.1:7000") == "2 127.0.1.1:\(bound)")
            #expect(book.leads("127.0.0.2:9") == "- 127.0.0.2:20016")
            #expect(book.leads("192.0.2.1:4001") == "- 192.0.2.1:4001")

            // A program may ask for a number that is in use as an actual port.
            let other = try ports.assign(bound)
            book.bind(3, "0.0.0.0:\(bound)", at: "0.0.0.0:\(other)")
            #expect(book.leads("127.0.0.1:\(bound)") == "3 127.0.0.1:\(other)")
            #expect(book.leads("127.0.0.1:7000") == "2 127.0.0.1:\(bound)")
        }
    }

    @Test func aDetourLastsWhileItsProgramAsksForIt() {
        var detours = Detours()
        let (dialled, actual) = (address("127.0.0.1:4002"), address("127.0.0.1:50000"))
        for inode in 0...UInt64(2 * Detours.generationSize) {
            detours.insert(Detour(inode: inode, dialled: dialled, actual: actual))
            if inode % 1_000 == 0 { _ = detours.dialled(by: 0, connectedTo: actual) }
        }
        #expect([0, 1].map { detours.dialled(by: $0, connectedTo: actual) } == [dialled, nil])
        #expect(detours.dialled(by: 0, connectedTo: address("127.0.0.1:53")) == nil)
    }

    @Test func aVisitorOfACopyReachesAServiceOfTheMachine() throws {
        let book = SocketBook.ofThree(Loopback(copy: copy))
        let service = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let place = "\(try service.localAddress())"
        #expect([book.leads(place), book.leads(place, from: 2)] == ["- \(place)", "- \(place)"])
        withExtendedLifetime(service) {}
    }

    @Test func socketsThatHaveOnlySentMakeRoomFirst() {
        let book = SocketBook.ofThree()
        book.bind(2, "127.0.0.1:7000", .udp)
        for port in 0..<SocketBook.maxSockets { book.bind(2, "0.0.0.0:\(40_000 + port)", .udp, origin: .sending) }
        #expect(book.sockets(of: 2).count < SocketBook.maxSockets)
        let ports = ["127.0.0.1:7000", "127.0.0.1:40000", "127.0.0.1:44000"]
        #expect(ports.map { book.leads($0, .udp).prefix(1) } == ["2", "-", "2"])
    }

    @Test func anotherBookLearnsEverythingFromTheContents() throws {
        let book = SocketBook.ofThree(Loopback(hosts: hosts, copy: copy))
        book.bind(2, "0.0.0.0:7000", .udp, at: "127.77.0.2:20029")
        book.record(.boundUnixSocket(node: 3, path: "/run/a"))
        book.remark("a remark", on: [3])
        let other = SocketBook()
        for change in book.contents { other.apply(try BookChange(decoding: change.encoded)) }
        #expect(other.loopback == book.loopback)
        #expect(other.sockets(of: 2) == book.sockets(of: 2))
        #expect(other.leads("127.0.0.1:2380") == book.leads("127.0.0.1:2380"))
        #expect(other.node(atUnixSocket: "/run/a") == 3)
        #expect(other.remarks.map(\.sentence) == ["a remark"])
    }

    @Test func aRemarkKeepsItsNodesOnTheWayToAnotherBook() throws {
        let book = SocketBook.ofThree()
        book.remark([.node("node-3"), .text(" uses the name node-3 for a socket")], on: [3])
        let other = SocketBook()
        for change in book.contents { other.apply(try BookChange(decoding: change.encoded)) }
        let sentence = try #require(other.remarks.first).sentence
        let labels = NodeLabels(entries: ["node-3": ("web", "web")], misnamedHosts: [:])
        #expect(sentence.plain == "node-3 uses the name node-3 for a socket")
        #expect(sentence.text(with: labels) == "web uses the name node-3 for a socket")
    }
}
