import Basics
import ControlAPI
import Posix
import TestSupport
import Testing

@testable import CommandKit
@testable import Inspect

@Suite struct RoleLabelsTests {
    private let shop = RoleLabels(["node-1": "db", "node-2": "web", "node-3": "web"])

    private func text(_ kind: ClusterEvent.Kind, _ message: String, of node: String? = nil) -> String {
        shop.message(of: ClusterEvent(cursor: 1, time: "", kind: kind, node: node, message: message))
    }

    @Test func onlyAClusterWithSeveralRolesNamesThem() {
        #expect(shop.label(of: "node-2") == "node-2 (web)")
        #expect(shop.label(of: "client") == "client")
        #expect(RoleLabels(["node-1": "db"], configured: ["db"]).label(of: "node-1") == "node-1")
        #expect(RoleLabels(["node-1": "db"], configured: ["db", "web"]).label(of: "node-1") == "node-1 (db)")
    }

    @Test func aRemovedNodeDoesNotGetTheRoleOfItsSuccessor() {
        var labels = shop
        labels.removals["node-2"] = "2026-11-21T10:00:01.000Z"
        #expect(labels.label(of: "node-2", at: "2026-11-21T10:00:01.000Z") == "node-2")
        #expect(labels.label(of: "node-2", at: "2026-11-21T10:00:01.001000Z") == "node-2 (web)")
    }

    @Test func commandsAndPathsInAnEventStayUsable() {
        #expect(text(.warning, "node-1: try start node-1", of: "node-1") == "node-1 (db): try start node-1")
        #expect(text(.warning, "node-1/.env is missing", of: "node-1") == "node-1/.env is missing")
    }

    @Test func faultsRepeatTheirNodesAsRoles() {
        #expect(text(.faults, "set: partitioned 1 | 2,3") == "set: partitioned 1 | 2,3 (db | web)")
        #expect(text(.faults, "set: 1 → 2: delayed by 3 ms") == "set: 1 → 2 (db → web): delayed by 3 ms")
        #expect(text(.faults, "set: faults of 2 more links") == "set: faults of 2 more links")
    }

    @Test func aTerminalCutsLongRolesAndKeepsTheColumns() {
        var lines = MessageLines(Style(hasColours: false))
        lines.labels = RoleLabels(["node-1": "db", "node-2": "notification-service"])
        let shown = lines.text(of: [topMessage(1, 2)], width: 80)[0]
        #expect(shown.hasPrefix("node-1 (db)         → node-2 (notificat…)"))
        #expect(shown.count <= 80)
    }

    @Test func topShowsJobsPortsAndIdleNodes() {
        var status = clusterStatus(of: 3)
        for (index, role) in ["web", "db", "migrate"].enumerated() { status.nodes[index].role = role }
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
        #expect(lines[5].contains("node-1 (web): "))
    }
}
