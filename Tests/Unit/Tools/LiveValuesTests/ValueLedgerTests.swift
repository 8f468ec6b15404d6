import HuntModel
import Supervision
import TestSupport
import Testing

@testable import LiveValues

private func read(
    _ values: [String],
    at node: Int = 2,
    _ seconds: ClosedRange<Int> = 0...0,
    _ outcome: Outcome = .acknowledged
) -> Call {
    let time = Duration.seconds(seconds.lowerBound)...Duration.seconds(seconds.upperBound)
    return Call(.read, key: "k1", node: "node-\(node)", time: time, NodeAnswer(outcome, "busy", values: values))
}

struct ValueLedgerTests {
    private var ledger = ValueLedger(timeout: .seconds(30), minPause: .seconds(1), keepsValues: nil)
    private let place = ValueLedger.Place(node: 2, key: "k1")

    private mutating func write(_ text: String, count: Int? = nil) {
        ledger.written(
            .init(text: text, key: "k1", count: count, origin: 2, write: .seconds(10) ... .seconds(11)),
            for: [2]
        )
    }

    @Test mutating func anArrivalLiesBetweenTwoAnsweredReads() {
        write("v1")
        #expect(ledger.saw(read(["v11"], 12...13), at: place) == .seconds(1))
        #expect(ledger.saw(read([], 14...15, .unknown), at: place) != nil)
        #expect(ledger.saw(read(["v1"], 16...17), at: place) == nil)
        #expect(ledger.values[0].arrivals.map(\.time) == [.seconds(2) ... .seconds(7)])
        #expect(ledger.open.isEmpty)
    }

    @Test mutating func onlyAReadThatBeganAfterTheTimeoutMisses() {
        write("v1")
        #expect(ledger.saw(read([], 39...50), at: place) == .seconds(2))
        #expect(ledger.saw(read([], 52...53), at: place) == nil)
        #expect(ledger.values[0].misses.count == 1)
    }

    @Test(arguments: [(4, 0, 2), (9, 1, 0)])
    mutating func aRemovedNodeCountsIfItStayedAsLongAsTheSlowestArrivalTook(stay: Int, misses: Int, leftOut: Int) {
        ledger.written(.init(text: "v1", key: "k1", origin: .first, write: .zero ... .zero), for: [1, 2, 3])
        _ = ledger.saw(read(["v1"], at: 3, 0...1), at: .init(node: 3, key: "k1"))
        _ = ledger.saw(read(["v1"], at: 1, 4...5), at: .init(node: .first, key: "k1"))
        _ = ledger.saw(read([], stay...stay), at: place)
        for node in [NodeName(2), 3] { ledger.left(node, at: .seconds(stay)) }
        #expect(ledger.saw(read(["v1"], 12...13), at: place) == nil, "that is a newcomer")
        let tally = ledger.tally
        #expect(ledger.open.isEmpty && tally.leftOut == leftOut && tally.missedByRemoved == misses)
        #expect(tally.values[0].misses.count == misses && tally.values[0].arrivals.count == 1 + misses)
    }

    @Test mutating func manyKeysAtOneNodeAreReadLessOften() {
        for number in 1...24 {
            ledger.written(.init(text: "v1", key: "k\(number)", origin: 2, write: .zero ... .zero), for: [2])
        }
        #expect(ledger.saw(read([], 1...1), at: place) == .seconds(3))
    }

    @Test mutating func aValueThatIsOvertakenAndReplacedIsNotLost() {
        for text in ["v1", "v2"] {
            ledger.written(.init(text: text, key: "k1", origin: .first, write: .zero ... .zero), for: [1, 2])
            _ = ledger.saw(read([text], at: 1), at: .init(node: .first, key: "k1"))
        }
        #expect(ledger.saw(read(["v2"], 1...2), at: place) == nil)
        #expect(ledger.keepsValues == false && ledger.open.isEmpty && ledger.arrivalCount == 4)
    }

    @Test mutating func aCounterHasAWriteFromItsCountOn() {
        write("v1", count: 5)
        #expect(ledger.saw(read(["4"], 12...13), at: place) != nil)
        #expect(ledger.saw(read(["6"], 14...15), at: place) == nil)
    }

    @Test(arguments: [["v2"], ["v1", "v2"]]) mutating func theSecondWriteShowsWhetherValuesStay(shown: [String]) {
        write("v1")
        _ = ledger.saw(read(["v1"], 12...13), at: place)
        write("v2")
        #expect(ledger.keepsValues == nil)
        _ = ledger.saw(read(shown, 14...15), at: place)
        #expect(ledger.keepsValues == (shown.count == 2))
    }
}
