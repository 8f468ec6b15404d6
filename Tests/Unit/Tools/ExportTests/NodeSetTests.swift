import ClusterConfig
import Supervision
import Testing

@testable import Export

@Suite("Nodes with the same settings share a StatefulSet")
struct NodeSetTests {
    private func sets(of levels: [String]) -> [String] {
        let nodes = levels.enumerated().map { index, level in
            ExportedNode(
                settings: ClusterPlan().node(NodeName(index + 1)),
                name: "node-\(index + 1)",
                command: [],
                readiness: nil,
                variables: ["LOG_LEVEL": level],
                ports: [],
                published: [:],
                directory: nil,
                variableFiles: []
            )
        }
        return NodeSet.all(of: nodes, main: NodeSet.startOfLargest(among: Array(nodes.prefix(NodeSet.decidingCount))))
            .map { "\($0.name): \($0.description)" }
    }

    @Test func equalNodesAreOneSet() {
        #expect(sets(of: ["info", "info", "info"]) == ["node: node-1 to node-3"])
    }

    @Test func theSetWithMostOfTheFirstNodesIsCalledNode() {
        #expect(
            sets(of: ["debug", "info", "info", "debug"])
                == ["node-b: node-1", "node: node-2 to node-3", "node-c: node-4"]
        )
    }

    @Test func thereAreNamesForManySets() {
        let names = sets(of: (1...1000).map(String.init)).map { $0.prefix { $0 != ":" } }
        #expect(Set(names).count == 1000)
        #expect(names[25...27] == ["node-z", "node-ba", "node-bb"])
    }
}
