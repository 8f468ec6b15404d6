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
        outputs.noteSaves(in: change(["main.c"], to: 0))
        #expect((1...2).map { _ in outputs.missedSaves(in: change(["main.c"], to: 1)).count } == [1, 0])
    }

    @Test func savesDuringSeveralBuildsCountUntilTheUserIsTold() {
        var outputs = BuildOutputs()
        #expect((1...6).map { outputs.missedSaves(in: change(["main.c"], to: $0)).count } == [1, 1, 1, 1, 0, 0])
        #expect(outputs.givenUp == ["main.c"])
    }

    @Test func aTrackedFileIsNoOutputWhateverItsName() {
        var outputs = BuildOutputs()
        var during = change(["page.tmpl", "count"], to: 0)
        during.certain = ["page.tmpl"]
        #expect(outputs.missedSaves(in: during) == ["page.tmpl"])
    }
}
