import Testing

@testable import HuntModel
@testable import HuntStories
@testable import HuntSearch

@Suite struct ShrinkerTests {
    private let profile = Profile(nodes: 3, settle: .seconds(10))
    private let story = Story(
        nodes: 3,
        requests: (1...40).map { ClientRequest(at: $0, value: "v\($0)", node: .leader) },
        faults: [.cut, .kill, .pause].map { Fault(kind: $0, at: 0, length: 500, titles: [.leader]) }
    )

    /// Plays a whole shrinking with four clusters.
    ///
    /// - Parameter breaches: in how many of four lives an attempt breaks the promise.
    private func shrink(
        _ story: Story,
        life: Duration = .milliseconds(100),
        foundAfter: Duration? = nil,
        breaches: (Attempt) -> Int
    )
        -> (result: Candidate, told: Duration?, ended: Duration, isUnfinished: Bool)
    {
        let breach = Breach(of: "equal", .convergence, "")
        var profile = profile
        profile.startTime = life * 0.8
        var shrinker = Shrinker(story, breach, took: life, lull: .zero, profile, foundAfter: foundAfter)
        var running: [(attempt: Attempt, end: Duration)] = []
        var lives = [story: 1]
        var time = Duration.zero
        var told: Duration?
        repeat {
            time += .milliseconds(100)
            shrinker.advance(to: time)
            for (attempt, end) in running where end <= time && shrinker.wants(attempt) {
                let isBroken = lives[attempt.story, default: 0] % 4 < breaches(attempt)
                lives[attempt.story, default: 0] += 1
                _ = shrinker.count(attempt, isBroken ? breach : nil, took: life)
            }
            running.removeAll { $0.end <= time || !shrinker.wants($0.attempt) }
            if told == nil, shrinker.isTimeToTell { told = time }
            while running.count < 4, let next = shrinker.next(beside: running.map(\.attempt)) {
                running.append((next, time + life))
            }
        } while !running.isEmpty
        return (shrinker.candidates[shrinker.result], told, time, shrinker.isUnfinished)
    }

    @Test func onlyWhatTheBreachNeedsRemains() throws {
        let (result, told, ended, _) = shrink(story) {
            $0.story.faults.contains { $0.kind == .kill }
                && Set($0.story.requests.map(\.value)).isSuperset(of: ["v7", "v33"]) ? 4 : 0
        }
        let text = "nodes 3\n0ms kill leader for 20ms\n7ms write v7 at leader\n33ms write v33 at leader\n"
        #expect(result.story.text(comments: []) == text)
        #expect(result.trial.lives == 10 && result.trial.breaches == 10)
        #expect(try #require(told) < ended)
    }

    @Test(arguments: [(100, false), (20_000, true)])
    func itKnowsWhetherTimeHasRunOut(milliseconds: Int, isUnfinished: Bool) {
        let end = shrink(story, life: .milliseconds(milliseconds)) {
            Set($0.story.requests.map(\.value)).isSuperset(of: ["v7", "v20", "v33"]) ? 4 : 0
        }
        #expect(end.isUnfinished == isUnfinished)
    }

    @Test func aSlowSeriesIsReducedToItsRestarts() {
        let faults = (0..<30).map {
            Fault(kind: $0 % 10 == 3 ? .kill : .pause, at: 100 * $0, length: 50, titles: [.node(1)])
        }
        let end = shrink(story.changed { $0.faults = faults }, life: .seconds(20)) {
            $0.story.faults.count(where: \.kind.kills) == 3 ? 4 : 0
        }
        #expect(end.result.story.stepCount <= 6 && end.result.strategies.contains(.restarts))
    }

    @Test func oneKillWithItsWritesIsPreferredToFourKillsWithout() {
        let kills = (0..<4).map { Fault(kind: .kill, at: 10 * $0, length: 5, titles: [.leader]) }
        let result = shrink(story.changed { $0.faults = kills }) {
            $0.story.faults.count == 4 || !$0.story.faults.isEmpty && $0.story.requests.count >= 30 ? 4 : 0
        }.result
        #expect(result.story.faults.count == 1)
    }

