import ControlAPI
import Testing

@testable import HuntModel

@Suite struct TestEndingTests {
    private var record = TestRecord(SetWorkload(.gSet, .plain), seed: 1)
    private var ending = TestEnding()

    /// Returns when to read again, after a read that lacks an acknowledged value.
    private mutating func look(at seconds: Int, _ traffic: PipeTraffic) -> Duration? {
        var answer = NodeAnswer(.acknowledged, "add_ok")
        answer.roundTrips = [RoundTrip(request: [:], reply: ["type": "add_ok"])]
        let write = Call(.write("1"), key: "k1", node: "node-1", time: .zero ... .zero, answer)
        record.add(write, for: record.workload.request(for: write.operation, key: write.key))
        record.looked([call(1...2)])
        return ending.looked(record, traffic, at: .seconds(seconds), now: .seconds(seconds))
    }

    @Test(arguments: [
        (2, Load(isMachineBusy: nil, areNodesWorking: true), true), (2, Load(isMachineBusy: nil), false),
        (2, Load(isMachineBusy: true, areNodesWorking: false), false), (1, Load(isMachineBusy: true), false),
    ])
    mutating func onlyABacklogUnderLoadMakesABreachUnknown(messages: Int, load: Load, isUnknown: Bool) {
        let times = [look(at: 9, PipeTraffic(messages: 1)), look(at: 11, PipeTraffic(messages: messages))]
        ending.conclude(record, availability: 0, loads: [load])
        #expect(times == [.milliseconds(9_250), nil] && (ending.verdict.breach == nil) == isUnknown)
    }

    @Test(arguments: [0, 1]) mutating func aStaleReadIsRepeatedOnlyAfterAChange(changes: Int) {
        let next = look(at: 0, PipeTraffic(staleAnswers: 1))
        let readsAgain = ending.waited(PipeTraffic(staleAnswers: 1, changes: changes))
        #expect(next == .seconds(10) && readsAgain == (changes > 0))
    }
}
