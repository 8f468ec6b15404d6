import Basics
import ControlAPI
import Testing

@testable import HuntModel
@testable import HuntSearch
@testable import HuntStories

/// Returns an event such as `rename log.new` or `send VOTE`.
func event(_ text: String, at node: Title = .node(1), after writes: Int = 0) -> Recording.Event {
    let (verb, name) = (words(text)[0], words(text)[1])
    let call = FileCall.Operation(rawValue: verb).map { FileCall($0, of: name, to: words(text).dropFirst(3).first) }
    return Recording.Event(node: node, deed: call.map { .call($0) } ?? .message(name), writes: writes)
}

/// Returns a life in which all faults of a story have happened.
private func played(_ story: Story, holding file: String? = nil, renamedTo newFile: String? = nil) -> History {
    var history = History()
    history.faults = story.faults.map {
        var held = HeldMessage(from: 1, to: 2, name: file ?? $0.fileCall?.file ?? "")
        held.newFile = newFile
        return PastFault(ActiveFault($0, leader: 1, message: held), time: .zero ... .zero, hadEffect: true)
    }
    return history
}

extension Profile {
    mutating func watch(_ operation: RareOperation, _ recordings: Recording...) {
        let known = self
        for recording in recordings { points.add(recording, of: operation, known) }
    }

    mutating func survive(_ trial: PointTrial, in story: Story) { points.count(trial, played(story), hasVerdict: true) }
}

@Suite struct FileKindTests {
    private func kinds(_ lives: [[String]]) -> Set<String> {
        let calls = lives.map { $0.map { FileCall(.create, of: $0) } }
        let kinds = FileKinds(comparing: calls)
        #expect(calls.joined().allSatisfy { kinds[$0].matches($0) })
        return Set(calls.joined().map { kinds[$0].file })
    }

    @Test(arguments: [
        ("values check-aceb-77f0.tmp", "values check-9d1c-dead.tmp", "values check-*.tmp"),
        ("tmpqzxw/data tmpqzxw/index", "tmpmhrk/data tmpmhrk/index", "tmp*/data tmp*/index"),
        ("log.3 wal/00-3e8.wal", "log.3 wal/00-7d0.wal", "log.* wal/*.wal"),
        ("snapshot.tmp part-abcd.tmp", "part-wxyz.tmp", "snapshot.tmp part-*.tmp"),
        (". ../data/a", ". ../data/a", ". ../data/a"),
    ])
    func namesThatDifferBetweenLivesAreOneKind(first: String, second: String, expected: String) {
        #expect(kinds([words(first), words(second)]) == Set(words(expected)))
    }

    @Test(arguments: ["0123456789abcdef", "abcdefghijklmnopqrstuvwxyz", "abcdefghijklmnopqrstuvwxyz0123456789_"])
    func hundredsOfRandomFoldersAreOneKind(alphabet: String) {
        var random = SeededGenerator(seed: 1)
        func word(_ length: Int) -> String {
            String((0..<length).compactMap { _ in alphabet.randomElement(using: &random) })
        }
        let lives = (0..<2).map { _ in
            ["tmp/format"] + (0..<100).map { _ in "tmp/\(word(8))-\(word(4))-\(word(12))/meta" }
        }
        #expect(kinds(lives) == ["tmp/format", "tmp/*/meta"])
    }

    @Test(arguments: [("state", true), ("*/db/state", true), ("db/state", false), ("d*", false)])
    func aPatternMatchesTheWholePathOrItsLastName(pattern: String, matches: Bool) {
        #expect(FileCall(.sync, of: pattern).matches(FileCall(.sync, of: "backup/db/state")) == matches)
    }

    @Test func aRenameHasItsNewNameOnlyIfTheOldOneIsAmbiguous() {
        let lives = ["a", "b"].map { life in
            var log = FileCallLog()
            let renames =
                (100..<200).map { ("tmp-\(life)\($0)", $0 == 199 ? "data" : "meta") } + [
                    ("log.new", "log")
                ]
            for (old, new) in renames { log.add(.init(FileCall(.rename, of: old, to: new), of: "node-1", at: 0)) }
            return log.entries.map(\.call)
        }
        let kinds = FileKinds(comparing: lives)
        let texts = lives[0].map { kinds[$0].text }.distinct
        #expect(texts == ["rename tmp-* to meta", "rename tmp-* to data", "rename log.new"])
    }