    @Test func theFirstAttemptHasNoFault() {
        let shrinker = Shrinker(story, Breach(of: "equal", .convergence, ""), took: .seconds(1), lull: .zero, profile)
        #expect(shrinker.next(beside: [])?.story == story.changed { $0.faults = [] })
    }

    @Test func aStoryThatFailsEveryTimeIsFinalEarly() {
        func end(foundAfter: Duration?) -> Duration {
            shrink(story, life: .seconds(2), foundAfter: foundAfter) { $0.story.faults.isEmpty ? 0 : 4 }.ended
        }
        #expect(end(foundAfter: .seconds(10)) <= .seconds(20) && end(foundAfter: nil) > .seconds(20))
    }

    @Test func aShorterStoryThatRepeatsBadlyIsRefused() {
        #expect(shrink(story) { $0.story.requests.count }.result.story.requests.count == 4)
    }

    @Test func theLifeThatFoundAStoryDoesNotCountAsARepeat() {
        let result = shrink(story) { _ in 0 }.result
        #expect(result.trial.breaches == 1)
        #expect(result.rate == .init(breaches: 0, of: result.trial.lives - 1))
    }

    @Test func aStoryThatNeverRepeatsWellStillGetsShorter() {
        let result = shrink(story, life: .seconds(1)) { $0.story.requests.contains { $0.value == "v33" } ? 2 : 0 }
            .result
        #expect(result.story.stepCount < 10 && result.trial.lives == 10)
    }

    @Test func aLuckyStoryWithADearBurstGetsRounds() throws {
        let story = try Story(parsing: "nodes 3\n0ms cut busiest for 20ms\n2ms write 6000 values at quietest and wait")
        let result = shrink(story, life: .seconds(20)) {
            $0.story.volume < 5_500 || $0.story.faults.isEmpty ? 0 : $0.story.rounds > 1 ? 4 : 2
        }.result
        #expect(result.story == story.inRounds && result.trial.breaches == 10)
    }

    @Test(arguments: [(1, 1), (3, 4), (20, 20)])
    func crashesInRoundsKeepOnlyTheRoundsThatTheyNeed(needed: Int, kept: Int) throws {
        let story = try Story(parsing: "nodes 3\nrounds 20\n0ms write 250 values at node-1 and wait\n1ms kill for 20ms")
        let end = shrink(story, life: .seconds(5)) { $0.story.rounds >= needed && $0.story.stepCount == 2 ? 4 : 0 }
        #expect(end.result.story.rounds == kept)
    }

    @Test(arguments: [
        ("node-2", "node-2"), ("follower-2", "follower-2"), ("busiest", "busiest"),
        ("caller", "leader follower-1 follower-2"),
    ])
    func theSlowDiskIsThatOfTheCrashingNode(victim: String, slow: String) throws {
        var profile = profile
        profile.hasLeader = true
        let story = try Story(
            parsing: "nodes 3\n0ms write 500 values at leader\n10ms kill \(victim) for 20ms after 1 rename state"
        )
        let faults = Candidate(story, by: []).widenings(profile).flatMap(\.story.faults)
        #expect(faults.filter { $0.kind == .disk }.flatMap(\.titles).map(\.word).joined(separator: " ") == slow)
    }

    @Test(arguments: [1, 2]) func aSlowDiskIsKeptInSpiteOfOneMiss(missedLife: Int) throws {
        let story = try Story(
            parsing: "nodes 3\n0ms write 500 values at node-1\n10ms kill caller for 20ms after 1 rename state"
        )
        var lives: [Story: Int] = [:]
        let result = shrink(story) { attempt in
            lives[attempt.story, default: 0] += 1
            let isSlow = attempt.story.faults.contains { $0.kind == .disk && $0.titles == [.node(3)] }
            return isSlow && lives[attempt.story] != missedLife ? 4 : 0
        }.result
        #expect(result.strategies.contains(.slowDisk) && result.trial.breaches >= 9)
    }

    @Test func aJoinStaysWhileAStepNamesItsNode() throws {
        let story = try Story(parsing: "nodes 3\n0ms join\n900ms write v77 at node-4 and wait")
        let result = shrink(story) { $0.story.requests.contains { $0.value == "v77" } ? 4 : 0 }.result
        #expect(try Story(parsing: result.story.text(comments: [])).faults.map(\.kind) == [.join])
    }

