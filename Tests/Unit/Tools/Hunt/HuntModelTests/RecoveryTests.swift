import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import HuntModel
@testable import HuntSearch
@testable import HuntStories

private func write(_ number: Int, _ outcome: Outcome = .acknowledged, at node: Int = 1, from began: Int, to ended: Int)
    -> Call
{
    var call = Call(
        .write(OwnWrite.burst.value(number)),
        key: "k1",
        node: NodeName(node).text,
        time: .milliseconds(began) ... .milliseconds(ended),
        NodeAnswer(outcome, "")
    )
    call.step = ClientRequest(at: 0, burstOf: 2, node: .leader, isAwaited: true)
    return call
}

/// A life in which a burst has taken a second, and a read shows its first values.
private func life(writing count: Int, showing shown: Int? = nil) -> History {
    var history = History()
    history.calls = (1...count).map { write($0, from: 0, to: 1_000) }
    let answer = NodeAnswer(.acknowledged, "", values: history.calls.prefix(shown ?? count).compactMap(\.value))
    history.after = [Call(.read, key: "k1", node: "node-1", time: .seconds(2) ... .seconds(2), answer)]
    return history
}

private func probe(of count: Int) -> Story {
    Story(nodes: 3, requests: [ClientRequest(at: 0, burstOf: count, node: .node(1), isAwaited: true)])
}

@Suite struct RecoveryStoryTests {
    @Test(arguments: [
        "write 6000 values at leader and wait", "write 20 values at node-1 at once", "kill for 20ms",
        "kill node-1 node-3 for 20ms",
        "kill caller for 20ms before 2 rename snap/*.tmp and wait 500ms",
        "kill for 20ms after 1 rename dump.tmp taking 400ms", "power node-2 torn 30% for 20ms after 1 sync *",
        "disk-error follower-1 for 20ms", "command compact node-1",
        "power torn 30% at sectors for 20ms before 2 sync * across sectors taking 100ms",
        "power caller keeping sectors 011 for 20ms before 1 sync data",
    ])
    func aStepIsReadBackFromItsText(step: String) throws {
        let text = "nodes 3\n5ms \(step)\n"
        #expect(try Story(parsing: text).text(comments: []) == text)
    }

    @Test(arguments: [
        ("write 1 values at leader", "expected 2 to 200000"), ("write 5 things at leader", "expected \"values\""),
        ("kill caller for 5ms", "expected the call"), ("kill sender for 5ms before 1 sync a", "expected the message"),
        ("pause node-1 for 5ms before 1 sync a", "only kill, power and disk-error can"),
        ("kill for 5ms before 1 read a", "expected one of create, sync"),
        ("kill for 5ms after 1 sync", "expected a file"), ("kill for 5ms after sync a", "a count first"),
        ("kill all for 5ms", "leave out \"all\""), ("disk_error node-1 for 5ms", "did you mean disk-error?"),
        ("power torn 30% at pages for 5ms", "expected \"sectors\""),
        ("kill for 5ms before 1 sync a across sectors", "only the fault `power` can"),
        ("command compact at node-1 and wait", "a story cannot wait for a command"),
    ])
    func aMistakeIsExplained(step: String, words: String) {
        let error = #expect(throws: StoryError.self) { try Story(parsing: "nodes 3\n0ms \(step)") }
        #expect(error?.message.contains(words) == true)
    }

    @Test(arguments: [
        ("wal/0000000000000000-00000000000003e8.wal", "wal/*-*.wal"), ("log12.old", "log*.old"),
        ("db.tmp.81fe", "db.tmp.*"),
        ("S-KRovRsDk/currentEpoch", "S-*/currentEpoch"), ("MANIFEST", "MANIFEST"), ("abc123", "*"),
        ("my file#1", "my*file*"), ("../data/node-2/x", "../data/node-*/x"),
    ])
    func namesThatVaryBecomePatterns(path: String, pattern: String) {
        #expect(FileCall(.sync, of: path).generalised.file == pattern)
    }

