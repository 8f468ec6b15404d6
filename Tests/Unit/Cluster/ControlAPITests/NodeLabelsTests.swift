import ControlAPI
import TestSupport
import Testing

extension NodeLabels {
    /// A database and two web servers.
    static let shop = NodeLabels(
        entries: ["node-1": ("db", "db"), "node-2": ("web-1", "web"), "node-3": ("web-2", "web")],
        misnamedHosts: [:]
    )
}

@Suite struct NodeLabelsTests {
    @Test func aRemovedNodeDoesNotGetTheRoleOfItsSuccessor() {
        var labels = NodeLabels.shop
        labels.removals["node-2"] = "2026-11-21T10:00:01.000Z"
        #expect(labels.label(of: "node-2", at: "2026-11-21T10:00:01.000Z") == "node-2")
        #expect(labels.label(of: "node-2", at: "2026-11-21T10:00:01.001000Z") == "web-1")
    }
}
