import ClusterConfig
import Supervision
import Testing

@Suite struct NetworkPlanTests {
    private static let internet = """
        hosts: separate
        network: {regions: [frankfurt, virginia], uplink: 1MB/s, jitter: 5ms, nat_timeout: 30s}
        overrides:
          node-4: {public: false}
          node-6: {nat: port-restricted, region: sydney, uplink: 100 kB/s}
        """

    private func parse(_ text: String) throws(ConfigErrors) -> ClusterPlan {
        try ClusterPlan.parse(text, file: "cluster.yaml", variables: [:])
    }

    @Test func nodesGetTheRegionsInTurnUnlessTheyNameTheirOwn() throws {
        let places = (3...6).map(try parse(Self.internet).node).map(\.place)
        #expect(places.map(\.region) == [.frankfurt, .virginia, .frankfurt, .sydney])
        #expect(places.map(\.uplinkBytesPerSecond) == [1_000_000, 1_000_000, 1_000_000, 100_000])
        #expect(places.map(\.canBeDialled) == [true, false, true, false])
    }

    @Test func aCopyReadsTheSameNetwork() throws {
        let plan = try parse(Self.internet)
        #expect(try parse(plan.yaml) == plan)
    }

    @Test func builtInNodesPassTheWireOnlyInANetwork() throws {
        #expect(try parse("network: {regions: world}").observesConnections)
        #expect(try parse("overrides: {node-9: {uplink: 1MB/s}}").observesConnections)
        #expect(try !parse("overrides: {node-2: {public: false}}").observesConnections)
    }

    @Test func aRegionWithoutOthersGetsAWarning() throws {
        #expect(try parse("overrides: {node-1: {region: tokyo}}").warnings.joined().contains("node-2 has no region"))
    }

    @Test(arguments: [
        ("network: {regions: [paris]}", "is 'paris'; expected one of frankfurt, virginia"),
        ("network: {regions: tokyo}", "expected world, or a list such as"),
        ("network: {uplink: 10Mb/s}", "expected a rate"),
        ("network: {uplink: 1000}", "expected a rate"),
        ("{wire: off, network: {jitter: 1ms}}", "do not work with `wire: off`"),
        ("overrides: {node-2: {nat: cone}}", "expected one of full-cone, restricted"),
        ("overrides: {node-2: {nat: symmetric}}", "add `hosts: separate`"),
        ("{hosts: separate, mesh: {known_peers: [2]}, overrides: {node-2: {nat: symmetric}}}", "behind a NAT"),
        ("{maelstrom: echo, worker: {command: [a]}, network: {regions: world}}", "set maelstrom.latency"),
    ])
    func aMistakeSaysWhatToWrite(text: String, advice: String) {
        let errors = #expect(throws: ConfigErrors.self) { try parse(text) }
        #expect(errors?.list.first?.message.contains(advice) == true)
    }
}
