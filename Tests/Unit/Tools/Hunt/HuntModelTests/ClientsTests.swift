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
    var answer = NodeAnswer(.unknown, text)
    answer.raw = NodeAnswer.Raw(text, status: nil)
    return Call(operation, key: "k1", node: "node-2", time: .zero ... .zero, answer)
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
        ("HTTP 404", false, 10), ("HTTP 500", true, 10),
    ])
    func onlyAPossibleElectionGetsMoreTime(answer: String, isSettleFixed: Bool, limit: Int) throws {
        var first = begun(isSettleFixed: isSettleFixed)
        #expect(try first.wrote(failure(.write("v0"), answer), now: .seconds(limit)) == .write)
        #expect(first.nextWrite(among: 1...3).order.first == 2)
        #expect(throws: Flaw.self) { try first.wrote(failure(.write("v0"), answer), now: .seconds(limit + 1)) }
    }

    @Test(arguments: [(404, true, true), (500, true, false), (127, false, true), (1, false, false)])
    func theStatusDecidesWhetherARequestIsWrong(status: Int, isHTTP: Bool, isWrong: Bool) {
        var answer = NodeAnswer(.unknown, "a job has ended with exit code 127")
        answer.raw = NodeAnswer.Raw(answer.text, status: status, isHTTP: isHTTP)
        #expect(answer.blamesRequest == isWrong)
    }

    @Test func aClientThatTheShellCannotRunIsWrong() {
        var answer = NodeAnswer(.unknown, "the client has exited without an answer")
        #expect(!answer.blamesRequest)
        answer.exitCodeOfClient = 127
        #expect(answer.blamesRequest)
    }

    @Test func aCommandThatCannotStartGetsNoMoreTime() {
        // The word "cluster" alone would suggest an election.
        var answer = NodeAnswer(.unknown, "cannot start: ./cluster-cli")
        #expect(!answer.blamesRequest)
        answer.isSpawnFailure = true
        #expect(answer.blamesRequest)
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
    mutating func aMissingKeyIsNoRefusal(answer: String, isHabit: Bool) throws {
        try findings.sawMissingKey(failure(.read, "HTTP 500 k9 not found"))
        findings.sawReads([call(0...1), failure(.read, answer)])
        #expect(findings.profile.habits.contains(.readsAtLeaderOnly) == isHabit)
        #expect(findings.notes[0].plain.contains("add `missing: 'not found'` to `read`"))
    }

    @Test func oneOddReadDoesNotDecideWhoServesReads() {
        let refusal = failure(.read, "HTTP 503 no leader")
        var timeout = NodeAnswer(.unknown, "timed out")
        timeout.isFromNode = false
        let late = Call(.read, key: "k1", node: "node-2", time: .zero ... .zero, timeout)
        let served = call(0...1)
        let rounds = [[served, refusal], [served, served], [served, refusal], [refusal, late]]
        #expect(SurveyFindings.usualReads(in: rounds) == [served, refusal])
        #expect(SurveyFindings.usualReads(in: rounds + [[served, served]]) == [served, served])
    }

    @Test(arguments: [
        ("v0 v1", []), ("v1", [Habit.replacesValues]), ("v0 v1 v1 x", [.repeatsValues, .showsOtherWords]),
    ])
    mutating func readsShowHabits(found: String, habits: [Habit]) throws {
        var writes = SurveyWrites(among: 1...2, Waits(settle: .zero))
        writes.saw([call(0...1, write: "v1"), call(0...1, write: "v2", .refused, at: 2)])
        findings.sawWrites(writes)
        try findings.sawValues([call(2...3, found: found)], earlier: ["v0"])
        #expect(findings.profile.hasLeader && findings.profile.habits == Set(habits))
    }
}

@Suite struct SurveyWritesTests {
    /// Each round names the nodes that acknowledge, of three.
    private func survey(_ rounds: [[Int]]) -> SurveyWrites {
        var survey = SurveyWrites(among: 1...3, Waits(settle: .seconds(10)))
        for writers in rounds {
            survey.saw(
                (1...3).map { call(0...1, write: "v1", writers.contains($0) ? .acknowledged : .refused, at: $0) }
            )
        }
        return survey
    }

    /// Nil stands for rounds that do not suffice at that age.
    @Test(
        arguments: [
            ([[2]], 60, nil), ([[2], [1, 2, 3]], 0, nil), ([[2], [1, 2, 3], [1, 3]], 0, false),
            ([[2], [2], [2]], 1, nil), ([[2], [2], [2]], 4, true), ([[1], [1, 2], [2], [2]], 4, nil),
            ([[1], [1, 2], [2], [2], [2]], 4, true), ([[], [], []], 20, nil), ([[1], [], [3]], 11, true),
        ] as [([[Int]], Int, Bool?)]
    )
    func aLeaderShowsInSeveralRoundsAndForAWhile(rounds: [[Int]], age: Int, hasLeader: Bool?) throws {
        let survey = survey(rounds)
        #expect((try survey.suffice(at: .seconds(age)) ? survey.hasLeader : nil) == hasLeader)
    }

    @Test(arguments: [("403 write to node-1.", true), ("403 write to node-12", false), ("403 still starting", false)])
    func aRefusalThatNamesTheLeaderNeedsNoWait(text: String, suffices: Bool) throws {
        var survey = SurveyWrites(among: 1...2, Waits(settle: .seconds(10)))
        let refusal = Call(.write("v2"), key: "k1", node: "node-2", time: .zero ... .zero, NodeAnswer(.refused, text))
        for _ in 1...3 { survey.saw([call(0...1, write: "v1", at: 1), refusal]) }
        #expect(try survey.suffice(at: .zero) == suffices)
    }

    @Test func aClusterThatTakesNoFurtherWriteHasAFlaw() {
        #expect(throws: Flaw.self) { try survey([[], [], []]).suffice(at: .seconds(31)) }
    }

    @Test func shortRoundsReachEveryNodeAndKeepTheWriter() {
        var survey = SurveyWrites(among: 1...7, Waits(settle: .zero))
        let rounds = (1...3).map { _ in
            survey.saw([call(0...1, write: "v1", at: 4)])
            return survey.nextNodes
        }
        #expect(rounds.allSatisfy { $0.count == 3 && $0[0] == 4 } && Set(rounds.joined()).count == 7)
    }
}
