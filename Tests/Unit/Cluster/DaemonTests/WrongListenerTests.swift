import Posix
import Testing

@testable import Daemon

@Suite struct WrongListenerTests {
    private func examine(_ sockets: [SocketAddress], host: String? = nil) -> WrongListener? {
        WrongListener(sockets, host: host, port: 4001, allowed: [4001, 5001])
    }

    @Test(arguments: [SocketAddress.ipv4(0, port: 4001), .loopbackIPv4(port: 4001), .loopbackIPv6(port: 4001)])
    func oneRightListenerIsEnough(address: SocketAddress) {
        #expect(examine([.ipv4(0x7F00_0101, port: 4001), .ipv4(0, port: 80), address]) == nil)
    }

    @Test func aNodeThatDiffersIsAdvisedToNameItsOwnPort() {
        let found = WrongListener([.ipv4(0, port: 8468)], port: 4001, allowed: [], outlier: "node-1")
        #expect(found?.advice.hasSuffix("overrides: {node-1: {port: 8468}}") == true)
    }

    @Test func namedPortsAreNoMistake() {
        #expect(examine([.loopbackIPv4(port: 5001)]) == nil)
    }

    @Test func aPortOnBothLoopbacksIsNamedOnce() {
        #expect(examine([.loopbackIPv4(port: 80), .loopbackIPv6(port: 80)]) == .ports([80], insteadOf: 4001))
    }

    @Test func aSeparateHostIsAdvisedToNameItsPort() {
        let own = SocketAddress.ipv4(0x7F4D_0001, port: 4001)
        #expect(examine([own], host: "127.77.0.1") == nil)
        #expect(examine([own], host: "127.77.0.2")?.advice == "Make the program listen on 127.77.0.2")
        #expect(examine([.ipv4(0, port: 7000)], host: "127.77.0.1")?.advice.hasSuffix("worker: {port: 7000}") == true)
    }
}