    @Test func theBusiestNodeIsTheOneThatAllOthersTalkTo() {
        let messages = [(2, 1), (1, 2), (2, 3)].map {
            NodeMessage(
                cursor: 0,
                time: "",
                from: NodeName($0).text,
                to: NodeName($1).text,
                type: nil,
                bytes: 0,
                text: nil
            )
        }
        var roster = Roster(Profile(nodes: 3, settle: .zero))
        roster.rank(by: messages)
        #expect([Title.busiest, .quietest].map { $0.node(leader: 1, in: roster) } == [2, 3])
    }

    private func steps(of agenda: StorySchedule) -> [(at: Milliseconds, step: StorySchedule.Step)] {
        var agenda = agenda
        return Array(
            AnyIterator {
                defer { if let next = agenda.next { agenda.remove(next.step) } }
                return agenda.next
            }
        )
    }

    @Test func eachRoundBeginsByFindingTheBusiestNode() throws {
        let story = try Story(parsing: "nodes 3\nrounds 3\n0ms cut busiest for 20ms\n2ms write 50 values at quietest")
        let planned = steps(of: StorySchedule(story))
        let ranks = planned.indices.filter { planned[$0].step == .rank }
        #expect(ranks.map { planned[$0 + 1].step } == (0..<3).map { .begin($0, nil) })
        #expect(ranks.map { planned[$0].at } == story.unrolled.faults.map(\.at))
    }

    @Test func aStoryThatIsCutShortOnlyEndsItsFaults() throws {
        var agenda = StorySchedule(try Story(parsing: "nodes 3\n50ms kill for 20ms\n60ms write v1 at node-1"))
        agenda.add(.end(7), at: 900)
        agenda.cutShort(at: 5)
        #expect(steps(of: agenda).map(\.step) == [.end(7)] && agenda.next?.at == 5)
    }

    @Test(arguments: [(false, 1..<40), (true, 170..<230)])
    func aKindLosesItsShareOnlyIfItHardlyEverWorks(worksHalfTheTime: Bool, draws: Range<Int>) {
        var profile = Profile(nodes: 3, settle: .seconds(1))
        profile.wantedKinds = [.disk, .pause]
        var kinds: [Fault.Kind] = []
        for turn in 0..<400 {
            var draw = StoryDraw(profile, seed: "\(turn)")
            let fault = draw.fault(within: 100)
            var history = History()
            let works = fault.kind == .pause || worksHalfTheTime && kinds.count { $0 == .disk }.isMultiple(of: 2)
            history.faults = [PastFault(ActiveFault(fault, leader: 1), time: .zero ... .zero, hadEffect: works)]
            profile.aims.learn(from: history, of: Story(nodes: 3, faults: [fault]))
            kinds.append(fault.kind)
        }
        #expect(draws.contains(kinds.count { $0 == .disk }))
    }

    @Test func aSearchTriesFewerUnlikelyAimsOnceManyFaultsWereIdle() {
        let fault = Fault(kind: .disk, at: 0, length: 5, titles: [.node(1)])
        var aims = Aims()
        let lenient = aims.acceptance(of: 0.8)
        aims.learn(from: History(), of: Story(nodes: 3, faults: [fault]))
        #expect(lenient > 0.5 && aims.acceptance(of: 0.8) < 0.2 && aims.acceptance(of: 1) == 1)
    }

    @Test(arguments: [(Fault.Kind.disk, 0.25), (.cut, 0.5), (.pause, 1), (.join, 1)])
    func aStoryDoubtsItsUntestedAims(kind: Fault.Kind, chance: Double) {
        let fault = Fault(kind: kind, at: 0, length: 5, titles: [.node(1)])
        var aims = Aims()
        aims.doubt(fault)
        #expect(aims.chance(ofEffectOf: fault) == chance)
    }

    @Test(arguments: [false, true])
    func aLossInASeriesBeginsAtAMessageUnlessAStaleReadNeedsItsNode(reads: Bool) {
        var profile = Profile(nodes: 3, settle: .seconds(1))
        profile.wantedKinds = [.packetLoss]
        profile.reads = reads
        profile.countLife(with: [
            NodeMessage(cursor: 0, time: "", from: "node-1", to: "node-2", type: nil, bytes: 0, text: nil)
        ])
        var draw = StoryDraw(profile, seed: "1")
        let faults = (0..<5).flatMap { _ in draw.series().faults }
        #expect(Set(faults.map(\.amount)) == [50])
        #expect(faults.contains { $0.trigger == nil } == reads)
    }