    @Test func aStoryThatNeedsTheShortenedWaitsIsNoFinding() {
        #expect(shrink(story, life: .seconds(1)) { $0.isProbe || $0.story == story ? 4 : 0 }.result.story == story)
    }

    @Test(arguments: [5, 12, 25]) func aSlowProgramGetsItsStoryAndItsEndInTime(seconds: Int) throws {
        let (result, told, ended, _) = shrink(story, life: .seconds(seconds)) { $0.story.faults.isEmpty ? 0 : 4 }
        #expect(result.story.faults.count == 1 && result.story.writeCount < story.writeCount)
        // With lives of 25 s the story is still long after a minute, and no repetition fits into the rest.
        #expect(seconds == 25 || result.repetitions.lives >= 4)
        #expect(try #require(told) < .seconds(45) && ended < .seconds(90))
    }

    @Test func theFirstGuessHasTheWitnessesAndTheNearestFault() throws {
        let long = try Story(
            parsing: """
                nodes 3
                0ms kill node-1 for 50ms
                10ms write v1 at node-1
                900ms write v2 at node-1
                3000ms cut node-2 for 200ms
                3010ms write v3 at node-1
                3100ms read at node-2
                5000ms pause node-3 for 50ms
                """
        )
        let witnesses = [0, 2, 3].map { place in
            var witness = call(0...1, write: "v1")
            witness.step = long.requests[place]
            return witness
        }
        let guesses = long.guesses(from: Breach(of: "register", .safety, "", witnesses: witnesses))
        let text =
            "nodes 3\n0ms write v1 at node-1\n100ms cut node-2 for 200ms\n110ms write v3 at node-1\n200ms read at node-2\n"
        #expect(guesses.first?.text(comments: []) == text)
    }

    @Test func orderedGuessesPutTheWitnessBesideAMessage() throws {
        let lucky = try Story(
            parsing: "nodes 3\n0ms cut leader for 60ms\n20ms write v1 at leader\n70ms write v2 at leader"
        )
        var witness = call(0...1, write: "v2")
        witness.step = lucky.requests[1]
        let breach = Breach(of: "acknowledged", .convergence, "", witnesses: [witness])
        var profile = profile
        profile.countLife(with: broadcast("COPY", from: 1))
        let guesses = lucky.orderedGuesses(from: breach, profile)
        #expect(
            guesses.map { $0.text(comments: []) } == [
                "nodes 3\n0ms cut leader for 60ms on 1 COPY and wait 1120ms\n0ms write v2 at leader\n",
                "nodes 3\n0ms cut leader for 60ms\n20ms write v1 at leader\n"
                    + "60ms hold for 100ms on 1 COPY and wait 1120ms\n61ms write v2 at leader\n",
            ]
        )
    }

    @Test func aWriteOvertakesAHeldDatagramInPlaceOfALuckyReordering() throws {
        let lucky = try Story(parsing: "nodes 3\n0ms reorder by 30% for 60ms\n20ms write v1 at node-2")
        var witness = call(0...1, write: "v1")
        witness.step = lucky.requests[0]
        var profile = profile
        profile.traffic = .datagrams
        let breach = Breach(of: "acknowledged", .convergence, "", witnesses: [witness])
        let text = "nodes 3\n0ms hold for 100ms on 1 * from node-2 and wait 1120ms\n1ms write v1 at node-2\n"
        #expect(lucky.orderedGuesses(from: breach, profile).first?.text(comments: []) == text)
    }

    @Test func aLuckyRaceIsPlayedInRounds() throws {
        let race = try Story(parsing: "nodes 3\n0ms race for 1s on 1 VOTE then first to second")
        #expect(shrink(race) { $0.story.faults == race.faults ? $0.story.rounds : 0 }.result.story.rounds == 4)
    }

    @Test func aSeriesShrinksToItsOneFault() {
        var profile = profile
        profile.startTime = .seconds(1)
        var draw = StoryDraw(profile, seed: "1")
        let series = draw.series()
        let culprit = series.faults[series.faults.count / 2].kind
        let short = shrink(series) { $0.story.faults.contains { $0.kind == culprit } ? 4 : 0 }.result.story
        #expect(series.faults.count > 8 && short.faults.map(\.kind) == [culprit] && short.requests.isEmpty)
    }
}
