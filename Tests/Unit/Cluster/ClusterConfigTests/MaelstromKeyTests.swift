import Testing

@testable import ClusterConfig

@Suite struct MaelstromKeyTests {
    private func plan(_ text: String) throws(ConfigErrors) -> ClusterPlan {
        try ClusterPlan.parse("worker: {command: [./node]}\n\(text)", file: "cluster.yaml", variables: [:])
    }

    @Test func theKeyHasAWorkloadOrAMapping() throws {
        #expect(try plan("").maelstrom == nil && plan("maelstrom: g-set").maelstrom == MaelstromPlan(.gSet))
        let full = try plan(
            "maelstrom: {workload: broadcast, topology: tree4, latency: 100ms, latency_dist: uniform, first_id: 1}"
        )
        let maelstrom = try #require(full.maelstrom)
        #expect((maelstrom.topology, maelstrom.latency, maelstrom.id(of: 1)) == (.tree4, .milliseconds(100), "n1"))
        #expect(
            try ClusterPlan.parse(full.yaml, file: "", variables: [:]) == full
                && MaelstromPlan(maelstrom.json) == maelstrom
        )
        #expect(full.needsWireProcess && !full.observesConnections)
    }

    @Test(arguments: [
        ("maelstrom: gossip", "expected one of echo"), ("maelstrom: [echo]", "expected one of echo"),
        ("maelstrom: {latency: 1s}", "lacks a workload"),
        ("maelstrom: {workload: echo, latency: 2m}", "maelstrom.latency"),
        ("maelstrom: echo\nhosts: separate", "delete hosts"),
        ("maelstrom: echo\noverrides: {node-2: {command: [node-worker]}}", "the built-in node does not speak"),
    ])
    func mistakesAreNamed(text: String, words: String) {
        let errors = #expect(throws: ConfigErrors.self) { try plan(text) }
        #expect(errors?.list.contains { $0.message.contains(words) } == true)
    }
}