    @Test(arguments: [0, 1_000])
    func theSearchTearsOnlyAtSectors(volume: Int) throws {
        var profile = Profile(nodes: 3, settle: .seconds(1))
        profile.wantedKinds = [.power]
        profile.volume = Volume(wanted: volume)
        var draw = StoryDraw(profile, seed: "1")
        let drawn = draw.tornWrite(isInPlace: false)
        let aimed = try #require(drawn)
        #expect((aimed.volume > 0) == (volume > 0))
        for story in [aimed] + (0..<20).map({ _ in draw.episode(maxFaults: 2) }) {
            let saved = try Story(parsing: story.text(comments: []))
            #expect(saved.faults.allSatisfy { !$0.tearsInsideSectors })
        }
    }

    @Test func noEpisodePausesANodeThatItKeepsDead() {
        var profile = Profile(nodes: 1, settle: .seconds(1))
        profile.wantedKinds = [.kill, .pause]
        var draw = StoryDraw(profile, seed: "1")
        let pairs = (0..<200).map { _ in draw.episode(maxFaults: 2).faults }.filter { $0.count == 2 }
        let overlapping = pairs.filter { ($0[0].at + 1..<$0[0].at + $0[0].length).contains($0[1].at) }
        #expect(Set(overlapping.map(\.[0].kind)) == [.pause])
    }

    @Test(arguments: [("write 30 values", ["v1", "v2"]), ("write v1", [])])
    func onlyAFailedWriteBetweenRoundsOfBurstsEndsAStory(step: String, values: [String]) throws {
        let story = try Story(parsing: "nodes 3\nrounds 3\n0ms \(step) at node-1\n1ms kill for 20ms")
        #expect(story.unrolled.requests.filter(story.endsIfUnacknowledged).compactMap(\.value) == values)
    }

    @Test(arguments: [Fault.Kind.kill, .pause, .power], [1, 2])
    func aFaultCountsOnlyIfItsNodeIsAlive(kind: Fault.Kind, node: NodeName) {
        var ledger = FaultLedger(Profile(nodes: 3, settle: .seconds(1)))
        let faults = [(Fault.Kind.kill, 1), (kind, node)].map { Fault(kind: $0, at: 0, length: 5, titles: [.node($1)]) }
        for (number, fault) in faults.enumerated() {
            _ = ledger.begin(ActiveFault(fault, leader: 1), numbered: number, at: .zero)
        }
        #expect(ledger.records[1]?.hadEffect == (node == 2))
    }

    @Test func oneRefusedKillDoesNotLeaveTheOtherNodesDead() throws {
        var ledger = FaultLedger(Profile(nodes: 3, settle: .seconds(1)))
        let kill = ActiveFault(Fault(kind: .kill, at: 0, length: 5), leader: 1)
        let orders = ledger.begin(kill, numbered: 0, at: .zero)
        let goesOn = ledger.refused(orders[1])
        #expect(goesOn && ledger.end(0, at: .zero).map(\.call.target) == (1...3).map { "/v1/nodes/node-\($0)/start" })
    }
}

@Suite struct BurstTests {
    private var burst = Burst(of: probe(of: 5).requests[0], at: 2, maxClients: 100, timeout: .seconds(5), since: .zero)
    private var sent = 0

    /// Returns the node that each wanted write goes to first.
    private mutating func send(at time: Int) -> [NodeName] {
        var nodes: [NodeName] = []
        while burst.wantsWrite(at: .milliseconds(time)) {
            sent += 1
            nodes.append(burst.send(sent, among: [1, 2, 3], at: .milliseconds(time))[0])
        }
        return nodes
    }

