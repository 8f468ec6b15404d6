import ClusterFiles
import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import CommandKit
@testable import Send

@Suite struct TransactionSpreadTests {
    private static let id = "93a23971a914e5eacbf0a8d25154cda309c3c1c72fbb9914d47c60f3cb681588"
    private static let text = #"{"type":"TRANSACTION","data":{"hello":"world"}}"#

    private func message(
        _ from: Int,
        _ to: Int,
        after microseconds: Int,
        _ text: String = text,
        delay: Double = 0,
        isLost: Bool = false,
        bytes: Int? = nil
    ) -> MessageEvent {
        .message(
            NodeMessage(
                cursor: 1,
                time: "2026-11-21T10:34:01.\(100_000 + microseconds)Z",
                from: "node-\(from)",
                to: "node-\(to)",
                type: "TRANSACTION",
                bytes: bytes ?? text.utf8.count,
                text: text,
                isLost: isLost,
                delaySeconds: delay
            )
        )
    }

    private func spread(_ messages: MessageEvent...) -> TransactionSpread {
        var spread = TransactionSpread(of: Array(#"{"hello":"world"}"#.utf8), id: Self.id, from: "node-1")
        for message in messages { spread.add(message) }
        return spread
    }

    private func status(_ peers: [[Int]], states: [Int: NodeState] = [:], isConverged: Bool = false) -> ClusterStatus {
        let nodes = peers.enumerated().map { index, peers in
            var node = NodeStatus(
                name: "node-\(index + 1)",
                state: states[index + 1] ?? .ready,
                port: 4001 + index,
                isPublic: true,
                directory: ""
            )
            node.peers = peers.map { "node-\($0)" }
            node.transactions = 1
            return node
        }
        let mesh = MeshStatus(isFormed: true, isConverged: isConverged, links: 0, linksExpected: 0)
        return ClusterStatus(name: "mesh", directory: "", supervisor: nil, mesh: mesh, nodes: nodes)
    }

    private func lines(_ spread: TransactionSpread, _ status: ClusterStatus) -> [String] {
        SpreadReport(spread, Reach(status, from: "node-1")).lines(Style(hasColours: false), width: 60)
    }

    // MARK: Messages

    @Test func theFirstArrivalCountsAndNotTheFirstReport() {
        let spread = spread(
            message(3, 2, after: 90),
            message(1, 2, after: 20, delay: 0.05),
            message(1, 3, after: 10),
            message(1, 4, after: 5, isLost: true)
        )
        #expect(spread.steps["node-2"]?.from == "node-3")
        #expect(spread.steps["node-3"]?.from == "node-1")
        #expect(!spread.has("node-4"))
    }

    @Test func theSameTransactionInAnotherNotationIsRecognised() {
        let own = #"{ "data": {"hello" : "w\u006Frld"}, "type": "TRANSACTION" }"#
        #expect(spread(message(1, 2, after: 0, own)).has("node-2"))
        #expect(!spread(message(1, 2, after: 0, #"{"type":"TRANSACTION","data":{"hello":"you"}}"#)).has("node-2"))
        #expect(!spread(message(1, 2, after: 0, "no JSON")).has("node-2"))
    }

    @Test func theBeginningOfALongTransactionIsEnough() {
        let data = #"{"z":1,"a":"\#(String(repeating: "x", count: 5_000))"}"#
        let canonical = #"{"a":"\#(String(repeating: "x", count: 5_000))","z":1}"#
        let spaced = #"{"z": 1, "a": "\#(String(repeating: "x", count: 5_000))"}"#
        for (text, isKnown) in [(data, true), (canonical, true), (spaced, true), (#"{"b":"# + canonical, false)] {
            var spread = TransactionSpread(of: Array(data.utf8), id: "", from: "node-1")
            let whole = #"{"type":"TRANSACTION","missed":true,"data":\#(text)}"#
            spread.add(message(1, 2, after: 0, String(whole.prefix(4_096)), bytes: whole.utf8.count))
            #expect(spread.steps["node-2"]?.isCatchingUp == (isKnown ? true : nil))
            #expect(spread.hasComparedBeginnings == isKnown)
        }
    }

    // MARK: The mesh

    @Test func whatNoLinkLeadsToIsNotWaitedFor() {
        let reach = Reach(status([[2], [1], [4], [3], []], states: [5: .paused]), from: "node-1")
        #expect(reach.nodes == ["node-1", "node-2"])
        #expect(reach.others.map(\.reason) == ["no link leads there", "no link leads there", "paused"])
    }

    // MARK: Output

    @Test func theTreeShowsWhoHadItFromWhom() {
        let spread = spread(
            message(1, 2, after: 0, delay: 0.05),
            message(1, 3, after: 80),
            message(3, 4, after: 25_000)
        )
        #expect(
            lines(spread, status([[2, 3], [1], [1, 4], [3]])) == [
                "node-1           0 ms  ●", "├─ node-3     0.08 ms  ●", "│  └─ node-4    25 ms             ●",
                "└─ node-2       50 ms  ━━━━━━━━━━━━━━━━━━━━━●  delayed 50 ms", "", "all 4 nodes have it after 50 ms",
            ]
        )
    }

    @Test func whoeverLacksItIsNamed() {
        let (spread, status) = (spread(message(1, 2, after: 0)), status([[2, 3], [1], [1]]))
        #expect(lines(spread, status).suffix(3) == ["node-3        –  lacks it", "", "2 of 3 nodes have it"])
        let failure = SpreadReport(spread, Reach(status, from: "node-1")).failure(NodeLabels())
        #expect(failure?.exitCode == .timedOut)
        #expect(failure?.message == "timed out: node-3 lacks the transaction")
    }

    @Test func anOldTransactionDoesNotSpread() {
        let status = status([[2], [1]], isConverged: true)
        let report = SpreadReport(spread(), Reach(status, from: "node-1"), isDuplicate: true)
        #expect(
            report.lines(Style(hasColours: false), width: nil).suffix(3) == [
                "node-2     –  had it before", "", "all 2 nodes had it before",
            ]
        )
        #expect(SpreadReport(spread(), Reach(status, from: "node-1")).failure(NodeLabels()) == nil)
    }

    @Test func anArrivalThatNobodySawHasNoTime() {
        for spread in [spread(), spread(message(1, 2, after: 0))] {
            let lines = lines(spread, status([[2, 3], [1], [1]], isConverged: true))
            #expect(lines.last == "all 3 nodes have it, after an unknown time")
        }
    }

    /// Messages may be missing, so that two nodes seem to have the transaction from each other.
    @Test func everyNodeIsShownOnce() {
        let spread = spread(message(2, 3, after: 10), message(3, 2, after: 20), message(4, 5, after: 30))
        let lines = lines(spread, status([[2, 3, 4, 5], [1], [1], [1], [1]]))
        for node in 1...5 { #expect(lines.count { $0.contains("node-\(node) ") } == 1, "\(lines)") }
    }
}
