import Testing

@testable import HuntModel
@testable import HuntStories
@testable import HuntSearch

private let described = {
    var traits = DialectTraits()
    (traits.isAdjustable, traits.mayElect) = (true, true)
    return traits
}()

private func failure(_ operation: ClientOperation, _ text: String) -> Call {
    Call(operation, key: "k1", node: "node-2", time: .zero ... .zero, NodeAnswer(.unknown, text))
}

@Suite struct FirstWriteTests {
    private func begun(isSettleFixed: Bool = false) -> FirstWrite {
        let waits = Waits(settle: .seconds(10))
        var first = FirstWrite(keep: AcknowledgedChecker(), described, habits: [], waits, isSettleFixed: isSettleFixed)
        #expect(first.nextWrite(among: 1...3).value == "v0")
        return first
    }

    @Test(arguments: [
        ("HTTP 500 No cluster leader", false, 30), ("HTTP 400 not the leader", false, 30), ("timed out", false, 30),
        ("HTTP 404", false, 10), ("cannot start: ./cluster-cli", false, 10), ("HTTP 500", true, 10),
    ])
    func onlyAPossibleElectionGetsMoreTime(answer: String, isSettleFixed: Bool, limit: Int) throws {
        var first = begun(isSettleFixed: isSettleFixed)
        #expect(try first.wrote(failure(.write("v0"), answer), now: .seconds(limit)) == .write)
        #expect(first.nextWrite(among: 1...3).order.first == 2)
        #expect(throws: Flaw.self) { try first.wrote(failure(.write("v0"), answer), now: .seconds(limit + 1)) }
    }

    @Test func aRegisterIsWrittenAgainIfAnEarlierAttemptHasArrivedLate() throws {
        var first = FirstWrite(
            keep: LinearizabilityChecker(),
            described,
            habits: [],
            Waits(settle: .seconds(10)),
            isSettleFixed: false
        )
        _ = try first.wrote(call(0...1, write: first.nextWrite(among: 1...3).value, .unknown), now: .seconds(1))
        let write = call(7_000...7_001, write: first.nextWrite(among: 1...3).value)
        _ = try first.wrote(write, now: write.ended)
        #expect(try first.read([call(7_900...7_901, found: "v0")], after: write, now: .seconds(8)) == .write)
    }

    @Test func aLateWriteStillGetsTimeToSpread() throws {
        var first = begun()
        let write = call(20_000...20_001, write: "v0", at: 2)
        #expect(try first.wrote(write, now: write.ended) == .read)
        #expect(try first.read([call(0...1)], after: write, now: .milliseconds(20_400)) == .read)
        #expect(try first.read([call(0...1)], after: write, now: .seconds(29)) == .write)
        #expect(throws: Flaw.self) { try first.read([call(0...1)], after: write, now: .seconds(31)) }
        #expect(throws: Flaw.self) { try first.refuseOldData(in: [call(0...1, found: "v0 v7")]) }
        #expect(try first.read([call(21_000...21_001, found: "v0")], after: write, now: .seconds(22)) == .begin)
        #expect(first.start.leader == 2 && first.start.firstWriteDelay == .seconds(20))
    }
}

@Suite struct ClientViewTests {
    @Test func aSearchGoesOnUntilAnotherNodeLeads() throws {
        var view = ClientView(after: FirstWrite.Start(), CheckerNeeds())
        var attempt = view.firstAttempt(
            at: ClientRequest(at: 0, value: "v1", seeking: .init(wantsNew: true, timeout: 9)),
            Roster(Profile(nodes: 3, settle: .zero))
        )
        func goesOn(after outcome: Outcome, at node: Int, waited: Duration = .zero) -> Bool {
            let next = view.answered(attempt, with: call(0...1, write: "v1", outcome, at: node), waited: waited)
            attempt = next ?? attempt
            return next != nil
        }
        #expect(goesOn(after: .refused, at: 3) && attempt.order == [3, 2] && attempt.operation == .write("v1"))
        #expect(goesOn(after: .acknowledged, at: 1) && attempt.operation != .write("v1"))
        #expect(!goesOn(after: .acknowledged, at: 3) && view.leader == 3 && view.calls.count == 2)
        #expect(!goesOn(after: .refused, at: 2, waited: .milliseconds(9)))
    }
}

@Suite struct SurveyFindingsTests {
    private var findings = SurveyFindings(Profile(nodes: 2, settle: .zero), AcknowledgedChecker().needs, described)

    @Test(arguments: [("HTTP 500 no leader", true), ("HTTP 500 k1 not found", false)])
    mutating func aMissingKeyIsNoRefusal(answer: String, isHabit: Bool) {
        findings.sawMissingKey(failure(.read, "HTTP 500 k9 not found"))
        findings.sawReads([call(0...1), failure(.read, answer)])
        #expect(findings.profile.habits.contains(.readsAtLeaderOnly) == isHabit)
        #expect(findings.notes[0].contains("add `missing: 'not found'` to read"))
    }

    @Test(arguments: [
        ("v0 v1", []), ("v1", [Habit.replacesValues]), ("v0 v1 v1 x", [.repeatsValues, .showsOtherWords]),
    ])
    mutating func readsShowHabits(found: String, habits: [Habit]) throws {
        findings.sawWrites([call(0...1, write: "v1"), call(0...1, write: "v2", .refused, at: 2)])
        try findings.sawValues([call(2...3, found: found)], earlier: ["v0"])
        #expect(findings.profile.hasLeader && findings.profile.habits == Set(habits))
    }
}
