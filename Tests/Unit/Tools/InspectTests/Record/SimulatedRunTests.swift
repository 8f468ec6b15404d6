import ControlAPI
import JSON
import Testing

@testable import CommandKit
@testable import Inspect
@testable import Simulation

@Suite struct SimulatedRunTests {
    @Test func overlappingPartitionsMakeGroups() {
        let two = [
            SimulationRecord.Partition(far: [3, 4], isOneWay: false), .init(far: [2, 3], isOneWay: false),
        ]
        let faults = SimulatedRun.faults(two, among: [1, 2, 3, 4, 5])
        #expect(faults.partition == [["node-1", "node-5"], ["node-2"], ["node-3"], ["node-4"]])
        #expect(SimulatedRun.faults([], among: [1, 2]).isEmpty)
    }

    @Test func aOneWayPartitionLosesWhatIsSentToTheFarSide() {
        let faults = SimulatedRun.faults([.init(far: [2], isOneWay: true)], among: [1, 2, 3])
        #expect(
            faults.impaired.map { "\($0.from) \($0.to) \($0.impairment.loss)" } == [
                "node-1 node-2 1.0", "node-3 node-2 1.0",
            ]
        )
        #expect(faults.partition.isEmpty)
    }

    @Test func theDocumentsAreThoseOfARealMesh() throws {
        var run = try SimulationRun(.chaos(seed: 3), isRecorded: true)
        _ = try run.finish()
        let bytes = SimulatedRun(run).document(command: "supervisor simulate --chaos --seed 3")
        #expect(SimulatedRun(run).document(command: "supervisor simulate --chaos --seed 3") == bytes)
        let document = try JSONValue(parsing: bytes, limits: JSONLimits(bytes: 20_000_000, entries: 1 << 24))
        let (events, messages) = try (#require(document["events"]?.array), #require(document["messages"]?.array))
        for event in events { _ = try ClusterEvent(parsing: event.bytes()) }
        for message in messages { _ = try MessageEvent(parsing: message.bytes()) }
        #expect(!events.isEmpty && !messages.isEmpty)
        _ = try ClusterStatus(parsing: #require(document["status"]).bytes())
    }
}