    @Test mutating func clientsJoinInWhileAnswersAreQuickAndStopAtTheCount() {
        #expect(send(at: 0) == [2])
        burst.answered(1, with: write(1, at: 3, from: 0, to: 1), firstAt: 2)
        #expect(send(at: 1) == [3, 3])
        for number in 2...3 { burst.answered(number, with: write(number, at: 3, from: 1, to: 2), firstAt: 3) }
        #expect(send(at: 2) == [3, 3])
        for number in 4...5 { burst.answered(number, with: write(number, at: 3, from: 2, to: 3), firstAt: 3) }
        #expect(burst.isOver(at: .milliseconds(3)))
    }

    @Test mutating func aSpreadBurstWaitsForEachWrite() throws {
        let text = "nodes 3\n0ms write 3 values at node-2 over 30000ms\n"
        let story = try Story(parsing: text)
        #expect(story.text(comments: []) == text)
        burst = Burst(of: story.requests[0], at: 2, maxClients: 100, timeout: .seconds(5), since: .zero)
        for time in [0, 10_000, 20_000] {
            #expect(send(at: time) == [2])
            burst.answered(sent, with: write(sent, at: 2, from: time, to: time + 1), firstAt: 2)
            #expect(send(at: time + 9_999).isEmpty)
        }
    }

    @Test mutating func randomTransactionsGoToAllNodesAndAreNotRepeated() {
        let step = ClientRequest(at: 0, running: 3, .random(seed: 1), node: .node(1))
        burst = Burst(of: step, at: 1, maxClients: 3, timeout: .seconds(5), since: .zero)
        let nodes = (1...3).flatMap { burst.send($0, among: [1, 2, 3], mayGoAnywhere: true, at: .zero) }
        #expect(nodes.sorted() == [1, 2, 3])
        for number in 1...3 { burst.answered(number, with: write(number, .refused, at: 1, from: 0, to: 1), firstAt: 1) }
        #expect(burst.isOver(at: .milliseconds(1)))
    }

    @Test mutating func afterATimeoutTheNextNodeIsAskedUntilTheBurstGivesUp() {
        for (turn, node) in [2, 3, 1].enumerated() {
            #expect(send(at: turn * 2_300) == [NodeName(node)])
            burst.answered(
                sent,
                with: write(sent, .unknown, at: node, from: turn * 2_300, to: turn * 2_300 + 2_000),
                firstAt: NodeName(node)
            )
        }
        #expect(send(at: 7_000) == [] && burst.isOver(at: .seconds(7)))
    }
}

@Suite struct VolumeTests {
    private func next(_ volume: Volume) -> Int? {
        volume.nextProbe(within: .seconds(20), requestTime: .milliseconds(1))
    }

    @Test func aFastProgramGetsEachSizeInTurn() {
        var volume = Volume()
        for size in [250, 1_500, 6_000, 12_000] {
            #expect(next(volume) == size)
            volume.learn(from: life(writing: size), of: probe(of: size))
        }
        #expect(next(volume) == nil && volume.testedSizes == [1_500, 6_000, 12_000])
    }

    @Test func aSlowProgramGetsWhatFits() {
        #expect(Volume().nextProbe(within: .seconds(20), requestTime: .milliseconds(300)) == 130)
        #expect(Volume().nextProbe(within: .seconds(20), requestTime: .seconds(1)) == nil)
        #expect(next(Volume(wanted: 0)) == nil)
    }

    @Test func slowReadsCountTowardsTheTimeOfALife() {
        var profile = Profile(nodes: 3, settle: .seconds(1))
        var history = life(writing: 250)
        history.after.append(
            Call(.read, key: "k1", node: "node-2", time: .seconds(2) ... .seconds(7), history.after[0].answer)
        )
        profile.volume.learn(from: history, of: probe(of: 250))
        #expect(profile.duration(of: probe(of: 500)) == .seconds(2 + 10))
    }

    @Test func readsInPagesLimitTheBursts() {
        var volume = Volume()
        volume.learn(from: life(writing: 250, showing: 100), of: probe(of: 250))
        #expect(next(volume) == nil && volume.testedSizes == [50])
    }

    @Test(arguments: [(100, false), (249, true), (137, true)])
    func onlyARoundNumberOfValuesCountsAsAPage(shown: Int, isBreach: Bool) {
        let verdict = AcknowledgedChecker().verdict(on: Observation(life(writing: 250, showing: shown)))
        #expect((verdict.breach != nil) == isBreach && verdict != .kept)
    }
}

