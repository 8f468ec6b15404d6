import ClusterConfig
import Posix
import Testing

@testable import WireCalls

private func address(_ text: String) -> SocketAddress {
    guard let address = SocketAddress(literalWithPort: text) else { preconditionFailure("\(text) is no address") }
    return address
}

extension AddressBook {
    /// Returns a book with three nodes, which are expected at the ports 4001 to 4003, or all at 2380.
    fileprivate static func ofThree(_ loopback: Loopback = Loopback()) -> AddressBook {
        let book = AddressBook(loopback)
        for node in 1...3 { book.record(.added(node: node, ports: [loopback.hosts == nil ? 4_000 + node : 2_380])) }
        return book
    }

    fileprivate func bind(
        _ node: Int,
        _ asked: String,
        _ transport: IPProtocol = .tcp,
        at actual: String? = nil,
        origin: Binding.Origin = .program
    ) {
        let (asked, actual) = (address(asked), address(actual ?? asked))
        record(.bound(Binding(node: node, transport, asked: asked, actual: actual, origin: origin, inode: 1)))
    }

    /// Returns `2 127.0.0.1:4002`, with `-` for no node.
    fileprivate func leads(_ dialled: String, _ transport: IPProtocol = .tcp, from node: Int = 1) -> String {
        let found = destination(address(dialled), transport, from: node)
        return "\(found.node.map(String.init) ?? "-") \(found.address)"
    }
}

@Suite struct AddressBookTests {
    private let hosts = HostBlock(base: 0x7F4D_0000)

    @Test func aSocketIsFoundAsTheKernelWouldFindIt() {
        let book = AddressBook.ofThree()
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
        let book = AddressBook.ofThree()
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
        let book = AddressBook.ofThree()
        book.bind(2, "127.0.0.1:7000")
        book.bind(2, "127.0.0.1:7000", origin: .reserved)
        book.bind(3, "127.0.0.1:7000", origin: .reserved)
        #expect(book.socket(.tcp, at: address("127.0.0.1:7000"))?.origin == .program)
        #expect(book.leads("127.0.0.1:7000") == "2 127.0.0.1:7000")
    }

    @Test func aClosedClientSocketDoesNotHideALaterWildcard() {
        let book = AddressBook.ofThree()
        book.bind(1, "127.0.0.1:50000", .udp, origin: .sending)
        book.bind(2, "0.0.0.0:50000", .udp, origin: .sending)
        #expect(book.leads("127.0.0.1:50000", .udp, from: 3) == "2 127.0.0.1:50000")
    }

    @Test func onSeparateHostsLocalhostIsTheNodeWhereItHasThePort() {
        let book = AddressBook.ofThree(Loopback(hosts: hosts))
        book.bind(2, "0.0.0.0:6379", at: "127.77.0.2:6379")
        book.bind(2, "[::]:6379", at: "127.77.0.2:50000")
        #expect(book.leads("[::1]:6379", from: 2) == "2 127.77.0.2:6379")
        #expect(book.leads("127.0.0.1:6379", from: 1) == "- 127.0.0.1:6379")
        #expect(book.leads("127.0.0.1:2380", from: 1) == "1 127.77.0.1:2380")
        #expect(book.leads("127.77.0.3:9999") == "3 127.77.0.3:9999")
        #expect(book.leads("127.77.0.4:9999") == "- 127.77.0.4:9999")
    }

    @Test func aCopyKeepsEveryPortAtAnAddressOfItsOwn() {
        let book = AddressBook.ofThree(Loopback(copy: .init(firstPort: 20_016, directory: "/copy")))
        book.bind(2, "0.0.0.0:7000", at: "127.1.27.88:20016")
        #expect(book.leads("[::1]:4001", from: 2) == "1 127.1.15.161:20016")
        #expect(book.leads("127.0.1.1:7000") == "2 127.1.27.88:20016")
        #expect(book.leads("[::1]:7000") == "2 127.1.27.88:20016")
        #expect(book.leads("127.0.0.2:9") == "- 127.2.0.9:20016")
        #expect(book.leads("192.0.2.1:4001") == "- 192.0.2.1:4001")
    }

    @Test func aCopyReachesAServiceOfTheMachineAndNamesItOnce() throws {
        let book = AddressBook.ofThree(Loopback(copy: .init(firstPort: 20_016, directory: "/copy")))
        let service = try StreamSocket.listen(on: .loopbackIPv4(port: 0))
        let place = "\(try service.localAddress())"
        #expect([book.leads(place), book.leads(place, from: 2)] == ["- \(place)", "- \(place)"])
        #expect(book.remarks.count == 1)
        withExtendedLifetime(service) {}
    }

    @Test func socketsThatHaveOnlySentMakeRoomFirst() {
        let book = AddressBook.ofThree()
        book.bind(2, "127.0.0.1:7000", .udp)
        for port in 0..<AddressBook.maxSockets { book.bind(2, "0.0.0.0:\(40_000 + port)", .udp, origin: .sending) }
        #expect(book.sockets(of: 2).count < AddressBook.maxSockets)
        let ports = ["127.0.0.1:7000", "127.0.0.1:40000", "127.0.0.1:44000"]
        #expect(ports.map { book.leads($0, .udp).prefix(1) } == ["2", "-", "2"])
    }

    @Test func anotherBookLearnsEverythingFromTheContents() throws {
        let book = AddressBook.ofThree(Loopback(hosts: hosts, copy: .init(firstPort: 20_016, directory: "/copy")))
        book.bind(2, "0.0.0.0:7000", .udp, at: "127.2.27.88:20029")
        book.record(.boundUnixSocket(node: 3, path: "/run/a"))
        book.remark("a remark", on: [3])
        let other = AddressBook()
        for change in book.contents { other.apply(try BookChange(change.json)) }
        #expect(other.loopback == book.loopback)
        #expect(other.sockets(of: 2) == book.sockets(of: 2))
        #expect(other.leads("127.0.0.1:2380") == book.leads("127.0.0.1:2380"))
        #expect(other.node(atUnixSocket: "/run/a") == 3)
        #expect(other.remarks.map(\.text) == ["a remark"])
    }
}
