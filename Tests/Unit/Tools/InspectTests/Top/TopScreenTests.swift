import Basics
import ControlAPI
import Posix
import TestSupport
import Testing

@testable import CommandKit
@testable import Inspect

@Suite struct TopScreenTests {
    private func lines(_ state: TopState, _ columns: Int, _ rows: Int, colours: Bool = false) -> [String] {
        TopScreen(state, size: Terminal.Size(columns: columns, rows: rows), style: Style(hasColours: colours)).lines
    }

    /// A state with messages, pressed keys and figures.
    private func state(nodes: Int, _ keys: Key...) -> TopState {
        var state = TopState(clusterStatus(of: nodes), at: .origin)
        for number in 2...max(2, min(nodes, 90)) { state.take(.message(topMessage(1, number))) }
        state.endPeriod(at: .origin + .seconds(1))
        for key in keys { _ = state.press(key) }
        return state
    }

    @Test(arguments: [1, 10, amount(quick: 60, full: 200)], [1, 2, 3, 9, 10, 24, 60])
    func everyWindowIsFilledAndNeverExceeded(nodes: Int, rows: Int) {
        for key in [Key.end, .character("l"), .character("b"), .character("m"), .character("?"), .character("/")] {
            let state = state(nodes: nodes, key)
            for columns in [20, 40, 80, 200] {
                let lines = lines(state, columns, rows)
                #expect(lines.count == rows)
                if columns >= 80 { #expect(lines.allSatisfy { $0.count <= columns }, "\(lines)") }
            }
        }
    }

    @Test func atTheUsualSizeTheMainFiguresAreThere() {
        let lines = lines(state(nodes: 10), 80, 24)
        #expect(lines[0].hasPrefix("mesh  ● formed  ● converged  10 nodes ready  45 of 45 links"))
        #expect(lines[0].hasSuffix(" 9 messages/s"))
        for heading in ["NODE", "STATE", "PEERS", "IN/s", "OUT/s", "CPU", "TRANSACTIONS", "RESTARTS"] {
            #expect(lines[1].contains(heading))
        }
        #expect(lines[2].hasPrefix("▸ node-1   ready"))
        #expect(lines[11].hasPrefix("  node-10  ready"))
        #expect(lines[12].hasPrefix("── messages ──") && lines[12].hasSuffix(" node-1: port 4001, pid 101 ──"))
        #expect(lines[21].contains("node-1  → node-10"))
        #expect(lines[23].hasSuffix("? help  q quit"))
    }

    @Test func nodesWithoutPoolsHaveNoColumnOfTransactions() {
        var status = clusterStatus(of: 3)
        status.hasPools = false
        for index in status.nodes.indices { status.nodes[index].transactions = nil }
        let headings = lines(TopState(status, at: .origin), 120, 24)[1]
        #expect(headings.contains("PEERS") && !headings.contains("TRANSACTIONS"))
    }

    @Test func linksShowTheirBytesAndRatesTheBusiestFirst() {
        func status(at seconds: Double, sent: Int) -> ClusterStatus {
            var status = clusterStatus(of: 2)
            status.hasPools = false
            status.supervisor = .init(pid: 1, version: Version.current, uptimeSeconds: seconds)
            for index in status.nodes.indices { status.nodes[index].traffic = PeerTraffic() }
            status.nodes[0].traffic?["node-2"] = ByteCounts(sent: 5, received: 700)
            status.nodes[1].traffic?["node-1"] = ByteCounts(sent: sent, received: 5)
            return status
        }
        var state = TopState(status(at: 1, sent: 100), at: .origin)
        state.take(status(at: 3, sent: 900))
        _ = state.press(.character("b"))
        let lines = lines(state, 80, 24).map { $0.split(separator: " ").joined(separator: " ") }
        #expect(lines[0].hasPrefix("mesh ● formed 2 nodes ready"))
        #expect(lines[1].contains("RECEIVED SENT") && lines[2].contains("700 B 5 B"))
        #expect(lines[6].hasPrefix("node-2 node-1 400 B 900 B 700 B ■"))
        #expect(lines[7] == "node-1 node-2 0 B 5 B 5 B")
        state.take(status(at: 5, sent: 800))
        #expect(state.links.links.map(\.bytesPerSecond) == [nil, 0], "a count has begun anew")
    }

    @Test func digestsTakeOnlyTheRowsThatAreLeft() {
        var state = state(nodes: 3)
        var digest = topMessage(3, 2)
        digest.type = "DIGEST"
        for _ in 0..<3 * TopState.maxLines { state.take(.message(digest)) }
        let lines = lines(state, 80, 24)
        #expect(lines.filter { $0.contains("node-1 → ") }.count == 2)
        #expect(lines.filter { $0.contains("DIGEST") }.count == 15)
    }

    @Test func theChosenNodeIsAlwaysSeen() {
        let count = amount(quick: 40, full: 200)
        var state = state(nodes: count)
        for _ in 0..<count {
            let name = state.chosen?.name ?? ""
            #expect(lines(state, 80, 24).contains { $0.hasPrefix("▸ \(name) ") })
            _ = state.press(.down)
        }
        let shown = " \(count - 11)–\(count) of \(count) nodes "
        #expect(lines(state, 80, 24).contains { $0.contains("── messages ") && $0.contains(shown) })
    }

    @Test func whatIsWrongIsSeenFirst() {
        var state = state(nodes: 3)
        state.daemonIsLost(nil, at: .origin)
        #expect(lines(state, 80, 24)[0] == "mesh  ○ no daemon is running; start it again with: supervisor up")
        state = self.state(nodes: 3, .character("/"), .character("z"), .enter)
        #expect(lines(state, 80, 24).contains { $0.contains(#" 0 nodes with "z" "#) })
        #expect(lines(state, 80, 24).contains("  no node's name or state has \"z\""))
    }

    @Test func coloursTakeNoRoom() {
        let state = state(nodes: 12)
        let coloured = lines(state, 100, 30, colours: true)
        let plain = coloured.map { $0.replacing(/\u{1B}\[\d+m/, with: "") }
        #expect(plain != coloured)
        #expect(plain.map { Screen.fit($0, in: 100) } == lines(state, 100, 30).map { Screen.fit($0, in: 100) })
    }

    @Test func barsShowEachFigureButZero() {
        #expect(TopScreen.bars([0, 1, 16, 64], peak: 64) == String(repeating: " ", count: 17) + "▂▅█")
        #expect(TopScreen.bars([0.001], peak: 1_000).last == "▁")
        #expect(TopScreen.bars([], peak: 0) == String(repeating: " ", count: Activity.historyLength))
    }
}
