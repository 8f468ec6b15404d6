import ControlAPI
import Supervision
import Testing

@testable import HuntModel
@testable import HuntStories

@Suite struct RemovalTests {
    private enum Result { case kept, broken, unknown }

    /// - Parameter answers: nil for a node that does not answer.
    private func reads(_ answers: [String?], at time: Int) -> [Call] {
        answers.enumerated().map { call(time...time, found: $1, $1 == nil ? .unknown : .acknowledged, at: $0 + 1) }
    }

    /// Clients write v1 and v2 after v0, and then the last node is removed. The history is saved, and judged.
    ///
    /// - Parameters:
    ///   - before: what all nodes show before the removal; with `isOverdue`, for the whole time to settle.
    ///   - shown: what the others show just after it.
    private func result(
        _ checker: any Checker = AcknowledgedChecker(),
        isWipe: Bool = false,
        before: [String?] = [],
        isOverdue: Bool = false,
        areReadsLocal: Bool = false,
        shown: [String?],
        then later: [Call] = [],
        final: String...
    ) throws -> Result {
        var life = history([call(1...2, write: "v1"), call(3...4, write: "v2")] + later, initial: "v0")
        let removal = Removal(
            FaultLedger.Loss(number: 0, node: NodeName(shown.count + 1), began: .milliseconds(6), isWipe: isWipe),
            until: .milliseconds(6),
            Removal.Prelude(reads(before, at: 5), due: isOverdue ? .milliseconds(4) : nil),
            after: reads(shown, at: 7),
            at: shown.count,
            areReadsLocal: areReadsLocal
        )
        life.allow(for: removal, checker.needs.writes)
        life.after = reads(final, at: 20)
        let saved = try History(
            FieldReader(parsing: life.json(keep: checker.name).bytes()),
            writes: checker.needs.writes
        )
        let verdict = checker.verdict(on: Observation(saved))
        return verdict == .kept ? .kept : verdict.breach == nil ? .unknown : .broken
    }

    private let all = "v0 v1 v2"
    private let most = "v0 v1"

    @Test func aLeaveExcusesOnlyWhatNoOtherNodeShows() throws {
        #expect(try result(shown: [most, most], final: most, most) == .kept)
        #expect(try result(shown: [most, all], final: most, most) == .broken)
        #expect(try result(shown: [nil, all], final: most, most) == .broken)
        #expect(try result(shown: [most, most], final: most, all) == .broken)
    }

    @Test func aWipedNodeMayHelpToOutvoteAMinority() throws {
        #expect(try result(isWipe: true, shown: [most, all], final: most, most) == .kept)
        #expect(try result(isWipe: true, shown: [all, all], final: most, most) == .broken)
        #expect(try result(isWipe: true, shown: [nil, most, all, all], final: most) == .kept)
        #expect(try result(isWipe: true, shown: [nil, all, all, all], final: most) == .broken)
    }

    @Test func whatTheOthersShowedBeforeCountsIfItWasTheirOwn() throws {
        #expect(try result(before: [all, all, all], areReadsLocal: true, shown: [most, most], final: most) == .broken)
        #expect(try result(before: [all, all, all], shown: [most, most], final: most) == .kept)
    }

    @Test(arguments: [false, true]) func aWriteThatWasLostBeforeHasNoExcuse(isWipe: Bool) throws {
        func result(before: [String?], isOverdue: Bool = true, then rest: String) throws -> Result {
            try self.result(isWipe: isWipe, before: before, isOverdue: isOverdue, shown: [rest, rest], final: rest)
        }
        #expect(try result(before: [most, most, most], then: most) == .broken)
        #expect(try result(before: [most, most, all], then: most) == .kept)
        #expect(try result(before: [most, most, nil], then: most) == .kept)
        #expect(try result(before: [most, most, most], isOverdue: false, then: most) == .kept)
        #expect(try result(before: ["v1 v2", "v1 v2", "v1 v2"], isOverdue: false, then: "v1 v2") == .broken)
    }

    @Test func aReplacedValueIsNotLost() throws {
        let life = history([call(1...2, write: "v1")], initial: "v0", habits: [.replacesValues])
        let prelude = Removal.Prelude(reads(["v1", "v1"], at: 5), due: .milliseconds(4))
        #expect(prelude.lostValues(in: life, .add).isEmpty)
    }

    @Test func aLifeThatHasLostMostWritesWithAnExcuseHasNoVerdict() throws {
        #expect(try result(shown: ["v0", "v0"], final: "v0", "v0") == .unknown)
        #expect(try result(shown: [nil, nil], final: "", "") == .unknown)
        #expect(try result(shown: [nil, nil], final: all, all) == .kept)
    }

    @Test func aCounterOwesWhatTheOthersShowed() throws {
        let counter = CounterChecker()
        #expect(try result(counter, isWipe: true, shown: ["2", "3"], final: "2") == .kept)
        #expect(try result(counter, isWipe: true, shown: ["2", "3"], final: "1") == .broken)
        #expect(try result(counter, shown: ["2", "3"], final: "2") == .broken)
        #expect(try result(counter, shown: ["1", nil], final: "1") == .unknown)
        #expect(
            try result(counter, before: ["2", "2", "2"], isOverdue: true, shown: ["2", "2"], final: "2") == .broken
        )
    }

    @Test func aRegisterOwesItsLatestValueIfAnotherNodeShowedIt() throws {
        let register = LinearizabilityChecker()
        #expect(try result(register, shown: [nil, nil], then: [call(8...9, write: "v3")], final: "v1") == .broken)
        #expect(try result(register, shown: ["v1", "v2"], final: "v1") == .broken)
        #expect(try result(register, before: ["v1", "v1", "v1"], shown: ["v1", "v1"], final: "v1") == .broken)
        #expect(try result(register, before: ["v2", "v2", "v2"], shown: ["v1", "v1"], final: "v1") == .unknown)
        #expect(try result(register, before: ["v2", "v2", "v2"], shown: [nil, nil], final: "v2") == .kept)
    }
}
