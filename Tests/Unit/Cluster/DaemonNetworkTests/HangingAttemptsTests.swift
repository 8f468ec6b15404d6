import ControlAPI
import Testing

@testable import DaemonNetwork

@Suite struct HangingAttemptsTests {
    @Test func anAttemptIsReturnedOnceWhenItsLinkHeals() throws {
        var attempts = HangingAttempts()
        attempts.add(socket: 12, from: "node-1", to: "node-2")
        attempts.add(socket: 13, from: "node-1", to: "node-3")
        attempts.add(socket: 21, from: "node-2", to: "node-1")
        var faults = Faults()
        try faults.divide(into: [["node-1", "node-2"], ["node-3"]], silently: true)
        let healed = [faults, Faults(), Faults()].map { attempts.removeHealed(under: $0) }
        #expect(healed == [["node-1": [12], "node-2": [21]], ["node-1": [13]], [:]])
    }

    @Test func theOldestAttemptsAreForgotten() {
        var attempts = HangingAttempts()
        let last = UInt64(HangingAttempts.maxPerDirection)
        for socket in 0...last { attempts.add(socket: socket, from: "node-1", to: "node-2") }
        let healed = attempts.removeHealed(under: Faults())
        #expect(healed == ["node-1": Set(1...last)])
    }
}