@Suite struct RecoveryScheduleTests {
    /// Plays a search in which each story is learnt from at once.
    private func search(_ change: (inout Profile) -> Void = { _ in }) -> [Story] {
        var profile = Profile(nodes: 3, settle: .seconds(10))
        change(&profile)
        var generator = StoryGenerator(seed: 1)
        return (0..<1_000).map { turn in
            let attempt = generator.next(for: profile, within: .milliseconds(300_000 - turn * 250))
            let (story, history) = (attempt.story, life(writing: max(1, attempt.story.volume)))
            profile.volume.learn(from: history, of: story)
            if let operation = attempt.watch?.operation {
                let events = [event("sync log"), event("rename snap", after: 1_000)].filter {
                    $0.writes < story.writeCount
                }
                profile.watch(operation, Recording(events: events, writes: story.writeCount))
            }
            if case .trial(let trial) = attempt.errand { profile.survive(trial, in: story) }
            return story
        }
    }

    @Test func itDrawsEachKindOfStoryAndCanSaveIt() throws {
        let stories = search()
        #expect(stories.prefix(StoryGenerator.singleFaultLives).allSatisfy { $0.volume == 0 })
        #expect(stories.contains { $0.faults.contains { $0.kind == .kill && $0.titles.isEmpty && $0.trigger == nil } })
        #expect(stories.contains { $0.volume == 0 && $0.faults.contains { $0.fileCall?.file == "log" } })
        #expect(stories.contains { $0.volume > 1_000 && $0.faults.contains { $0.fileCall?.file == "snap" } })
        #expect(stories.contains { $0.requests.contains { $0.isBurst && !$0.isAwaited && !$0.isAtOnce } })
        #expect(stories.contains { $0.volume > 0 && $0.faults.first?.titles == [.busiest] })
        #expect(stories.contains { $0.rounds == Story.maxRounds && $0.faults.map(\.kind) == [.kill] })
        let first = try #require(stories.flatMap(\.faults).first { $0.fileCall?.file == "snap" })
        #expect(first.titles.isEmpty && first.trigger?.isAfterCall == true && first.trigger?.delay != nil)
        for index in stride(from: 0, to: stories.count, by: amount(quick: 7, full: 1)) {
            #expect(try Story(parsing: stories[index].text(comments: [])) == stories[index])
        }
    }

    @Test func allRoundsTogetherStayWithinTheVolumeThatTheUserAllows() {
        let stories = search { $0.volume = Volume(wanted: 1_000) }.filter { $0.rounds > 1 }
        #expect(!stories.isEmpty && stories.allSatisfy { $0.unrolled.volume <= 1_000 })
    }

    @Test func upgradesAreMixedWithBurstsAndWithCrashesAtTheirCalls() {
        var profile = Profile(nodes: 3, settle: .seconds(1))
        profile.wantedKinds = [.kill, .upgrade]
        profile.oldVersion = OldVersion(["old"], typed: "old", exceptions: [])
        profile.volume.learn(from: life(writing: 1_500), of: probe(of: 12_000))
        var generator = StoryGenerator(seed: 1)
        for _ in 0..<2 { _ = generator.next(for: profile, alone: .old, within: .seconds(15)) }
        let stories = (0..<200).map { turn in
            let attempt = generator.next(for: profile, alone: nil, within: .seconds(600 - turn))
            if let operation = attempt.watch?.operation {
                let events = attempt.story.mixesVersions ? [event("rename migrated")] : []
                profile.watch(operation, Recording(events: events, writes: attempt.story.writeCount))
            }
            return attempt.story
        }.filter { $0.startsOld && $0.mixesVersions }
        #expect(stories.contains { $0.volume > 0 })
        #expect(stories.contains { $0.faults.contains { $0.fileCall != nil } })
    }

    @Test func noKillTakesMoreNodesThanTheUserAllows() {
        let kills = search { $0.maxDown = 1 }.flatMap(\.faults).filter { $0.kind == .kill }
        #expect(!kills.isEmpty && kills.allSatisfy { $0.titles.count == 1 })
    }
}
