import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision
import TestSupport
import Testing

@Suite struct NodeLabelsTests {
    private let shop = Self.labels("db", "web", "web")

    private static func labels(_ roles: String..., hosts: [Int: String] = [:]) -> NodeLabels {
        let nodes = zip(1..., roles).map { number, role in
            let index = roles.prefix(number).count { $0 == role }
            return (NodeName(number), NodeAliases(role: NodeRole(role, index: index), hostName: hosts[number]))
        }
        return NodeLabels(Dictionary(uniqueKeysWithValues: nodes))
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

    @Test(arguments: [
        ([1, 2, 3, 5], "db, web-1, web-2 and web-4"), ([1, 3, 4, 5], "db, web-2, web-3 and web-4"),
        ([1, 3, 4, 5, 7], "db, web-2, web-3, web-4 and web-6"),
        ([1, 2, 3, 5, 6, 7], "db, web-1, web-2, web-4, web-5 and 1 more"),
        ([1, 2, 3, 5, 7, 9, 11, 13], "db, web-1, web-2, web-4, web-6 and 3 more"),
    ])
    func aListWithARangeHasASingleAnd(numbers: [Int], expected: String) {
        let webs = (2...13).map { (NodeName($0), NodeAliases(role: NodeRole("web", index: $0 - 1), hostName: nil)) }
        let db = (NodeName.first, NodeAliases(role: NodeRole("db", index: 1), hostName: nil))
        let labels = NodeLabels(Dictionary(uniqueKeysWithValues: [db] + webs))
        let names = numbers.map { NodeName($0) }
        #expect(labels.text(of: names) == expected)
    }

    @Test func nodesWithoutRolesKeepTheirRanges() {
        #expect(NodeLabels().text(of: ["node-5", "node-1", "node-2", "node-3"]) == "node-1 to node-3 and node-5")
    }

    @Test func adviceUsesLabelsOnlyIfItIsGivenThem() {
        let nodes = [1, 3].map {
            NodeStatus(name: "node-\($0)", state: .ready, port: 4000 + $0, isPublic: true, directory: "/x")
        }
        #expect(Advice.start(nodes).offered("Type") == "Type: supervisor start node-1 node-3")
        #expect(
            Advice.remove(nodes).offered("Type").text(with: shop)
                == "Type (this deletes the data in db and web-2): supervisor remove db web-2"
        )
    }

    @Test func aSentenceHasRangesOnlyInItsPlainText() {
        let names = NodeName.upTo(3)
        let sentence: Sentence = "\(nodes: names) wait for: supervisor start \(operands: ["node-1", "node-3"])"
        #expect(sentence.plain == "node-1 to node-3 wait for: supervisor start node-1 node-3")
        #expect(sentence.text(with: shop) == "db, web-1 and web-2 wait for: supervisor start db web-2")
    }
}
