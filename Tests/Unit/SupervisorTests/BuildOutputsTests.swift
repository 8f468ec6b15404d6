import ClusterFiles
import Testing

@testable import Supervisor

@Suite struct BuildOutputsTests {
    private func change(_ paths: Set<String>, to content: Int) -> SourceWatch.Change {
        SourceWatch.Change(sources: paths, content: { _ in Fingerprint(text: "\(content)") })
    }

    @Test func aFileThatEachBuildWritesAlikeCausesOneMoreBuild() {
        var outputs = BuildOutputs()
        let rounds = (1...3).map { _ in outputs.missedSaves(in: change(["parser.c", "count"], to: 0)) }
        #expect(rounds == [["parser.c"], [], []])
    }

    @Test func aSourceThatTheBuildFormatsCausesNoLoop() {
        var outputs = BuildOutputs()
        _ = outputs.saves(in: change(["main.c"], to: 0))
        #expect((1...2).map { _ in outputs.missedSaves(in: change(["main.c"], to: 1)).count } == [1, 0])
    }

    @Test func savesDuringSeveralBuildsCountUntilTheUserIsTold() {
        var outputs = BuildOutputs()
        #expect((1...6).map { outputs.missedSaves(in: change(["main.c"], to: $0)).count } == [1, 1, 1, 1, 0, 0])
        #expect(outputs.givenUp == ["main.c"])
    }

    @Test func filesThatNodesGoOnWritingAreGivenUp() {
        var outputs = BuildOutputs()
        let rounds = (1...11).map { round in
            let saves = outputs.saves(in: change(["heartbeat", "nodes.conf", "main.c"], to: round))
            outputs.built(for: saves, hadEffect: false)
            return saves.count
        }
        #expect(rounds == [3, 3, 3, 2, 2, 2, 2, 2, 2, 2, 1])
    }
}
