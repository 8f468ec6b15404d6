import Basics
import Testing

@testable import BenchLoad

@Suite struct BroadcastLedgerTests {
    private func at(_ milliseconds: Int) -> Instant { .origin + .milliseconds(milliseconds) }

    @Test func aTransactionIsDoneOnceEveryNodeHasIt() {
        var ledger = BroadcastLedger(nodeCount: 2, sourceCount: 1)
        ledger.sent(to: 0, due: at(10))
        ledger.answered(by: 0, isSuccess: true, at: at(12))
        ledger.seen(0, by: 1, at: at(13))
        #expect(!ledger.isComplete && ledger.missing == [1, 0] && ledger.lostCount == 1)
        ledger.seen(0, by: 0, at: at(17))
        #expect(ledger.isComplete && ledger.completeCount == 1 && ledger.lostCount == 0)
        #expect(ledger.successLatencies == [.milliseconds(2)] && ledger.broadcastLatencies == [.milliseconds(7)])
        #expect(ledger.firstDue == at(10) && ledger.lastComplete == at(17))
    }

    @Test func whatComesAgainIsCountedAndChangesNothing() {
        var ledger = BroadcastLedger(nodeCount: 2, sourceCount: 1)
        ledger.sent(to: 0, due: at(0))
        for _ in 0..<3 { ledger.seen(0, by: 1, at: at(1)) }
        #expect(ledger.duplicateCount == 2 && ledger.copiesSeen == 3 && ledger.completeCount == 0)
    }

    @Test func answersBelongToWhatWasSentInTheirOrder() {
        var ledger = BroadcastLedger(nodeCount: 1, sourceCount: 2)
        for (source, due) in [(0, 0), (1, 1), (0, 2)] { ledger.sent(to: source, due: at(due)) }
        ledger.answered(by: 0, isSuccess: true, at: at(5))
        ledger.answered(by: 1, isSuccess: true, at: at(6))
        ledger.answered(by: 0, isSuccess: false, at: at(7))
        ledger.answered(by: 0, isSuccess: true, at: at(8))
        #expect(ledger.successLatencies == [.milliseconds(5), .milliseconds(5)], "nobody asked for the last answer")
        #expect(ledger.rejectedCount == 1 && ledger.lostCount == 2, "what was refused is not missed")
        ledger.seen(0, by: 0, at: at(9))
        ledger.seen(1, by: 0, at: at(9))
        #expect(ledger.isComplete && ledger.lostCount == 0)
    }

    @Test func whatASourceNeverAcknowledgedIsNotLost() {
        var ledger = BroadcastLedger(nodeCount: 1, sourceCount: 2)
        for source in [0, 0, 1] { ledger.sent(to: source, due: at(0)) }
        ledger.answered(by: 0, isSuccess: true, at: at(1))
        ledger.seen(0, by: 0, at: at(1))
        ledger.sourceEnded(0)
        #expect(ledger.unansweredCount == 1)
        #expect(ledger.lostCount == 1, "the second source acknowledges nothing, so what it was given counts")
        ledger.found(2, on: 0)
        #expect(ledger.lostCount == 0 && ledger.broadcastLatencies.count == 1, "found later has no latency")
    }

    @Test func oneMissingCopyIsFoundAmongThousands() {
        var ledger = BroadcastLedger(nodeCount: 100, sourceCount: 1)
        for _ in 0..<50 { ledger.sent(to: 0, due: at(0)) }
        for number in 0..<50 {
            for node in 0..<100 where (number, node) != (31, 77) { ledger.seen(number, by: node, at: at(1)) }
        }
        #expect(ledger.completeCount == 49 && ledger.duplicateCount == 0)
        #expect(ledger.missing == (0..<100).map { $0 == 77 ? 1 : 0 })
        ledger.seen(50, by: 0, at: at(2))
        #expect(ledger.completeCount == 49, "a number that was never sent is nobody's")
    }

    @Test func aLongRunKeepsAnEvenSample() throws {
        var ledger = BroadcastLedger(nodeCount: 1, sourceCount: 1)
        for number in 0..<30_000 {
            ledger.sent(to: 0, due: .origin)
            ledger.seen(number, by: 0, at: Instant.origin + .milliseconds(number))
        }
        #expect(ledger.curve.valueCount <= BroadcastLedger.maxSamples)
        #expect((14...16).contains(try #require(ledger.curve.seconds(toPercent: 100))))
    }
}
