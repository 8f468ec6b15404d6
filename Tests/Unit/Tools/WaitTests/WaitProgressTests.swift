import Basics
import Testing

@testable import Wait

@Suite struct WaitProgressTests {
    @Test func aLongWaitSaysEachChangeOnceAndLeavesTheEndToTheFailure() {
        var progress = WaitProgress(since: .origin, until: .origin + .seconds(30), isWatched: false)
        let looks = [(4, ["a"]), (5, ["a"]), (6, ["b"]), (11, ["a"]), (12, ["a", "b", "c", "d"]), (30, ["e"])]
        let notes = looks.map { second, missing in progress.note(on: missing, now: .origin + .seconds(second)) }
        #expect(notes == [nil, "still waiting: a", nil, nil, "still waiting: a; b; c; and more", nil])
    }
}
