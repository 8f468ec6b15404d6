import Supervision
import Testing

@testable import ClusterConfig

@Suite struct DifferenceTests {
    private func plan(_ yaml: String) throws -> ClusterPlan {
        try ClusterPlan.parse(yaml, file: "cluster.yaml", variables: [:])
    }

    @Test(
        arguments: [
            ("worker: {env: {A: b}}", ["env.A"]), ("base_port: 5000", ["port"]), ("worker: {ports: [a]}", ["ports"]),
            ("overrides: {node-1: {public: false}}", ["public"]), ("overrides: {node-2: {env: {A: b}}}", []),
            ("network: {jitter: 1ms}", ["network"]), ("mesh: {durability: strict}", ["mesh.durability"]),
            ("{restart: {policy: never}, stop: {timeout: 1m}, health: {check: none}, logs: {keep: 1}, nodes: 9}", []),
        ] as [(String, [String])]
    )
    func onlyWhatAProcessGetsNeedsARestart(yaml: String, keys: [String]) throws {
        #expect(try plan(yaml).node(1).keys(needingRestartAfter: ClusterPlan().node(1)) == keys)
    }

    @Test func aRosterGivesItsNodesBack() throws {
        let plan = ClusterPlan()
        var nodes = [1, 2, 3, 5, 6, 7].map { plan.node($0, as: nil, isPrivate: $0 == 6) }
        nodes[5].id = .known("a=b-p")
        #expect(NodeRoster(nodes).text == "1-3\t5\t6p\t7=a=b-p")
        #expect(NodeRoster(nodes).nodes(in: plan) == nodes)
        #expect(NodeRoster(text: "x\t=\t0-\t2").nodes(in: plan) == [plan.node(2)])
    }

    @Test func runsOfNodesAreNamedByTheirEnds() {
        #expect(
            NodeName.text(of: [1, 2, 3, 5, 6, 10]) == "node-1 to node-3, node-5, node-6 and node-10"
        )
    }

    @Test func onlyALongCommandHasRanges() {
        #expect(NodeName.operands(for: (2...4).map { NodeName($0) }, naming: \.text) == "node-2 node-3 node-4")
        #expect(NodeName.operands(for: ([2] + (4...1_000)).map { NodeName($0) }, naming: \.text) == "node-2 4-1000")
    }
}
