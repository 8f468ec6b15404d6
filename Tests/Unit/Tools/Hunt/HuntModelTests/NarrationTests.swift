import Testing

@testable import HuntModel
@testable import HuntStories

@Suite struct NarrationTests {
    @Test func aLifeIsToldInTheOrderOfItsSteps() {
        var history = history([
            call(0...1, write: "v1"), call(1...2, write: "v2"), call(50...51, write: "v3", .unknown),
        ])
        let kill = Fault(kind: .kill, at: 0, length: 20, titles: [.receiver], trigger: .init())
        let active = ActiveFault(kill, leader: 1, message: HeldMessage(from: 1, to: 3, name: "COPY"))
        history.faults = [PastFault(active, time: .milliseconds(5) ... .milliseconds(25), hadEffect: true)]
        history.crashes = [30, 40].map { History.Crash(of: "node-3", at: .milliseconds($0), reason: "KeyError") }
        #expect(
            history.sentences().map(\.text.plain) == [
                "a client writes v1 and v2 to node-1, which acknowledges them",
                "while node-1's COPY to node-3 is on its way, node-3 is killed, and starts again after a moment",
                "node-3 starts again", "node-3 crashes: KeyError",
                "a client writes v3 to node-1, which does not acknowledge it",
            ]
        )
    }

    @Test func aMoveIsNotToldIfACutMayHaveDiscardedItsMessage() {
        var race = fault(.race, 0...50)
        race.race = RaceRecord(
            passes: [2, 3].map {
                RaceRecord.Pass(
                    at: .milliseconds(20),
                    message: HeldMessage(from: 1, to: $0, name: "VOTE"),
                    areSeveral: false
                )
            }
        )
        var history = History()
        history.faults = [race]
        #expect(history.sentences().last?.text.plain == "node-1's VOTE is let through to node-2 and node-3")
        history.faults.append(fault(.cut, 5...8))
        #expect(history.sentences().last?.text.plain == "node-1's VOTE is let through to node-2")
    }

    @Test func overlappingRequestsAreToldAsSuch() {
        let calls = [
            call(0...5, write: "v1"), call(1...6, write: "v2"), call(7...9, write: "v3", from: "v0", .mismatch),
            call(8...9, found: "v2", at: 2),
        ]
        #expect(
            history(calls, initial: "v0").sentences(writes: .replace).map(\.text.plain) == [
                "a client writes v1 to node-1, which acknowledges it",
                "while the write of v1 is still in progress, another client writes v2 to node-1, which acknowledges it",
                "a client tries to change the initial value to v3 at node-1, which finds another value",
                "while the write of v3 is still in progress, another client reads v2 at node-2",
            ]
        )
    }

    @Test func aLaterWriteIsNotToldAsOverlapping() {
        let calls = [call(0...5, write: "v1"), call(1...6, write: "v2"), call(7...8, write: "v3")]
        #expect(history(calls).sentences().last?.text.plain == "a client writes v3 to node-1, which acknowledges it")
    }

    @Test func aRefusedWriteIsToldOnlyAsAWitness() {
        let refused = call(0...1, write: "v1", .refused)
        #expect(history([refused]).sentences().isEmpty)
        #expect(
            history([refused]).sentences(witnesses: [refused]).map(\.text.plain) == [
                "a client writes v1 to node-1, which refuses it"
            ]
        )
    }
}
