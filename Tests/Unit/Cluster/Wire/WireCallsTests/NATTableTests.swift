import Basics
import ControlAPI
import Posix
import Supervision
import Testing

@testable import WireCalls

private let inner = SocketAddress.ipv4(1, port: 4_000)
private let server = SocketAddress.ipv4(2, port: 3_478)
private let otherPort = server.with(port: 3_479)
private let otherHost = SocketAddress.ipv4(3, port: 3_478)
private let flow = NATTable.Flow(inner: inner, port: 50_000, remote: server)

private func second(_ count: Int) -> Instant { .origin + .seconds(count) }

extension NATTable {
    /// Makes a table that has had `flow` since second 0, and whose flows last for 120 seconds.
    fileprivate init(_ kind: NATKind?, isPublic: Bool = true) {
        var place = NetworkPlace()
        place.nat = kind
        place.isPublic = isPublic
        self.init(place)
        sent(flow, now: .origin)
    }

    fileprivate func drops(_ remote: SocketAddress, at time: Int = 0, port: UInt16 = flow.port) -> DropReason? {
        do {
            let receiver = try admit(from: remote, at: port, now: second(time))
            #expect(receiver == inner)
            return nil
        } catch {
            return error
        }
    }
}

@Suite struct NATTableTests {
    @Test(arguments: NATKind.allCases) func onlyASymmetricNATMapsByDestination(_ kind: NATKind) {
        let table = NATTable(kind)
        #expect(table.port(from: inner, to: server, now: .origin) == flow.port)
        #expect(table.port(from: inner.with(port: 1), to: server, now: .origin) == nil)
        for other in [otherPort, otherHost] {
            #expect(table.port(from: inner, to: other, now: .origin) == (kind == .symmetric ? nil : flow.port))
        }
    }

    @Test func eachKindHasItsFilter() {
        func drops(_ table: NATTable) -> [DropReason?] { [server, otherPort, otherHost].map { table.drops($0) } }
        #expect(drops(NATTable(.fullCone)) == [nil, nil, nil])
        #expect(drops(NATTable(.restricted)) == [nil, nil, .unknownAddress])
        #expect(drops(NATTable(.portRestricted)) == [nil, .unknownPort, .unknownAddress])
        #expect(drops(NATTable(.symmetric)) == [nil, .unknownPort, .unknownAddress])
        #expect(drops(NATTable(nil, isPublic: false)) == [nil, .unsolicited, .unsolicited])
        #expect(drops(NATTable(.fullCone, isPublic: false)) == [nil, .unsolicited, .unsolicited])
        #expect(NATTable(.fullCone).drops(server, port: 1) == .noMapping)
    }

    @Test func sendingRefreshesTheMappingButOnlyItsOwnHole() {
        var table = NATTable(.restricted)
        table.sent(.init(inner: inner, port: flow.port, remote: otherHost), now: second(100))
        #expect(table.drops(server, at: 119) == nil)
        #expect(table.drops(server, at: 120) == .unknownAddress)
        #expect(table.port(from: inner, to: server, now: second(219)) == flow.port)
        #expect(table.port(from: inner, to: server, now: second(220)) == nil)
        #expect(table.drops(otherHost, at: 220) == .noMapping)
    }

    @Test func pruningAnExpiredMappingKeepsItsSuccessor() {
        var table = NATTable(.fullCone)
        table.sent(.init(inner: inner, port: 7, remote: server), now: second(200))
        let (freed, wasFull) = table.prune(now: second(200))
        #expect(freed == [flow.port] && !wasFull)
        #expect(table.port(from: inner, to: server, now: second(200)) == 7)
    }

    @Test func aConnectionKeepsItsMapping() {
        var table = NATTable(.fullCone)
        table.connected(flow, now: .origin)
        #expect(table.drops(otherHost, at: 9_000) == nil)
        table.disconnected(flow, now: second(9_000))
        #expect(table.drops(otherHost, at: 9_119) == nil)
        #expect(table.drops(otherHost, at: 9_120) == .noMapping)
    }

    @Test func aFullTableForgetsTheOldestIdleFlows() {
        var table = NATTable(.symmetric)
        table.connected(flow, now: .origin)
        for port in 1..<UInt16(NATTable.maxFlows) {
            table.sent(
                .init(inner: inner, port: port, remote: otherHost.with(port: port)),
                now: .origin + .milliseconds(port)
            )
        }
        let (freed, wasFull) = table.prune(now: second(10))
        #expect(freed == Array(1...UInt16(NATTable.maxFlows / 4)) && wasFull)
        #expect(table.flowCount == NATTable.maxFlows / 4 * 3)
        #expect(table.drops(server, at: 10) == nil)
    }
}
