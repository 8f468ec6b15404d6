import Testing

@testable import HuntModel

@Suite struct ShrinkerTests {
    private struct Program: Laboratory {
        var hasTime = true
        /// In how many of four lives a story breaks the promise.
        let breaches: (Story) -> Int

        func firstBreaking(of stories: inout [Story]) -> (story: Story, breach: Breach)? {
            stories = Array(stories.drop { breaches($0) == 0 })
            return stories.isEmpty ? nil : (stories.removeFirst(), Breach(of: "equal", .convergence, ""))
        }

        func breaks(_ story: Story, atLeast needed: Int, of lives: Int) -> Bool { breaches(story) >= needed }
    }

    private let story = Story(
        nodes: 3,
        requests: (1...40).map { ClientRequest(at: $0, value: "v\($0)", node: .leader) },
        faults: [.cut, .kill, .pause].map { Fault(kind: $0, at: 0, length: 500, roles: [.leader]) }
    )

    private func shrunk(by program: Program, isStrict: Bool = true) -> Story {
        var shrinker = Shrinker(program, isStrict: isStrict)
        return shrinker.shrink((story, Breach(of: "equal", .convergence, ""))) { _ in }
    }

    @Test func onlyWhatTheBreachNeedsRemains() {
        let program = Program { story in
            story.faults.contains { $0.kind == .kill }
                && Set(story.requests.map(\.value)).isSuperset(of: ["v7", "v33"]) ? 4 : 0
        }
        let text = "nodes 3\n0ms kill leader for 20ms\n7ms write v7 at leader\n33ms write v33 at leader\n"
        #expect(shrunk(by: program).text(comments: []) == text)
    }

    @Test func aShorterStoryThatRepeatsBadlyIsRefused() {
        let program = Program { min(4, $0.requests.count) }
        #expect(shrunk(by: program).requests.count == 4)
        #expect(shrunk(by: program, isStrict: false).requests.count == 2)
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
        let guesses = lucky.orderedGuesses(from: breach, types: ["COPY"], mayHold: true, timeout: 900)
        #expect(
            guesses.map { $0.text(comments: []) } == [
                "nodes 3\n0ms cut leader for 60ms on 1 COPY and wait 900ms\n0ms write v2 at leader\n",
                "nodes 3\n0ms cut leader for 60ms\n20ms write v1 at leader\n"
                    + "60ms hold for 100ms on 1 COPY and wait 900ms\n61ms write v2 at leader\n",
            ]
        )
    }

    @Test func aLuckyRaceIsPlayedInRounds() throws {
        let race = try Story(parsing: "nodes 3\n0ms race for 1s on 1 VOTE then first to second")
        var shrinker = Shrinker(Program { $0.rounds }, isStrict: true)
        #expect(shrinker.firstSteady(of: [race]) { $0.steadier(using: [], tempo: 60) }?.story.rounds == 4)
    }

    @Test func aSeriesShrinksToItsOneFault() {
        var generator = StoryGenerator(seed: 1, nodes: 3)
        generator.tempo = 1_000
        let series = [generator.next(), generator.next()][1]
        let culprit = series.faults[series.faults.count / 2].kind
        var shrinker = Shrinker(Program { $0.faults.contains { $0.kind == culprit } ? 4 : 0 }, isStrict: true)
        let short = shrinker.shrink((series, Breach(of: "equal", .convergence, ""))) { _ in }
        #expect(series.faults.count > 8 && short.faults.map(\.kind) == [culprit] && short.requests.isEmpty)
    }

    @Test func withoutTimeTheStoryStays() {
        #expect(shrunk(by: Program(hasTime: false) { _ in 4 }) == story)
    }
}
