import ControlAPI
import Testing

@testable import HuntModel
@testable import HuntStories
@testable import HuntSearch

@Suite struct CoverageTests {
    private func life(_ faults: [PastFault], writeAt time: Int = 5, by node: Int = 1) -> History {
        var life = history([call(time...time + 1, write: "v1", at: node), call(7...8, write: "v2", .unknown)])
        (life.faults, life.firstLeader) = (faults, "node-1")
        return life
    }

    private var profile: Profile {
        var profile = Profile(nodes: 3, settle: .seconds(10))
        profile.hasLeader = true
        return profile
    }

    /// Without kinds, no number of faults is too small.
    private func reasons(_ lives: [History], election: Duration = .zero, kinds: [Fault.Kind] = []) -> [String] {
        var profile = profile
        profile.firstWriteDelay = election
        profile.wantedKinds = kinds
        var coverage = Coverage()
        for life in lives { coverage.count(life) }
        return coverage.doubts(profile).map(\.reason)
    }

    @Test func aFewFaultsAreNoGroundForAVerdict() {
        let lives = Array(repeating: life([fault(.pause, 0...10)]), count: 8)
        #expect(reasons(lives.dropLast(), kinds: Fault.Kind.usual) == ["only 7 faults had an effect"])
        #expect(reasons(lives, kinds: Fault.Kind.usual).isEmpty)
        #expect(reasons(lives.suffix(1), kinds: [.pause]).isEmpty)
    }

