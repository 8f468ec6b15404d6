import ClusterConfig
import ClusterFiles
import Basics
import ControlAPI
import JSON
import Posix
import Supervision
import TestSupport
import Testing

@testable import CommandKit
@testable import Inspect

@Suite struct NodeLabelsTests {
    private let shop = Self.labels("db", "web", "web")

    private static func labels(_ roles: String..., hosts: [Int: String] = [:]) -> NodeLabels {
        let nodes = zip(1..., roles).map { number, role in
            let index = roles.prefix(number).count { $0 == role }
            return (NodeName(number), NodeAliases(role: NodeRole(role, index: index), hostName: hosts[number]))
        }
        return NodeLabels(Dictionary(uniqueKeysWithValues: nodes))
    }

    @Test func aFailureHasLabelsExceptInWhatItQuotes() throws {
        var status = clusterStatus(of: 3)
        status.nodes[1].state = .failed
        status.nodes[1].reason = "cannot reach \(node: "node-1")"
        status.nodes[1].lastExit = LastExit(.code(1), at: "")
        status.nodes[1].lastExit?.explanation = LastExit.Explanation("node-1 is away", advice: nil)
        let failure = try #require(Shortfall(status).failedNodes).prefixed(with: "seed 1")
        #expect(failure.message.plain == "seed 1: node-2 failed: cannot reach node-1\n    node-1 is away")
        #expect(failure.message.text(with: shop) == "seed 1: web-1 failed: cannot reach db\n    node-1 is away")
        #expect(failure.advice?.text(with: shop).hasPrefix("Find out why with: supervisor logs web-1\n") == true)
    }

    @Test func aTimeoutHasLabelsInEachLine() {
        var status = clusterStatus(of: 3)
        status.nodes[2].state = .starting
        let message = Shortfall(status).timeout(after: "the restart of \(node: "node-1")").message.text(with: shop)
        #expect(message.hasPrefix("timed out: the mesh has not formed after the restart of db; "))
        #expect(message.contains("\n  web-2 is starting"))
        #expect(!message.contains("node-"))
    }

    @Test func aSavedRunKeepsTheLabelledTexts() {
        let note = (Sentence.node("node-1") + " is slow").labelled(with: shop)
        var status = clusterStatus(of: 3)
        status.notes = [note]
        var run = SavedRun()
        run.add(ClusterEvent(cursor: 1, time: "", kind: .warning, message: note))
        let document = String(decoding: run.document(status, configuration: nil, savedAt: .now()), as: UTF8.self)
        #expect(document.contains(#""message":"node-1 is slow","labelled_message":"db is slow""#))
        #expect(document.contains(#""labelled_notes":["db is slow"]"#))
    }

    @Test func linesOfFaultsAreMadeWithLabels() throws {
        var faults = Faults()
        try faults.divide(into: [["node-1"], ["node-2", "node-3"]], silently: false)
        #expect(faults.partitionLine(naming: shop.shortName) == "partitioned db | web-1,web-2")
        #expect(faults.partitionLine(naming: NodeLabels().shortName) == "partitioned 1 | 2,3")
        let report = LinkReport(Faults(), [("node-1", "node-2"), ("client", "node-3")], among: 3, shop)
        #expect(report.lines == ["db – web-1: no fault", "client – web-2: no fault"])
    }

    @Test func aTerminalCutsLongRolesAndKeepsTheColumns() {
        var lines = MessageLines(Style(hasColours: false))
        lines.labels = Self.labels("db", "notification-service-for-mail")
        let shown = lines.text(of: [topMessage(1, 2)], width: 80)[0]
        #expect(shown.hasPrefix("db                   → notification-servic…"))
        #expect(shown.count <= 80)
    }

    @Test func theReasonForADroppedMessageHasLabels() throws {
        var dropped = topMessage(1, 2)
        dropped.isLost = true
        dropped.reason = DropReason.uplinkFull.sentence(from: "node-1", to: "node-2")
        var bytes: [UInt8] = []
        dropped.write(into: &bytes)
        guard case .message(let read) = try MessageEvent(parsing: bytes) else {
            Issue.record("the event is not a message")
            return
        }
        #expect(read.reason?.parts == [.text("the queue of "), .node("node-1"), .text("'s uplink was full")])
        var lines = MessageLines(Style(hasColours: false))
        lines.labels = Self.labels("db", "web")
        #expect(lines.text(of: [read], width: nil)[0].contains("lost: the queue of db's uplink was full"))
    }

    @Test func anUnlinkedNodeIsNamedIfAnotherOfItsRoleIsLinked() {
        var status = clusterStatus(of: 4)
        for (index, role) in ["db", "peer", "peer", "web"].enumerated() {
            status.nodes[index].role = role
            status.nodes[index].peers = [["node-2"], ["node-1"], [], []][index]
        }
        status.mesh.idle = 2
        status.mesh.links = 1
        let usual = status.noteOnIdleNodes(NodeLabels(), includingWholeRoles: false)
        #expect(usual == "node-3 has no link with the other nodes at the moment")
        #expect(status.noteOnIdleNodes(NodeLabels())?.hasPrefix("node-3 and node-4 have no link") == true)
    }

    @Test(arguments: [(1, false, false), (1, true, true), (100, false, true)])
    func aSmallBacklogIsNamedOnlyAfterAWait(missing: Int, hasWaited: Bool, isNamed: Bool) throws {
        var status = clusterStatus(of: 2)
        status.nodes[1].transactions = 0
        status.nodes[1].catchingUpTo = missing
        var cluster = try FormedCluster(document: status.json.bytes(), duration: .zero)
        cluster.hasWaitedForPools = hasWaited
        #expect((cluster.noteOnCatchingUp != nil) == isNamed)
    }

    @Test func topShowsJobsPortsAndIdleNodes() {
        var status = clusterStatus(of: 3)
        for (index, role) in ["web", "db", "migrate"].enumerated() {
            status.nodes[index].role = role
            status.nodes[index].label = role
        }
        status.nodes[0].published = [8004: 4001]
        status.nodes[2].isJob = true
        status.nodes[2].state = .starting
        status.mesh.idle = 1
        let size = Terminal.Size(columns: 160, rows: 24)
        let lines = TopScreen(TopState(status, at: .origin), size: size, style: Style(hasColours: false)).lines
        #expect(lines[0].hasPrefix("mesh  2 nodes ready"))
        #expect(lines[0].contains("1 idle  1 job running"))
        #expect(lines[2].contains("localhost:8004"))
        #expect(lines[4].contains("migrate  running"))
        #expect(lines[5].contains("web: "))
    }
}
