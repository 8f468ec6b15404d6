import Basics
import Testing

@testable import WireModel

@Suite struct RepetitionsTests {
    private var repetitions = Repetitions()
    private var now = Instant.origin

    @discardableResult
    private mutating func send(_ number: Int, type: String = "TRANSACTION") -> Repetitions.Fate {
        let now = now
        return Array(#"{"type":"\#(type)","data":{"n":\#(number)}}"#.utf8).withUnsafeBytes {
            repetitions.sent($0, now: now)
        }
    }

    @Test mutating func oneCopyAtATimeWaitsAndOtherTransactionsPass() {
        for _ in 0..<Repetitions.copies { send(1) }
        #expect(repetitions.stage == .burst)
        #expect(send(1) == .passes)
        repetitions.slowDown()
        let fates = [send(1), send(1), send(2)]
        #expect(fates == [.waits(until: now + Repetitions.pause), .isDropped, .passes])
        now = now + Repetitions.pause
        #expect(send(1) == .waits(until: now + Repetitions.pause))
    }

    @Test(arguments: [(Repetitions.pause, RepetitionStage.endless), (Repetitions.silence * 2, .none)])
    mutating func aBurstIsEndlessOnlyIfCopiesKeepComing(gap: Duration, stage: RepetitionStage) {
        for _ in 0..<Repetitions.copies { send(1) }
        repetitions.slowDown()
        for _ in 0..<Repetitions.endlessPauses {
            now = now + gap
            send(1)
        }
        #expect(repetitions.stage == stage)
        repetitions.forgetIfOver(now: now + Repetitions.silence * 2)
        #expect(repetitions.stage == .none)
    }

    @Test mutating func equalDataWithDifferentIDsIsNoRepetition() {
        for id in 0..<200 {
            let message = Array(#"{"type":"TRANSACTION","id":\#(id),"data":{}}"#.utf8)
            _ = message.withUnsafeBytes { repetitions.sent($0, now: .origin) }
        }
        #expect(repetitions.stage == .none)
    }

    @Test mutating func timersLoadAndOtherTypesAreNoRepetition() {
        for _ in 0..<200 { send(1, type: "PING") }
        for number in 0..<200 { send(number) }
        for _ in 0..<200 {
            now = now + .milliseconds(50)
            send(1)
        }
        #expect(repetitions.stage == .none)
    }

    @Test(arguments: [("12 23", []), ("12 21", [1, 2]), ("81 12 23 31 39", [1, 2, 3])])
    func onlyACircleIsALoop(directions: String, senders: [Int]) {
        let links = directions.split(separator: " ").map {
            LinkDirection(from: "node-\($0.prefix(1))", to: "node-\($0.suffix(1))")
        }
        #expect(LinkDirection.sendersInLoop(links).sorted().map(\.number) == senders)
    }
}