    @Test func aPromiseIsInDoubtOnlyIfNoLifeHasCheckedIt() {
        var coverage = Coverage()
        coverage.count([.unknown("no read")], of: [AcknowledgedChecker()])
        #expect(coverage.doubts(nil).map(\.reason) == ["acknowledged could not be checked: no read"])
        coverage.count([.kept], of: [AcknowledgedChecker()])
        #expect(coverage.doubts(nil).isEmpty)
        #expect(
            coverage.notesOnUnchecked(isBroken: false).map(\.plain)
                == ["the promise `acknowledged` was not checked in 1 of 2 runs: no read"]
        )
    }

    @Test func livesWithoutRemovalsDoNotMakeUpForExcuses() {
        let checked = life([fault(.wipe, 0...10)])
        var excused = checked
        excused.excused = ["v1", "v2"]
        let others = Array(repeating: life([fault(.kill, 0...10)]), count: 9)
        #expect(reasons([excused, checked]).isEmpty)
        #expect(
            reasons([excused, excused, checked] + others) == [
                "in runs that removed or wiped a node, 2 of 3 writes could not be checked"
            ]
        )
    }

    @Test func kindsThatCannotBeTriedAreNamedWithTheReason() {
        var profile = profile
        profile.obstacles = [.clock: "not here"]
        #expect(profile.untriedKinds == ["clock (not here)"])
        profile.wantedKinds = [.kill, .reorder]
        #expect(profile.kinds == [.kill])
        #expect(profile.untriedKinds == ["reorder (the nodes have sent no datagrams)"])
    }

    @Test func faultsWithoutEffectProveNothing() {
        let (idle, kill) = (life([fault(.cut, 0...10, hadEffect: false)]), life([fault(.kill, 0...10)]))
        let untouched = ["no fault has touched any traffic between the nodes"]
        #expect(reasons([life([])]) == [Coverage.noEffect])
        #expect(reasons([idle]) == untouched)
        #expect(reasons([idle, kill]).isEmpty)
        #expect(reasons(Array(repeating: idle, count: 8) + [kill]) == untouched)
        #expect(reasons(Array(repeating: idle, count: 8) + [life([fault(.delay, 0...10)])]).isEmpty)
    }

    @Test func onlyAKillEndangersAnEarlierWrite() {
        #expect(reasons([life([fault(.cut, 20...30)])]) == ["no write was acknowledged under faults"])
        #expect(reasons([life([fault(.kill, 20...30)])]).isEmpty)
    }

    @Test func nodesKeepCrashingIfTheyDoInMostLives() {
        let quiet = life([fault(.cut, 0...10)])
        var crashed = quiet
        crashed.crashes = [History.Crash(of: "node-2", at: .zero, reason: "KeyError")]
        #expect(reasons([crashed, crashed]).isEmpty)
        #expect(reasons([crashed, crashed, crashed, quiet, quiet, quiet]).isEmpty)
        #expect(reasons([crashed, crashed, crashed, quiet]) == ["the nodes kept crashing, in 3 of 4 runs"])
    }

    @Test func faultsHaveToOutlastAnElectionTwice() {
        let (short, long) = (life([fault(.cut, 0...900)]), life([fault(.cut, 0...3_000)]))
        let hurried = ["the faults were too short for this program, which takes 2.00 s to choose a leader"]
        #expect(reasons([short, long], election: .seconds(2)) == hurried)
        #expect(reasons([long, long], election: .seconds(2)).isEmpty)
        let changed = life([fault(.cut, 0...900)], by: 2)
        #expect(reasons([changed, changed], election: .seconds(2)).isEmpty)
    }

    @Test func theSummarySaysHowTheProgramWasShaken() {
        var coverage = Coverage()
        var profile = profile
        profile.countLife(with: broadcast("COPY", from: 1) + broadcast("VOTE", from: 1))
        let hold = Fault(kind: .hold, at: 0, length: 5, trigger: .init())
        let held = ActiveFault(hold, leader: 1, message: HeldMessage(from: 1, to: 2, name: "COPY"))
        var killed = life([fault(.kill, 0...250), fault(.cut, 0...999, hadEffect: false)], by: 2)
        killed.restarts = 1
        coverage.count(killed)
        coverage.count(life([PastFault(held, time: .zero ... .milliseconds(5), hadEffect: true)]))
        #expect(coverage.tried == "2 acknowledged writes, 1 kill and 1 late message")
        profile.wantedKinds = [.kill, .cut, .hold, .pause]
        #expect(
            coverage.ordeal(profile)
                == "The runs included 1 restart and 1 change of leader. The largest run had 1 write"
        )
        #expect(
            coverage.gaps(profile) == [
                "the faults `cut` and `pause`, because they have not affected any message or process yet"
            ]
        )
    }

    @Test func aFileThatPowerCutsHaveSparedLeavesNoVerdict() {
        var cut = life([fault(.power, 0...10)])
        #expect(reasons([cut], kinds: [.power]).isEmpty)
        cut.sparedFiles = ["data is too large"]
        #expect(
            reasons([cut], kinds: [.power]) == [
                "the power cuts could not be applied to all files that the nodes changed (data is too large)"
            ]
        )
    }

    @Test func otherFaultsDoNotMakeUpForPowerCuts() {
        let kills = Array(repeating: life([fault(.kill, 0...10)]), count: 9)
        #expect(reasons(kills, kinds: [.kill, .power]) == ["no power cut has happened"])
    }

    @Test(arguments: [nil, 0]) func readsCollideWithWritesUnderEveryPromise(volume: Int?) throws {
        var generator = StoryGenerator(seed: 1)
        var profile = profile
        profile.asksForReads = true
        profile.volume = Volume(wanted: volume)
        let attempts = (0..<8).map { _ in generator.next(for: profile, within: .seconds(60)) }
        let story = try #require(attempts.first { $0.strategies == [.collisions] }).story
        #expect(story.faults.isEmpty && story.requests.contains(where: \.isRepeatedRead))
        #expect(story.writeCount >= 40 && (story.volume == 0) == (volume == 0) && story.isLoadable(profile.cast))
    }

    @Test func eachNodeStaysAwayForAnElectionIfClientsSeeNoLeader() {
        var generator = StoryGenerator(seed: 1)
        var profile = Profile(nodes: 3, settle: .seconds(10))
        profile.startTime = .seconds(9)
        profile.firstWriteDelay = .seconds(7)
        let attempts = (0..<40).map { _ in generator.next(for: profile, within: .seconds(60)) }
        let faults = attempts.filter { $0.strategies == [.absences] }.flatMap(\.story.faults)
        #expect(faults.map(\.titles) == [[.node(1)], [.node(2)], [.node(3)]])
        #expect(faults.allSatisfy { $0.kind.isOutage && $0.length > 7_000 })
    }

    @Test func aLeaderStaysAwayLongerUntilAnotherTakesOver() throws {
        var generator = StoryGenerator(seed: 1)
        var profile = profile
        func nextAbsence(within seconds: Int) -> ClientRequest? {
            let stories = (0..<500).lazy.map { _ in generator.next(for: profile, within: .seconds(seconds)).story }
            return stories.first { $0.stepCount == 3 }?.requests.last
        }
        #expect(nextAbsence(within: 1) == nil)
        #expect(nextAbsence(within: 60)?.leaderSearch?.timeout == 2_000)
        let second = try #require(nextAbsence(within: 60))
        #expect(second.leaderSearch == .init(wantsNew: true, timeout: 6_000))
        var history = life([fault(.cut, 0...4_001)], writeAt: 3_999, by: 2)
        history.calls[0].step = second
        profile.learn(from: history, lull: .zero)
        #expect(profile.slowFailover == .seconds(4) && profile.tempo == 6_000)
        #expect(nextAbsence(within: 60) == nil)
    }
}
