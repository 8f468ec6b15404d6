import ClusterConfig
import ClusterFiles
import Supervision
import Testing

@testable import Daemon

@Suite struct UndeletePlanTests {
    private func node(_ number: Int, _ id: String, _ role: String? = nil, index: Int = 1) -> NodeRecord {
        var node = NodeRecord(
            name: "node-\(number)",
            port: 4_000 + number,
            isPrivateByRequest: false,
            folder: id == "own" ? .original : .id(id),
            intent: .running,
            lastSpawn: SpawnID(1),
            restarts: 0
        )
        node.role = role.map { NodeRole($0, index: index) }
        return node
    }

    private func plan(
        _ command: BinEntry.Command,
        of numbers: [Int],
        from earlier: [NodeRecord],
        into present: [NodeRecord]
    )
        -> UndeletePlan
    {
        let record = { ClusterRecord(directory: "/c", bootID: "", name: "mesh", nodes: $0) }
        let items = numbers.map { BinEntry.Item.folder(ofNode: "node-\($0)") }
        return UndeletePlan(command, items, from: record(earlier), into: record(present))
    }

    @Test func aLargerNewClusterGivesWayAsAWhole() {
        let result = plan(.down, of: [1], from: [node(1, "old")], into: [node(1, "a"), node(2, "b")])
        #expect(result.displaced.map(\.name) == [1, 2])
        #expect(result.next.nodes.map(\.folder) == [.id("old")] && result.next.nodes[0].intent == .stopped)
    }

    @Test func aRemovedNodeLeavesLaterNodesAloneAndJoinsAgain() {
        let result = plan(.remove, of: [2], from: [node(1, "a"), node(2, "b")], into: [node(1, "a"), node(3, "c")])
        #expect(result.displaced.isEmpty)
        #expect(result.next.nodes.map(\.membership) == [.member, .new, .member])
    }

    @Test func aRoleThatHasAnotherNumberNowGivesWayToo() {
        let present = [node(1, "kept", "db"), node(2, "x", "cache"), node(3, "y", "web"), node(4, "z", "mail")]
        let result = plan(.down, of: [2], from: [node(1, "kept", "db"), node(2, "old", "web")], into: present)
        #expect(result.displaced.map(\.name) == [2, 3])
    }

    @Test func theUsersOwnNodeReturnsWithItsCopies() {
        #expect(
            plan(.down, of: [2], from: [node(1, "own"), node(2, "b")], into: []).next.nodes.map(\.name) == [1, 2]
        )
    }
}
