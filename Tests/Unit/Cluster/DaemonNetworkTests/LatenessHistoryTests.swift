import Basics
import ControlAPI
import Testing

@testable import DaemonNetwork

@Suite struct LatenessHistoryTests {
    private func messages(_ count: Int, late: Int, over latency: Int = 10) -> Lateness {
        var lateness = Lateness()
        for _ in 0..<count { lateness.count(excess: .milliseconds(late), over: .milliseconds(latency)) }
        return lateness
    }

    @Test func aTimeThatNoDurationCanHoldIsRefused() {
        let document = #"{"messages":1,"late":1,"late_seconds":1e300}"#
        #expect(throws: DocumentError.self) { try Lateness(parsing: document.utf8) }
    }

    @Test func smallOrRareLatenessIsNoTrouble() {
        #expect(messages(100, late: 2).late == 0)
        #expect(messages(100, late: 5, over: 100).late == 0)
        #expect(messages(1, late: 30).complaint == nil)
        var rare = messages(100, late: 0)
        rare.add(messages(5, late: 30))
        #expect(rare.complaint == nil)
    }

    @Test func theNoteEndsWithTheTroubleAndTheFiguresStay() {
        var history = LatenessHistory()
        history.reported(messages(30, late: 0), now: .origin)
        let before = history.total
        history.reported(messages(10, late: 30), now: .origin)
        #expect(
            history.notes(now: .origin).first?.plain.contains("25 % of the messages came late, by about 30 ms") == true
        )
        #expect(history.notes(now: .origin + .seconds(5)) == [])
        #expect(history.total.since(before) == messages(10, late: 30))
        #expect(before.since(history.total) == before)
    }
}
