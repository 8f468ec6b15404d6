import Basics
import Testing

@testable import Supervisor

@Suite struct EchoLoopTests {
    @Test(arguments: [(1, true, true), (10, false, true), (10, true, false)])
    func onlyRoundsThatComeAtOnceOrChangeNothingAreALoop(pause: Int, hadEffect: Bool, isLoop: Bool) {
        var loop = EchoLoop()
        let announced = (1...8).flatMap { round in
            let time = Instant.origin + .seconds(round * pause)
            return loop.noteRound(causedBy: ["state.json"], during: time...time, hadEffect: hadEffect)
        }
        #expect(announced == (isLoop ? ["state.json"] : []))
    }

    @Test func aFileThatKeepsCausingSlowRoundsIsPointedOutOnce() {
        var loop = EchoLoop()
        for minute in 1...7 {
            let time = Instant.origin + .seconds(60 * minute)
            _ = loop.noteRound(causedBy: ["state.json"], during: time...time, hadEffect: true)
            #expect(loop.doubtful == (minute == 5 ? ["state.json"] : []))
        }
    }

    @Test func likelyDataIsSetAsideWhateverThePause() {
        var loop = EchoLoop()
        for minute in 1...5 {
            let time = Instant.origin + .seconds(60 * minute)
            _ = loop.noteRound(causedBy: ["state.bin"], likelyData: ["state.bin"], during: time...time, hadEffect: true)
        }
        #expect(loop.setAside == ["state.bin"])
    }

    @Test func aTrackedFileCountsAgainWhenItChangesWithoutARestart() {
        var loop = EchoLoop()
        for _ in 1...20 {
            _ = loop.noteRound(
                causedBy: ["my.cnf"],
                tracked: ["my.cnf"],
                during: Instant.origin...Instant.origin,
                hadEffect: true
            )
        }
        loop.noteChanges(ofTracked: ["my.cnf"])
        #expect(loop.setAside == ["my.cnf"])
        loop.noteChanges(ofTracked: ["my.cnf"])
        #expect(loop.setAside == [])
    }
}
