import Posix
import Testing

@testable import DaemonNetwork

@Suite struct BlackholeTests {
    @Test func aProgramCanShareTheSourcePortOfAConnectionThatFillsTheQueue() throws {
        let blackhole = try Blackhole(insteadOf: .loopbackIPv4(port: 1))
        let filler = try #require(try TCPSocket.connected().first { $0.remote == blackhole.address })
        let program = try StreamSocket.makeSharing(for: filler.local)
        try program.bind(to: filler.local)
        #expect(try program.localAddress() == filler.local)
        withExtendedLifetime(blackhole) {}
    }
}
