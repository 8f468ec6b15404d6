import Basics
import ClusterConfig
import ControlAPI
import Testing

@testable import ClusterFiles

@Suite final class WatchModeStateTests {
    private var state = WatchModeState(Layout(directory: "/p"))
    private var comparison = Comparison(
        file: "cluster.yaml",
        configuredNodes: 1,
        template: "none",
        build: ["make"],
        buildSeconds: 1
    )

    private func change(_ name: String, to content: Int = 0, _ evidence: FileEvidence = [])
        -> WatchModeState.ChangedFiles
    {
        ["/p/\(name)": (evidence, Fingerprint(text: "\(content)"), false)]
    }

    private func look(at changes: WatchModeState.ChangedFiles, gone: [String] = []) -> WatchModeState.Step {
        state.looked(at: changes, comparison, gone: gone, hasMissedSaves: false)
    }

    /// Returns how many files call for another build.
    private func build(changing changes: WatchModeState.ChangedFiles = [:], succeeds: Bool = true) -> Int {
        state.built(with: ["make"], succeeded: succeeds)
        return state.missedSaves(among: changes).count
    }

    /// Returns how many of these changes of a file cause a round.
    private func rounds(_ count: Int, of name: String, _ evidence: FileEvidence = [], pause: Int, restarts: Bool = true)
        -> Int
    {
        comparison.paths = ["/p/\(name)"]
        return (1...count).count { round in
            guard look(at: change(name, to: round, evidence)) != .wait else { return false }
            let time = Instant.origin + .seconds(round * pause)
            state.updated(during: time...time, hasStartedNodes: restarts)
            return true
        }
    }

    @Test func aSourceIsBuiltAndAnArtefactOnlyRestarts() {
        _ = build()
        comparison.nodes = [.init(name: "node-1")]
        comparison.nodes[0].outOfDate = ["app.jar"]
        #expect(["app.jar", "main.c"].map { look(at: change($0)) } == [.update, .build])
        _ = build(succeeds: false)
        #expect(["app.jar", "main.c"].map { look(at: change($0)) } == [.wait, .build])
    }

    @Test(arguments: [false, true]) func aDeletedProgramIsBuiltOnce(isDeletedDuringUpdate: Bool) {
        _ = build()
        comparison.nodes = [.init(name: "node-1")]
        comparison.nodes[0].outOfDate = ["app.jar"]
        if isDeletedDuringUpdate { state.compared(comparison) }
        #expect(look(at: change("app.jar"), gone: ["/p/app.jar"]) == .build)
        _ = build()
        #expect(look(at: [:], gone: ["/p/app.jar"]) == .wait)
    }

    @Test func codeThatEachBuildWritesAlikeCausesOneMoreBuild() {
        let written = change("parser.c").merging(change("count")) { first, _ in first }
        #expect((1...3).map { _ in build(changing: written) } == [1, 0, 0])
    }

    @Test func aSourceThatTheBuildFormatsCausesNoLoop() {
        _ = look(at: change("main.c"))
        #expect((1...2).map { _ in build(changing: change("main.c", to: 1)) } == [1, 0])
    }

    @Test func savesDuringSeveralBuildsCountUntilTheUserIsTold() {
        #expect((1...6).map { build(changing: change("page.tmpl", to: $0, .tracked)) } == [1, 1, 1, 1, 0, 0])
        #expect(state.notes == ["changes to page.tmpl no longer start a build, because each build changes this file"])
    }

    @Test(arguments: [(1, true, 5), (10, false, 5), (10, true, 8)])
    func onlyRoundsThatComeAtOnceOrChangeNothingAreALoop(pause: Int, restarts: Bool, expected: Int) {
        #expect(rounds(8, of: "state.json", pause: pause, restarts: restarts) == expected)
        #expect(state.notes.map { $0.hasPrefix("no longer") } == [expected == 5])
    }

    @Test func quickSavesOfTrackedFilesInTurnsAreNoLoop() {
        #expect((1...60).allSatisfy { rounds(1, of: "\($0 % 2).conf", .tracked, pause: 1) == 1 })
    }

    @Test func aTrackedFileCountsAgainWhenItChangesWithoutARestart() {
        #expect([21, 1].map { rounds($0, of: "my.cnf", .tracked, pause: 1) } == [20, 1])
    }
}
