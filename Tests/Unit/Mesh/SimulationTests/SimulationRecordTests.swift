import Basics
import TestSupport
import Testing

@testable import Simulation

@Suite("Record")
struct SimulationRecordTests {
    @Test(arguments: seeds(quick: 1, full: 5))
    func recordingChangesNothing(seed: UInt64) throws {
        var (plain, recorded) = try (
            SimulationRun(.chaos(seed: seed)), SimulationRun(.chaos(seed: seed), isRecorded: true)
        )
        let report = try plain.finish()
        #expect(try recorded.finish() == report)
        #expect(plain.simulator.record == nil)
        let record = try #require(recorded.simulator.record)
        #expect(record.messages.count + record.dropped == recorded.simulator.traffic.messages)
        #expect(record.messages.count { $0.latency == nil } == recorded.simulator.traffic.lost)
    }

    @Test func aFrozenNodeResumesWhenItsPauseEnds() throws {
        var record = SimulationRecord()
        let start = Instant.origin
        record.froze(1, until: start + .seconds(2), at: start)
        record.froze(1, until: start + .seconds(3), at: start + .seconds(1))
        record.froze(2, until: start + .seconds(9), at: start + .seconds(1))
        record.resumeNodes(at: start + .seconds(5))
        record.note(.crashed(node: 2), at: start + .seconds(6))
        let changes = record.changes.map { "\($0.change) \(($0.at - start).seconds)" }
        #expect(
            changes == [
                "frozen(node: 1) 0.0", "frozen(node: 2) 1.0", "resumed(node: 1) 3.0", "resumed(node: 2) 6.0",
                "crashed(node: 2) 6.0",
            ]
        )
    }
}
