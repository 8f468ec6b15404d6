import ControlAPI
import Testing

@testable import HuntModel
@testable import HuntStories

@Suite struct FaultLedgerTests {
    private var ledger = FaultLedger(Profile(nodes: 2, settle: .seconds(1)))
    private var planned: [Fault] = []

    /// Begins a fault with the next number, counted from 0.
    @discardableResult private mutating func begin(_ words: String) throws -> [FaultLedger.Order] {
        let fault = try Story(parsing: "nodes 2\n0ms \(words) for 1s").faults[0]
        planned.append(fault)
        return ledger.begin(ActiveFault(fault, leader: 1), numbered: planned.count - 1, at: .zero)
    }

    private mutating func end(_ number: Int) -> [FaultLedger.Order] { ledger.end(number, at: .seconds(1)) }

    private var history: History {
        var history = History()
        history.enter(planned, from: ledger)
        return history
    }

    @Test func definitionsAreConsistent() {
        #expect(Set(Fault.Kind.allCases).count == Fault.Kind.allCases.count)
        for kind in Fault.Kind.allCases where !kind.isOfNode { #expect(kind.needs.contains(.links), "\(kind)") }
    }

    @Test mutating func aNodeStartsAfterTheLastFaultThatKeepsItDead() throws {
        try begin("power")
        #expect(try begin("kill node-1").isEmpty)
        #expect(end(0).targets == ["node-2/start"])
        #expect(end(1).targets == ["node-1/start"])
        #expect(history.restarts == 2)
    }

    @Test mutating func aRebindingIsNotUndone() throws {
        #expect(try (begin("rebind node-2") + end(0)).targets == ["node-2/rebind"])
    }

    @Test mutating func overlappingPausesAreOneAndAKillEndsAPause() throws {
        #expect(try (begin("pause node-1") + begin("pause node-1") + end(0)).targets == ["node-1/pause"])
        #expect(end(1).targets == ["node-1/resume"])
        try begin("pause node-1")
        try begin("kill node-1")
        #expect(end(2).isEmpty)
    }

    @Test mutating func theLatestClockWinsAndWaitsForANewProcess() throws {
        try begin("clock node-1 by 5s")
        try begin("kill node-1")
        #expect(try begin("clock node-1 by 9s").isEmpty)
        #expect(end(1).targets == ["node-1/start", "node-1/clock?seconds=9"])
        #expect((end(2) + end(0)).targets == ["node-1/clock?seconds=5", "node-1/clock"])
    }

    @Test mutating func aRefusedKillIsOmittedAndOtherRefusalsEndTheLife() throws {
        let orders = try begin("kill node-1") + begin("power") + begin("cut node-1")
        let canGoOn = orders.map { ledger.refused($0) }
        #expect(canGoOn == [true, false, false])
        #expect(end(0).isEmpty)
        #expect(history.omittedFaults.first == .kill)
    }

    @Test mutating func anAnswerCountsForTheFaultsThatAppliedBeforeItsCall() throws {
        let delayed = Faults().json(met: [FaultContact(from: "node-1", to: "node-2", effect: .delay)]).bytes()
        for words in ["delay node-2 node-1 by 5ms", "packet-loss by 5%", "delay by 5ms", "delay by 9ms"] {
            for order in try begin(words) { try ledger.answered(order, with: delayed, at: .zero) }
        }
        for words in ["disk node-2 by 5ms", "disk node-1 by 5ms", "disk node-1 by 9ms"] {
            for order in try begin(words) {
                try ledger.answered(order, with: Array(#"{"delayed": 1}"#.utf8), at: .zero)
            }
        }
        #expect(history.faults.map(\.hadEffect) == [false, false, true, false, false, true, false])
    }
}

extension [FaultLedger.Order] {
    fileprivate var targets: [String] { map { String($0.call.target.trimmingPrefix("/v1/nodes/")) } }
}