    @Test(arguments: [("snap", "snap*"), ("a.db", "*.db"), ("backup/data", "data")])
    func aFixedNameIsNarrowerThanAPatternThatMatchesIt(name: String, pattern: String) {
        let (narrow, wide) = (FileCall(.sync, of: name), FileCall(.sync, of: pattern))
        #expect(narrow.isNarrower(than: wide) && !wide.isNarrower(than: narrow))
    }

    @Test func aFloodOfNamesDoesNotCrowdARareCallOutOfTheLog() {
        var log = FileCallLog()
        for file in (0..<5_000).flatMap({ ["part-\($0).tmp", "log"] }) + ["values"] {
            log.add(.init(FileCall(.truncate, of: file), of: "node-1", at: 0))
        }
        #expect(log.entries.last?.call.file == "values" && log.entries.count < 100)
    }
}

@Suite struct PointPlanTests {
    private static let compact = RareOperation(.command("compact"), at: .node(1))
    private var profile = Profile(nodes: 1, settle: .seconds(1))
    private var plan = PointPlan()
    private var steps = ["sync data.new", "truncate log", "rename data.new", "unlink old"]

    init() {
        profile.wantedKinds = [.kill, .command, .disk, .power]
        profile.commands = ["compact": nil, "status": nil]
        profile.volume = Volume(wanted: 0)
    }

    private var summary: PointSummary { PointSummary(profile, after: .seconds(profile.points.lives)) }
    private var trials: [PointTrial] { PointTrial.all(at: profile.points.points(of: Self.compact), profile) }

    private func trial(_ way: String, at call: String) throws -> PointTrial {
        try #require(trials.first { $0.key == way && $0.point.deed.text == call })
    }

