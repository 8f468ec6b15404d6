import Basics
import ClusterConfig
import Supervision
import Testing

@testable import Export

@Suite("Nodes with the same settings share a StatefulSet")
struct NodeSetTests {
    private func nodes(_ levels: [String]) -> [ExportedNode] {
        levels.enumerated().map { index, level in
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
    }

    private func sets(of levels: [String], volumes: String = "none") throws -> [String] {
        NodeSet.all(of: nodes(levels), keeping: try VolumeClaims(volumes, of: ClusterPlan()))
            .map { "\($0.name): \($0.description)" + ($0.claim.map { " on \($0)" } ?? "") }
    }

    @Test func equalNodesAreOneSet() throws {
        #expect(try sets(of: ["info", "info", "info"]) == ["node: node-1 to node-3"])
    }

    @Test func aNodeWithNewSettingsKeepsItsVolume() throws {
        #expect(
            try sets(of: ["debug", "info", "info", "info"], volumes: "data-node-1 data-node-2 data-node-3")
                == ["node-n1: node-1 on data-node-1", "node: node-2 to node-4"]
        )
    }

    @Test func equalNodesStayInTheSetsOfTheirVolumes() throws {
        #expect(
            try sets(of: ["info", "info", "info"], volumes: "data-node-b-1,data-node-2,data-node-3")
                == ["node-b: node-1", "node: node-2 to node-3"]
        )
    }

    @Test(arguments: 0..<50) func noSequenceOfChangesMovesANodeToAnotherVolume(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        var volumes: [String: String] = [:]
        for _ in 0..<10 {
            let levels = (0..<Int.random(in: 1...8, using: &random)).map { _ in
                "\(Int.random(in: 0...2, using: &random))"
            }
            let names = volumes.isEmpty ? "none" : volumes.values.joined(separator: "\n")
            let sets = NodeSet.all(of: nodes(levels), keeping: try VolumeClaims(names, of: ClusterPlan()))
            #expect(Set(sets.map(\.name)).count == sets.count)
            for set in sets {
                #expect(set.nodes.allSatisfy { $0.hasSameSettings(as: set.nodes[0]) })
                for (node, pod) in zip(set.nodes, set.pods) {
                    let volume = set.claim ?? "data-\(pod)"
                    #expect(volumes[node.name] == volume || volumes[node.name] == nil && set.claim == nil)
                    volumes[node.name] = volume
                }
            }
        }
    }

    @Test func thereAreNamesForManySets() throws {
        let names = try sets(of: (1...100).map(String.init)).map { $0.prefix { $0 != ":" } }
        #expect(Set(names).count == 100)
        #expect(names[25...27] == ["node-z", "node-ba", "node-bb"])
    }
}
