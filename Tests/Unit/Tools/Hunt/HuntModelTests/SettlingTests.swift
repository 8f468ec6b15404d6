import Supervision
import Testing

@testable import HuntModel
@testable import HuntStories

@Suite struct SettlingTests {
    private let waits = Waits(settle: .seconds(2))
    private let write = [call(0...1, write: "v1"), call(0...1, write: "v2", .unknown)]

    private func settling(_ waits: Waits? = nil, _ checkers: [any Checker] = [AcknowledgedChecker()]) -> Settling {
        Settling(checkers, nodes: 2, waits ?? self.waits)
    }

    /// Reports the holdings at each of the times, in milliseconds after healing, and returns when it stops looking.
    private func decision(of settling: inout Settling, _ looks: [(time: Int, holdings: [String?])]) -> Int? {
        looks.first { settling.looked(observation(write, holding: $0.holdings), at: .milliseconds($0.time)) != .look }?
            .time
    }

    @Test(arguments: [("v1 v3", 9), ("v1", 12)])
    func theWriteAfterHealingGetsItsOwnTimeToReachAllNodes(second: String, decision: Int) {
        var (settling, seen) = (settling(), observation(write, holding: ["v1", "v1"]))
        #expect(settling.looked(seen, at: .zero) == .write)
        seen.history.after.append(call(2_001...2_002, write: "v3"))
        #expect(settling.wrote(seen, at: .seconds(4)) == .look)
        seen = observation(write + seen.history.after.suffix(1), holding: ["v1 v3", second])
        #expect((9...20).first { settling.looked(seen, at: .seconds($0)) != .look } == decision)
        #expect((settling.verdicts(on: seen).breach == nil) == (second == "v1 v3"))
    }

    @Test func aBreachByTimeoutsSaysIfTheLoadIsUnknown() {
        var timeout = NodeAnswer(.unknown, "timed out")
        timeout.isFromNode = false
        let read = Call(.read, key: "k1", node: "node-1", time: .zero ... .zero, timeout)
        let breach = Breach(of: "answers", .availability(node: nil), "", witnesses: [read])
        let caveats = [true, false, nil].map {
            Load(isMachineBusy: $0).caveat(on: breach)?.contains("could not measure")
        }
        #expect(caveats == [false, nil, true])
    }

    @Test func anIDNeedsNoRead() {
        var (settling, seen) = (settling(waits, [UniqueChecker()]), observation())
        #expect(settling.looked(seen, at: .zero) == .write)
        seen.history.after.append(call(2_001...2_002, write: "v3"))
        #expect(settling.wrote(seen, at: .zero) == .decided)
    }

    @Test func aClusterThatTakesNoWriteIsAccusedAfterItsRecoveryAndATryAtEachNode() {
        var (settling, seen) = (settling(), observation(write, holding: ["v1", "v1"]))
        #expect(settling.looked(seen, at: .seconds(1)) == .write)
        seen.history.after.append(call(2_001...2_002, write: "v3", .unknown))
        var hurried = settling
        #expect(hurried.wrote(seen, at: .seconds(60)) == .write)
        #expect([2, 6, 7].map { settling.wrote(seen, at: .seconds($0)) } == [.write, .write, .decided])
        #expect(settling.verdicts(on: seen).breach?.text.plain == "no node takes a write again (node-1: timed out)")
    }

    @Test func wrongAnswersAccuseOnceTheyHaveNotChangedForTheTimeToSettle() {
        var settling = settling()
        let (before, after): ([String?], [String?]) = (["v1", ""], ["v1", "v2"])
        let looks = [(0, before), (1_500, after), (2_500, after), (3_500, after), (3_501, after)]
        #expect(decision(of: &settling, looks) == 3_501)
    }

    @Test func answersThatKeepChangingGetThreeTimesAsLong() {
        var settling = settling()
        #expect(decision(of: &settling, (0...9).map { ($0 * 1_000, ["v1", "other-\($0)"]) }) == 7_000)
    }