    /// Plays lives of the plan, and returns their trials at the command's points.
    @discardableResult
    private mutating func play(_ lives: Int, missing: String = "") throws -> [PointTrial] {
        var trials: [PointTrial] = []
        for _ in 0..<lives {
            plan.earn(.seconds(1_000))
            let next = plan.next(for: profile, within: .seconds(100), beside: [])
            let attempt = try #require(next)
            #expect(try Story(parsing: attempt.story.text(comments: [])) == attempt.story)
            switch try #require(attempt.errand) {
            case .watch(let operation, _):
                let all = Array(repeating: "sync log", count: 8) + (operation == Self.compact ? steps : [])
                profile.watch(operation, Recording(events: all.map { event($0) }, writes: 8))
            case .trial(let trial):
                profile.survive(trial, in: trial.point.deed.text == missing ? Story(nodes: 1) : attempt.story)
                if trial.point.operation == Self.compact { trials.append(trial) }
            }
        }
        return trials
    }

    @Test mutating func aStrayCallInQuietRunningHidesNoPoint() {
        let life = Recording(events: ["sync log", "sync log", "rename members.new"].map { event($0) }, writes: 2)
        profile.watch(.writing, life, life)
        profile.watch(Self.compact, life, life)
        #expect(profile.points.points(of: Self.compact).map(\.deed.text) == ["rename members.new"])
    }

    @Test mutating func eachPointIsTriedOnceInEachWay() throws {
        // Four operations are watched twice, six points are tried in six ways, and three syncs with two choices of sectors.
        let tried = try play(8 + 36 + 6)
        #expect(
            tried.map(\.point.deed.text).distinct == ["truncate log", "rename data.new", "unlink old", "sync data.new"]
        )
        #expect(
            tried.filter { $0.point.deed.text == "truncate log" }.map(\.key) == [
                "kill after plain", "kill before plain", "kill after slow", "kill before slow", "power after plain",
                "power before plain",
            ]
        )
        #expect(
            summary.lines == [
                "compact: 4 of 4 crash points tried, 4 of them with every kind of failure",
                "status: has no crash points, because it does nothing that ordinary writes do not also do",
            ]
        )
        #expect(summary.gap == nil)
    }

    @Test mutating func aSyncIsTriedWithEachSectorKeptAndLost() throws {
        try play(6)
        let trial = try trial("power before scattered", at: "sync data.new")
        var patterns: [String?] = []
        while profile.points.isOpen(trial) {
            let story = StoryDraw(profile, seed: "").story(for: .trial(trial))
            patterns.append(story.faults.first { $0.kind == .power }?.sectorPattern?.text)
            profile.survive(trial, in: story)
        }
        #expect(patterns == ["01", "10"])
    }

    @Test mutating func aCommandThatFailsBesideWritersIsWatchedAgainWithoutThem() {
        var recording = Recording(events: [event("sync log")])
        recording.hasSucceeded = false
        profile.watch(.writing, Recording(events: []), Recording(events: []))
        profile.watch(Self.compact, recording)
        #expect(!profile.points.isWatched(Self.compact))
        let story = StoryDraw(profile, seed: "").story(for: .watch(Self.compact, from: 0))
        #expect(story.requests.first?.isAwaited == true)
        (recording.events, recording.wasQuiet) = ([], true)
        profile.watch(Self.compact, recording, recording)
        #expect(
            summary.lines == ["compact: not checked; it failed when the hunt ran it, even while no client was writing"]
        )
    }

    @Test mutating func theSummarySaysWhatIsLeft() throws {
        try play(8)
        #expect(summary.lines.first == "compact: 2 of 4 crash points tried, 0 of them with every kind of failure")
        #expect(summary.gap == "4 of the 6 crash points, and crashes during `restart`")
        #expect(summary.remainingTime == .seconds(37))
    }

    @Test mutating func aPointThatNeverComesAgainIsNotCountedAsTried() throws {
        #expect(try play(48, missing: "unlink old").count { $0.point.deed.text == "unlink old" } == 3)
        #expect(
            summary.lines.first
                == "compact: 3 of 4 crash points tried, 3 of them with every kind of failure; 1 could not be reached again"
        )
    }

    @Test mutating func aCrashAtAnotherKindOfFileDoesNotCount() throws {
        steps = ["unlink 7.tmp", "unlink index.tmp"]
        try play(6)
        let trial = trials[0]
        let story = StoryDraw(profile, seed: "").story(for: .trial(trial))
        for (file, counts) in [("index.tmp", false), ("8.tmp", true)] {
            profile.points.count(trial, played(story, holding: file), hasVerdict: true)
            #expect(profile.points.isTried(trial.point) == counts)
        }
    }

    @Test mutating func aRenameToAnotherKindOfNameMissesThePoint() throws {
        let life = Recording(events: [event("rename tmp to meta"), event("rename tmp to 20")])
        profile.watch(Self.compact, life, life)
        let trial = try trial("kill after plain", at: "rename tmp to *")
        let story = StoryDraw(profile, seed: "").story(for: .trial(trial))
        for (name, counts) in [("meta", false), ("21", true)] {
            profile.points.count(trial, played(story, renamedTo: name), hasVerdict: true)
            #expect(profile.points.isTried(trial.point) == counts)
        }
    }

    @Test mutating func aTrapCountsTheOtherFilesThatItsPatternMatches() throws {
        steps = ["unlink index.db", "unlink 1.db", "unlink backup/data", "unlink data"]
        try play(6)
        #expect(profile.points.points(of: Self.compact).map(\.nthMatch) == [1, 2, 1, 2])
    }

    @Test(arguments: [false, true])
    mutating func theNextHuntGoesOnButSkipsNoBreach(isBroken: Bool) throws {
        let fresh = profile
        try play(7)
        if isBroken { profile.points.noteBreach(in: try trial("kill after plain", at: "truncate log")) }
        profile = try fresh.remembering(try FieldReader(parsing: profile.memory.bytes()))
        #expect(try play(1).map(\.point.deed.text) == [isBroken ? "truncate log" : "rename data.new"])
    }

    @Test(arguments: ["0ms write v1 at node-1", "0ms kill for 5ms\n1ms kill for 5ms after 1 unlink data"])
    func aFindingWithOtherFaultsCoversNoCrashInACommand(known: String) throws {
        let both = try [known, "0ms kill for 5ms after 1 unlink data\n9ms command compact node-1"].map {
            let story = try Story(parsing: "nodes 1\n\($0)")
            return Likeness(Breach(of: "acknowledged", .convergence, ""), in: played(story), of: story)
        }
        #expect(both[0].covers(both[0], profile) && !both[0].covers(both[1], profile))
    }

    @Test mutating func aBrokenPointStillGetsTheCrashThatTellsTwoBugsApart() throws {
        try play(6)
        let broken = try trial("kill after plain", at: "rename data.new")
        profile.points.noteBreach(in: broken)
        #expect(
            trials.filter { $0.point == broken.point && profile.points.isOpen($0) }.map(\.key) == ["kill before plain"]
        )
        profile.points.reopen(broken)
        #expect(profile.points.isOpen(broken))
    }

    @Test mutating func theNextHuntSkipsKnownBreachesUntilAnotherCrashIsSurvived() throws {
        let fresh = profile
        try play(6)
        let known = try trial("kill after plain", at: "truncate log")
        profile.points.noteBreach(in: known, isKnown: true)
        profile = try fresh.remembering(try FieldReader(parsing: profile.memory.bytes()))
        #expect(!profile.points.isOpen(known))
        #expect(try play(1).map(\.point.deed.text) == ["rename data.new"])
        #expect(profile.points.isOpen(known))
    }

    @Test mutating func theNextHuntKnowsWhichCrashWasSurvivedAtTheCallOfAFinding() throws {
        let fresh = profile
        try play(7)
        profile.points.noteBreach(in: try trial("kill before plain", at: "truncate log"))
        profile = try fresh.remembering(try FieldReader(parsing: profile.memory.bytes()))
        #expect(profile.points.count(of: try trial("kill after plain", at: "truncate log")).survived == 1)
    }

    @Test func eachCopyOfTheFirstBroadcastIsAPoint() throws {
        var profile = Profile(nodes: 10, settle: .seconds(1))
        let messages = (Array(2...9) + [2, 10]).map {
            NodeMessage(cursor: 0, time: "", from: "node-1", to: "node-\($0)", type: "HAND OVER", bytes: 0, text: nil)
        }
        let first = Recording.firstOfEachType(in: messages) { _ in 0 }
        let life = Recording(events: first.map { .init(node: .node(1), deed: $0.deed) })
        profile.watch(Self.compact, life, life)
        let points = profile.points.points(of: Self.compact)
        #expect(points.map(\.text) == (1...8).map { "\($0) send HAND OVER" })
        profile.countLife(with: messages)
        let trial = try #require(PointTrial.all(at: points, profile).last)
        let story = StoryDraw(profile, seed: "").story(for: .trial(trial))
        #expect(story.text(comments: []).contains(#"on 8 HAND\u{20}OVER"#))
    }

    @Test func nodesThatDoTheSameCountOnce() {
        var profile = Profile(nodes: 3, settle: .seconds(1))
        let join = RareOperation(.change(.join), at: nil)
        let quiet = Recording(events: [event("send PING")])
        let events = (1...3).flatMap { [event("rename members", at: .node($0)), event("send PING", at: .node($0))] }
        let life = Recording(
            events: events + [event("send HELLO", at: .newcomer), event("rename members", at: .newcomer)]
        )
        profile.watch(.writing, quiet, quiet)
        profile.watch(join, life, life)
        #expect(
            profile.points.points(of: join).map(\.text) == [
                "1 rename members at node-1", "1 send HELLO", "1 rename members at newcomer",
            ]
        )
    }

    @Test(arguments: [
        ("kill caller for 5ms before 1 rename data.new", "compact", true),
        ("power for 90ms after 1 truncate log", "compact", true),
        ("kill caller for 5ms after 1 unlink old", "compact", false),
        ("kill caller for 5ms after 1 truncate log", "status", false), ("kill node-1 for 5ms", "compact", false),
    ])
    mutating func breachesLookAlikeUnlessACrashBetweenThemWasSurvived(step: String, command: String, isAlike: Bool)
        throws
    {
        func likeness(_ step: String, _ command: String) throws -> Likeness {
            let story = try Story(parsing: "nodes 1\n0ms \(step)\n10ms command \(command) node-1")
            return Likeness(Breach(of: "acknowledged", .convergence, ""), in: played(story), of: story)
        }
        try play(8)
        let known = try likeness("kill caller for 5ms after 1 truncate log", "compact")
        #expect(known.covers(try likeness(step, command), profile) == isAlike)
    }
}

@Suite struct QuotedErrorTests {
    @Test func aGreetingMakesRoomForTheError() {
        let answer = NodeAnswer(
            .unknown,
            "INFO " + String(repeating: "option=on ", count: 40) + "\r\n-ERR unknown verb\r\nPONG\r\n"
        )
        #expect(answer.text.hasPrefix("INFO option=on") && answer.text.hasSuffix(" … -ERR unknown verb"))
    }

    @Test(arguments: [
        ["Error: no quorum", "    at onError (/a.js:1:2)", "", "Node.js v20.1.0"],
        ["panic: no quorum", "", "goroutine 1 [running]:", "log.Panicf(0x1)", "\t/log/panic.go:7 +0x1"],
        ["java.io.IOException: no quorum", "\tat a.ErrorHandler.run(ErrorHandler.java:3)"],
    ])
    func aStackFrameIsNotTheError(lines: [String]) {
        #expect(ErrorLine.aboveTrace(in: ["starting"] + lines) == lines[0])
    }
}
