import Testing

@testable import HuntModel

@Suite struct JudgeTests {
    private let waits = Waits(settle: .seconds(2))
    private let write = [call(0...1, write: "v1")]

    /// Shows the judge the holdings at each of the times, in milliseconds after healing, and returns when it has decided.
    private func decision(of judge: inout Judge, _ looks: [(time: Int, holdings: [[String]?])]) -> Int? {
        looks.first { judge.looked(observation(write, holding: $0.holdings), at: .milliseconds($0.time)) == .decided }?
            .time
    }

    @Test func aKeptPromiseNeedsNoWait() {
        var judge = Judge([AcknowledgedChecker()], waits)
        #expect(decision(of: &judge, [(0, [["v1"], ["v1"]])]) == 0)
    }

    @Test func wrongAnswersAccuseOnceTheyHaveNotChangedForTheTimeToSettle() {
        var judge = Judge([AcknowledgedChecker()], waits)
        let (before, after): ([[String]?], [[String]?]) = ([["v1"], []], [["v1"], ["v2"]])
        let looks = [(0, before), (1_500, after), (2_500, after), (3_500, after), (3_501, after)]
        #expect(decision(of: &judge, looks) == 3_501)
    }

    @Test func answersThatKeepChangingGetThreeTimesAsLong() {
        var judge = Judge([AcknowledgedChecker()], waits)
        #expect(decision(of: &judge, (0...9).map { ($0 * 1_000, [["v1"], ["other-\($0)"]]) }) == 7_000)
    }

    @Test(arguments: [(2, 6_000), (8, 9_000)])
    func aSilentNodeGetsFiveSecondsAtLeast(settle: Int, accusation: Int) {
        let short = Waits(settle: .seconds(settle)).shortened(tempo: 60, longestLull: .zero)
        var judge = Judge([AcknowledgedChecker()], short)
        #expect(decision(of: &judge, (0...20).map { ($0 * 1_000, [["v1"], nil]) }) == accusation)
    }

    @Test func aStaleReadAccusesAtOnce() {
        var judge = Judge([LinearizabilityChecker()], waits)
        #expect(decision(of: &judge, [(0, [["v1"], ["v0"]])]) == 0)
    }

    @Test func aLullEndsWithAChangeButNotWithARecovery() {
        var judge = Judge([AcknowledgedChecker()], waits)
        let looks: [(Int, [[String]?])] = [(0, [["v1"], nil]), (4_000, [["v1"], []]), (4_700, [["v1"], ["v1"]])]
        #expect(decision(of: &judge, looks) == 4_700)
        #expect(judge.longestLull == .milliseconds(700))
    }

    @Test func aFailingCommandIsRunAgainUntilTheTimeToSettle() {
        var (judge, seen) = (Judge([CommandChecker(["false"])], waits), Observation())
        seen.commandResult = NodeAnswer(.refused, "exit code 1")
        #expect(
            [1_000, 2_000, 2_001].map { judge.looked(seen, at: .milliseconds($0)) } == [
                .lookAgain, .lookAgain, .decided,
            ]
        )
        #expect(judge.verdict(on: seen) { _ in nil }?.text == "the command fails: exit code 1")
    }

    @Test func theVerdictNamesACrashAndPrefersASecondSender() {
        var judge = Judge([AcknowledgedChecker(), OneSenderChecker(of: "APPEND", per: "data.term")], waits)
        var seen = observation(holding: [[], nil])
        #expect(judge.looked(seen, at: .seconds(60)) == .decided)
        #expect(
            judge.verdict(on: seen) { "KeyError in node \($0)" }?.text
                == "node-2 does not answer a read (timed out); it has crashed: KeyError in node 2"
        )
        seen.messages = [("node-1", 1), ("node-2", 1)].map(append)
        #expect(judge.verdict(on: seen) { _ in nil }?.promise == "one_sender")
    }

    @Test(arguments: [(0, 360), (1_000, 1_500), (5_000, 2_000)])
    func aShortWaitOutlastsEveryLullButNotTheTimeToSettle(lull: Int, quiet: Int) {
        var judge = Judge([AcknowledgedChecker()], waits.shortened(tempo: 60, longestLull: .milliseconds(lull)))
        #expect(decision(of: &judge, [0, quiet, quiet + 1].map { ($0, [["v1"], []]) }) == quiet + 1)
    }

    @Test func aStartGetsFiveSecondsAtLeastAndASlowOneMoreTimeForItsWrite() {
        #expect([5, 6].map { waits.isStartOverdue(after: .seconds($0)) } == [false, true])
        #expect(!Waits(settle: .seconds(9)).isStartOverdue(after: .seconds(9)))
        #expect([500, 501].map { waits.isFirstWriteLost(age: .milliseconds($0), delay: .zero) } == [false, true])
        #expect([2, 3].map { waits.isFirstWriteLost(age: .seconds($0), delay: .seconds(1)) } == [false, true])
    }
}