    @Test func aSecondChanceLastsAMinuteAndThenGivesMoreTime() {
        var settling = settling(waits.extended(from: .seconds(2)))
        #expect(decision(of: &settling, (0...99).map { ($0 * 1_000, ["v1", ""]) }) == 63_000)
        #expect(Waits.settle(afterAgreeingAt: .milliseconds(24_300)) == .seconds(37))
    }

    @Test(arguments: [(2, 6_000), (8, 9_000)])
    func aSilentNodeGetsFiveSecondsAtLeast(settle: Int, accusation: Int) {
        var settling = settling(Waits(settle: .seconds(settle)).shortened(tempo: 60, longestLull: .zero))
        #expect(decision(of: &settling, (0...20).map { ($0 * 1_000, ["v1", nil]) }) == accusation)
    }

    @Test func aProgramThatStartsSlowlyGetsMoreTimeToAnswerAgain() {
        var settling = settling(Waits(settle: .seconds(1), start: .seconds(4)))
        #expect(decision(of: &settling, (0...20).map { ($0 * 1_000, ["v1", nil]) }) == 13_000)
    }

    @Test func aStaleReadAccusesAtOnce() {
        var settling = settling(waits, [LinearizabilityChecker()])
        #expect(settling.looked(observation(write, holding: ["v1", "v0"], initial: "v0"), at: .zero) == .decided)
    }

    @Test func aLullEndsWithAChangeButNotWithARecovery() {
        var settling = settling()
        let looks: [(Int, [String?])] = [(0, ["v1", nil]), (4_000, ["v1", ""]), (4_700, ["v1", "v1"])]
        #expect(decision(of: &settling, looks) == 4_700)
        #expect(settling.longestLull == .milliseconds(700))
    }

    @Test func aFailingCommandIsRunAgainUntilTheTimeToSettle() {
        var (settling, seen) = (settling(waits, [CommandChecker(["false"])]), Observation())
        seen.commandResult = NodeAnswer(.refused, "exit code 1")
        #expect(
            [1_000, 2_000, 2_001].map { settling.looked(seen, at: .milliseconds($0)) } == [.look, .look, .decided]
        )
        #expect(
            settling.verdicts(on: seen).breach?.text.plain
                == "the hunt runs your check command (`keep` in hunt.yaml), and the command fails: exit code 1"
        )
    }

    @Test func theVerdictNamesACrashAndPrefersASecondSender() {
        var settling = settling(waits, [AcknowledgedChecker(), OneSenderChecker(of: "APPEND", per: "data.term")])
        var seen = observation(holding: ["", nil])
        seen.history.crashes = [2, 1].map {
            History.Crash(of: NodeName($0).text, at: .zero, reason: "KeyError in node \($0)")
        }
        #expect(settling.looked(seen, at: .seconds(60)) == .decided)
        #expect(
            settling.verdicts(on: seen).breach?.text.plain
                == "node-2 does not answer a read (timed out); it has crashed: KeyError in node 2"
        )
        seen.messages = [("node-1", 1), ("node-2", 1)].map(append)
        #expect(settling.verdicts(on: seen).breach?.promise == "one_sender")
    }

    @Test(arguments: [(0, 360), (1_000, 1_500), (5_000, 2_000)])
    func aShortWaitOutlastsEveryLullButNotTheTimeToSettle(lull: Int, quiet: Int) {
        var settling = settling(waits.shortened(tempo: 60, longestLull: .milliseconds(lull)))
        #expect(decision(of: &settling, [0, quiet, quiet + 1].map { ($0, ["v1", ""]) }) == quiet + 1)
    }

    @Test func aStartGetsFiveSecondsAtLeastAndASlowOneMoreTimeForItsWrite() {
        #expect([5, 6].map { waits.isStartOverdue(after: .seconds($0)) } == [false, true])
        #expect(!Waits(settle: .seconds(9)).isStartOverdue(after: .seconds(9)))
        #expect([500, 501].map { waits.isFirstWriteLost(age: .milliseconds($0), delay: .zero) } == [false, true])
        #expect([2, 3].map { waits.isFirstWriteLost(age: .seconds($0), delay: .seconds(1)) } == [false, true])
    }
}
