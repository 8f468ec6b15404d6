import ControlAPI
import Posix
import Supervision
import Testing

@testable import DaemonNetwork

@Suite struct FailedDialLogTests {
    private var failures = FailedDialLog()

    private mutating func refuse(from node: NodeName, atMillisecond time: Int) {
        failures.add(.refused, from: node, to: 1, at: .ipv4(0x7F00_0001, port: 4001), microseconds: Int64(time) * 1_000)
    }

    @Test mutating func aLoopWithoutAPauseSharesItsEntries() {
        for time in 0..<150 {
            refuse(from: 2, atMillisecond: time)
            refuse(from: 3, atMillisecond: time)
        }
        #expect(
            failures.dials.map { "\($0.from) \($0.count)" } == ["node-2 100", "node-3 100", "node-2 50", "node-3 50"]
        )
    }

    @Test mutating func theOldestEntriesAreDropped() {
        for second in 0..<FailedDialLog.maxEntries { refuse(from: 2, atMillisecond: second * 1_000) }
        refuse(from: 3, atMillisecond: FailedDialLog.maxEntries * 1_000)
        let dials = failures.dials
        #expect(dials.count <= FailedDialLog.maxEntries && dials.last?.from == "node-3")
    }
}
