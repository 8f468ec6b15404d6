import ClusterConfig
import ControlAPI
import Supervision
import Testing

@testable import HuntModel
@testable import HuntStories
@testable import HuntSearch

@Suite struct MembersTests {
    private func profile(nodes: Int = 3, hasHook: Bool = false) -> Profile {
        var profile = Profile(nodes: nodes, settle: .seconds(5))
        profile.cast.announcingLeaves = hasHook ? [nil] : []
        profile.oldVersion = OldVersion(["old"], typed: "old '#1'", exceptions: [])
        return profile
    }

    private func faults(_ steps: String, nodes: Int = 3) throws -> [Fault] {
        try Story(parsing: "nodes \(nodes)\n0ms " + steps.replacing(", ", with: "\n0ms ")).faults
    }

    private func progress(isComplete: Bool = false, failure: Sentence? = nil) -> HookProgress {
        HookProgress(isComplete: isComplete, hasStarted: true, isHookRunning: false, failure: failure)
    }

    @Test(arguments: [
        (3, false, "leave node-1, leave node-2", [1, 0]),
        (5, false, "leave node-1, leave node-2, leave node-3", [1, 2, 0]),
        (5, true, "leave node-1, leave node-2, leave node-3, leave node-4", [1, 2, 3, 0]),
        (3, false, "join, leave node-1, leave node-2", [4, 1, 0]),
        (3, true, "join, leave node-1, join, leave newcomer, join", [4, 1, 5, 5, 6]),
        (3, true, "wipe node-1, wipe node-2, wipe node-1, leave node-2, join", [1, 0, 1, 0, 0]),
        (5, true, "leave follower-1, leave follower-1, kill follower-3 for 1s", [2, 3, 0]),
        (2, false, "wipe node-2, wipe node-1", [2, 0]),
        (3, true, "kill newcomer for 1s, leave node-3, cut node-3 for 1s", [0, 3, 0]),
        (3, true, "upgrade node-2, upgrade node-2, upgrade node-2, upgrade node-2, downgrade node-3", [2, 1, 3, 0, 3]),
    ])
    func aFaultGetsItsNodeUnlessItWouldTakeTheMajority(nodes: Int, hasHook: Bool, steps: String, affected: [NodeName])
        throws
    {
        var roster = Roster(profile(nodes: nodes, hasHook: hasHook), startsOld: true)
        let admitted = try faults(steps, nodes: nodes).map { fault in
            let active = roster.admit(ActiveFault(fault, leader: 1, in: roster))
            roster.completeChange()
            return active?.nodes.first ?? 0
        }
        #expect(admitted == affected)
    }

    @Test func aHookMayFailUntilTheClusterHasHadTimeToRecover() throws {
        var ledger = FaultLedger(profile())
        let planned = try faults("leave node-3, cut node-1 for 1s")
        for (number, fault) in planned.enumerated() {
            _ = ledger.begin(ActiveFault(fault, leader: 1), numbered: number, at: .zero)
        }
        #expect(ledger.roster.members == [1, 2, 3] && ledger.roster.readers == [1, 2])
        for second in 1...20 { _ = ledger.progressed(progress(failure: "no quorum"), at: .seconds(second)) }
        _ = ledger.end(1, at: .seconds(20))
        _ = ledger.progressed(progress(failure: "timed out"), at: .seconds(30))
        var mended = ledger
        let orders = mended.progressed(progress(isComplete: true), at: .seconds(31))
        #expect(orders.map(\.call.target) == ["/v1/nodes/node-3?keep=true"] && mended.roster.members == [1, 2])
        _ = ledger.progressed(progress(failure: "no such member"), at: .seconds(31))
        var history = History()
        history.enter(planned, from: ledger)
        #expect(history.hookFailure == "no such member" && ledger.change == nil)
    }

    @Test func roundsRefuseAJoinThatIsWrittenAfterALaterFault() {
        let error = #expect(throws: StoryError.self) {
            try Story(parsing: "nodes 3\nrounds 2\n90ms kill node-1 for 10ms\n5ms join over 10ms\n")
        }
        #expect(String(describing: error).contains("a join cannot be repeated"))
    }

    @Test func aNewcomersTimeToGetReadyBeginsAfterItsHook() {
        var change = MemberChange(.join, of: 4, numbered: 0, at: .zero)
        let running = HookProgress(isComplete: false, hasStarted: false, isHookRunning: true, failure: nil)
        let outcomes = [(running, 20), (progress(), 21), (progress(), 26)].map {
            change.saw($0, at: .seconds($1), recovery: profile().waits.recovery)
        }
        #expect(outcomes == [nil, nil, .stuck])
    }

    /// The hook fails so often after a cut has ended, and then succeeds. Nil stands for a leave without a cut.
    @Test(
        arguments: [(true, nil, false), (true, 0, true), (true, 1, false), (false, nil, true)] as [(Bool, Int?, Bool)]
    )
    func onlyAnUndisturbedHookTakesALeavesExcuseAway(hasHook: Bool, failures: Int?, mayLose: Bool) throws {
        var ledger = FaultLedger(profile(hasHook: hasHook))
        let planned = try faults("leave node-3" + (failures == nil ? "" : ", cut node-1 for 1s"))
        for (number, fault) in planned.enumerated() {
            _ = ledger.begin(ActiveFault(fault, leader: 1), numbered: number, at: .zero)
        }
        _ = ledger.progressed(progress(failure: "no quorum"), at: .zero)
        _ = ledger.end(1, at: .seconds(1))
        for _ in 0..<(failures ?? 0) { _ = ledger.progressed(progress(failure: "timed out"), at: .seconds(1)) }
        _ = ledger.progressed(progress(isComplete: true), at: .seconds(2))
        #expect((ledger.loss?.node == "node-3") == mayLose)
    }

    @Test(arguments: [1, 3, 50]) func rolloutsAreReadBackAndOnlyTheyMixVersions(nodes: Int) throws {
        var profile = profile(nodes: nodes)
        profile.wantedKinds = [.kill, .join, .upgrade, .downgrade]
        var generator = StoryGenerator(seed: 1)
        for version in [ProgramVersion.old, .new, nil] {
            for _ in 1...4 {
                let story = generator.next(for: profile, alone: version, within: .seconds(60)).story
                #expect(story.mixesVersions == (version == nil) && story.startsOld == (version != .new))
                #expect(try Story(parsing: story.text(comments: [])) == story)
            }
        }
    }

    @Test func anOldCommandIsSplitAsByAShell() {
        #expect(
            ShellLexer.Dialect.shell.words(in: #" sh  -c 'a "b"' c\ d "" "e\"\n""#) == [
                "sh", "-c", #"a "b""#, "c d", "", #"e"\n"#,
            ]
        )
        #expect(ShellLexer.Dialect.shell.words(in: "sh 'a") == nil)
    }
}
