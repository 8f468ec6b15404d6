import Basics
import ControlAPI
import Testing
import WireModel

@testable import DaemonNetwork

@Suite struct LinkHistoryTests {
    private var history = LinkHistory()
    private let ends = LinkHistory.Ends(from: "node-1", to: "node-2")

    private func at(_ seconds: Int) -> Instant { .origin + .seconds(seconds) }

    /// Closes a connection at second 10.
    private mutating func close(
        _ form: StreamProtocol?,
        openedAt: Int = 0,
        by cause: LinkHistory.Cause? = nil,
        mutual: Bool = true
    ) {
        let connection = LinkHistory.Connection(ends: ends, openedAt: at(openedAt), form: form)
        history.closed(connection, by: cause, isReverseOpen: mutual, now: at(10))
    }

    private func finding(isReverseOpen: Bool = false) -> String? {
        history.finding(about: ends, isReverseOpen: isReverseOpen, now: at(40))?.plain
    }

    @Test mutating func onlyRequestsLingerAndNotForEver() {
        close(nil, openedAt: 10)
        close(.webSocket, openedAt: 10)
        close(.bytes)
        close(.http, by: .partition)
        #expect(!history.lingers(ends))
        close(.lines, openedAt: 10)
        let expired = [19, 20].map { second in history.expire(now: at(second)) { _ in false } }
        #expect(expired == [[], [ends]])
    }

    @Test mutating func aLossIsToldWithItsTimeItsCauseAndTheLastDial() {
        close(.webSocket, by: .partition)
        #expect(
            finding() == "node-1 lost its connection to node-2 30 s ago in a partition, and has not dialled it since"
        )
        history.dialled(ends, now: at(15))
        #expect(finding()?.hasSuffix("last dialled it 25 s ago") == true)
        history.disturbed("node-2", now: at(39))
        #expect(finding() == nil)
    }

    @Test(arguments: [true, false]) mutating func anExitIsTheCauseWhicheverIsSeenFirst(exitFirst: Bool) {
        if exitFirst { history.exited("node-2", now: at(10)) }
        close(.webSocket)
        if !exitFirst { history.exited("node-2", now: at(10)) }
        #expect(finding()?.contains("when node-2 exited") == true)
        history.exited("node-1", now: at(20))
        #expect(finding() == nil)
    }

    @Test mutating func programsThatShareOneConnectionAreNotOneWay() {
        close(.webSocket)
        #expect(finding(isReverseOpen: true) == nil)
        close(.webSocket, by: .fault, mutual: false)
        #expect(finding(isReverseOpen: true) == nil)
        close(.webSocket, by: .fault)
        #expect(finding(isReverseOpen: true)?.hasSuffix("the other direction, from node-2 to node-1, is open") == true)
        history.spoke(ends)
        #expect(finding(isReverseOpen: true) == nil)
    }
}
