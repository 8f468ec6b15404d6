import Posix
import Testing

@testable import Daemon

@Suite struct WrongListenerTests {
    private func judge(tcp: [SocketAddress] = [], udp: [SocketAddress] = []) -> WrongListener? {
        WrongListener(tcp: tcp, udp: udp, port: 4001, allowed: [4001, 5001])
    }

    @Test(arguments: [SocketAddress.ipv4(0, port: 4001), .loopbackIPv4(port: 4001), .loopbackIPv6(port: 4001)])
    func oneRightListenerIsEnough(address: SocketAddress) {
        #expect(judge(tcp: [.ipv4(0x7F00_0101, port: 4001), .ipv4(0, port: 80), address], udp: [address]) == nil)
    }

    @Test func namedPortsAndOtherDatagramSocketsAreNoMistake() {
        #expect(judge(tcp: [.loopbackIPv4(port: 5001)], udp: [.ipv4(0, port: 50_000)]) == nil)
    }

    @Test func aPortOnBothLoopbacksIsNamedOnce() {
        #expect(judge(tcp: [.loopbackIPv4(port: 80), .loopbackIPv6(port: 80)]) == .ports([80], insteadOf: 4001))
    }
}
