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

    @Test func withoutTimeTheStoryStays() {
        #expect(shrunk(by: Program(hasTime: false) { _ in 4 }) == story)
    }
}
