import Testing

@testable import Supervisor

@Suite struct BuildOutputsTests {
    @Test func aFileThatEachBuildWritesCausesOneMoreAndThenNone() {
        var outputs = BuildOutputs()
        let rounds = (1...3).map { _ in outputs.missedSaves(among: ["version.go", "count"]) { _ in false } }
        #expect(rounds == [["version.go"], [], []])
    }

    @Test func aFileThatTheUserHasSavedIsNeverTakenForOutput() {
        var outputs = BuildOutputs()
        _ = outputs.saves(among: ["main.c"]) { _ in false }
        #expect((1...5).allSatisfy { _ in outputs.missedSaves(among: ["main.c"]) { _ in false } == ["main.c"] })
    }

    @Test func aFileThatNodesGoOnWritingIsGivenUp() {
        var outputs = BuildOutputs()
        let rounds = (1...4).map { _ in
            let saves = outputs.saves(among: ["heartbeat", "main.c"]) { _ in false }
            outputs.built(for: saves, hadEffect: false)
            return saves.count
        }
        #expect(rounds == [2, 2, 2, 1])
    }
}
