import ClusterConfig
import ClusterFiles
import Basics
import ControlAPI
import JSON
import Posix
import TestSupport
import Testing

@testable import CommandKit
@testable import Inspect

@Suite struct NodeLabelsTests {
    private let shop = Self.labels("db", "web", "web")

    private static func labels(_ roles: String..., hosts: [Int: String] = [:]) -> NodeLabels {
        let nodes = zip(1..., roles).map { number, role in
            let index = roles.prefix(number).count { $0 == role }
            return (number, NodeAliases(role: NodeRole(role, index: index), hostName: hosts[number]))
        }
        return NodeLabels(Dictionary(uniqueKeysWithValues: nodes))
    }

    private func text(_ kind: ClusterEvent.Kind, _ message: String, of node: String? = nil) -> String {
        TextFallback.message(
            of: ClusterEvent(cursor: 1, time: "", kind: kind, node: node, message: message),
            with: shop
        )
    }

    @Test func aLabelMeansOnlyItsOwnNode() {
        let labels = Self.labels(
            "db",
            "web",
            "web",
            "node",
            "node",
            "cache",
            hosts: [1: "pg", 2: "www", 3: "www", 6: "db"]
        )
        #expect(
            (1...6).map { labels.label(of: "node-\($0)") } == ["pg", "web-1", "web-2", "node-4", "node-5", "cache"]
        )
    }

    @Test func sentencesChangeButPathsKeysAndQuotedLogsDoNot() {
        #expect(
            TextFallback.labelling("node-1 to node-3 wait for node-1 (db).", with: shop)
                == "db, web-1 and web-2 wait for db."
        )
        #expect(TextFallback.labelling("from node-1 to node-3", with: shop) == "from db to web-2")
        let literal = "/a/node-1 overrides.node-1 node-1:80 node-1.json node-1: {port: 1} node-12\n    I am node-1"
        #expect(TextFallback.labelling(literal, with: shop) == literal)
    }

    @Test(arguments: [
        ([1, 2, 3, 5], "db, web-1, web-2 and web-4"), ([1, 3, 4, 5], "db, web-2, web-3 and web-4"),
        ([1, 3, 4, 5, 7], "db, web-2, web-3, web-4 and web-6"),
        ([1, 2, 3, 5, 6, 7], "db, web-1, web-2, web-4, web-5 and 1 more"),
        ([1, 2, 3, 5, 7, 9, 11, 13], "db, web-1, web-2, web-4, web-6 and 3 more"),
    ])
    func aListWithARangeHasASingleAnd(numbers: [Int], expected: String) {
        let webs = (2...13).map { ($0, NodeAliases(role: NodeRole("web", index: $0 - 1), hostName: nil)) }
        let db = (1, NodeAliases(role: NodeRole("db", index: 1), hostName: nil))
        let labels = NodeLabels(Dictionary(uniqueKeysWithValues: [db] + webs))
        let names = numbers.map(NodeName.name)
        #expect(labels.text(of: names) == expected)
        #expect(TextFallback.labelling("\(NodeName.text(of: names)) wait", with: labels) == "\(expected) wait")
    }

    @Test func aClauseAfterARangeIsNotPartOfItsList() {
        let text = "waits for node-1 to node-3, node-1 hangs and more"
        #expect(TextFallback.labelling(text, with: shop) == "waits for db, web-1 and web-2, db hangs and more")
    }

    @Test func adviceUsesLabelsOnlyIfItIsGivenThem() {
        let nodes = clusterStatus(of: 3).nodes.filter { $0.number != 2 }
        #expect(Advice.start(nodes).offered("Type") == "Type: supervisor start node-1 node-3")
        #expect(
            Advice.remove(nodes, labels: shop).offered("Type")
                == "Type (this deletes the data in db and web-2): supervisor remove db web-2"
        )
    }

    @Test func nodesWithoutRolesKeepTheirRanges() {
        #expect(NodeLabels().text(of: ["node-5", "node-1", "node-2", "node-3"]) == "node-1 to node-3 and node-5")
    }

    @Test func linesOfFaultsAreMadeWithLabels() throws {
        var faults = Faults()
        try faults.divide(into: [["node-1"], ["node-2", "node-3"]], silently: false)
        #expect(faults.partitionLine(naming: shop.shortName) == "partitioned db | web-1,web-2")
        #expect(faults.partitionLine(naming: NodeLabels().shortName) == "partitioned 1 | 2,3")
        let report = LinkReport(Faults(), [("node-1", "node-2"), ("client", "node-3")], among: 3, shop)
        #expect(report.lines == ["db – web-1: no fault", "client – web-2: no fault"])
    }

    @Test func aRemovedNodeDoesNotGetTheRoleOfItsSuccessor() {
        var labels = shop
        labels.removals["node-2"] = "2026-11-21T10:00:01.000Z"
        #expect(labels.label(of: "node-2", at: "2026-11-21T10:00:01.000Z") == "node-2")
        #expect(labels.label(of: "node-2", at: "2026-11-21T10:00:01.001000Z") == "web-1")
    }

    @Test func commandsAndPathsInAnEventStayUsable() {
        #expect(text(.warning, "node-1: try start node-1", of: "node-1") == "db: try start db")
        #expect(text(.warning, "node-1/.env is missing", of: "node-1") == "node-1/.env is missing")
    }

    @Test func faultsNameTheirNodes() {
        #expect(text(.faults, "set: partitioned 1 | 2,3") == "set: partitioned db | web-1,web-2")
        #expect(text(.faults, "set: 1 → 2: delayed by 3 ms") == "set: db → web-1: delayed by 3 ms")
        #expect(text(.faults, "set: faults of 2 more links") == "set: faults of 2 more links")
    }

    @Test func aTerminalCutsLongRolesAndKeepsTheColumns() {
        var lines = MessageLines(Style(hasColours: false))
        lines.labels = Self.labels("db", "notification-service-for-mail")
        let shown = lines.text(of: [topMessage(1, 2)], width: 80)[0]
        #expect(shown.hasPrefix("db                   → notification-servic…"))
        #expect(shown.count <= 80)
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
