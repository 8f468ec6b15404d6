import ClusterConfig
import Supervision
import Testing

@Suite("Nodes of a plan")
struct NodeTests {
    @Test func nodesHaveANameAPortAndAnAddressByTheirNumber() throws {
        let plan = try plan("worker: {env: {A: w, B: w}}\noverrides: {node-5: {websocket: false, env: {B: o, C: o}}}")
        let node = plan.node(4)
        #expect(node.name == 4)
        #expect(node.name == "node-4")
        #expect(node.port == 4004)
        #expect(node.address == "ws://localhost:4004")
        #expect(node.isPublic && node.usesWebSocket)
        #expect(node.environment == ["A": "w", "B": "w"])
        #expect(plan.node(5).address == "http://localhost:4005")
        #expect(plan.node(5).environment == ["A": "w", "B": "o", "C": "o"])
    }

    @Test func nodesCanRunAnotherProgramThanTheOthers() throws {
        let mixed = try plan("overrides: {node-4: {command: [python3, other.py]}}")
        #expect(mixed.node(3).program == NodeProgram())
        #expect(mixed.node(4).program.command == ["python3", "other.py"])
        #expect(mixed.node(4).program.key == "overrides.node-4.command")
        #expect(!mixed.node(4).program.isBuiltIn)
        #expect(mixed.runsOwnPrograms, "whether node-4 exists or not")
        let reference = try plan("worker: {command: [./own]}\noverrides: {node-1: {command: [node-worker]}}")
        #expect(reference.node(1).program.isBuiltIn)
        #expect(reference.node(2).program.key == "worker.command")
        #expect(reference.runsOwnPrograms)
        #expect(try !plan("overrides: {node-1: {command: [node-worker]}}").runsOwnPrograms)
    }

    @Test(arguments: 1...3)
    func nodesKnow1And3ByDefault(number: NodeName) {
        #expect(
            ClusterPlan().knownPeers(of: number, existing: 1...3) == ["ws://localhost:4001", "ws://localhost:4003"]
        )
    }

    @Test(
        arguments: [
            (2, [1, 2], [1]), (1, [1, 2], [1, 2]), (1, [1], [1]), (7, [2, 4, 5, 7], [2, 4]), (2, [2, 4, 5], [4, 5]),
            (9, [9], []), (3, [], []), (2, [3, 2, 1], [1, 3]),
        ] as [(NodeName, [NodeName], [NodeName])]
    )
    func nodesKnowTheKnownPeersThatExistElseTheLowestOthers(number: NodeName, existing: [NodeName], known: [NodeName]) {
        #expect(
            ClusterPlan().knownPeers(of: number, existing: existing)
                == known.map { "ws://localhost:\(4000 + $0.number)" }
        )
    }

    @Test func nodesDoNotKnowPrivateNodes() throws {
        let plan = try plan("mesh: {known_peers: [9]}\noverrides: {node-1: {public: false}}")
        #expect(plan.knownPeers(of: 1, existing: [1, 2]) == ["ws://localhost:4002"])
        #expect(plan.knownPeers(of: 2, existing: [1, 2, 3]) == ["ws://localhost:4003"])
    }

    @Test func nodesAreKnownByTheAddressTheyHave() throws {
        let plan = try plan("overrides: {node-3: {websocket: false}}")
        #expect(plan.knownPeers(of: 2, existing: 1...3) == ["ws://localhost:4001", "http://localhost:4003"])
    }

    @Test(
        arguments: [
            ("node-3", 3), ("3", 3), ("node-1000", 1000), ("node-1001", nil), ("0", nil), ("node-0", nil), ("-1", nil),
            ("+1", nil), ("03", nil), ("node-03", nil), ("node-", nil), ("", nil), ("Node-3", nil), ("node-3 ", nil),
        ] as [(String, NodeName?)]
    )
    func nodesAreNamedByNumberOrName(text: String, number: NodeName?) {
        #expect(NodeName(typed: text) == number)
    }

    @Test func nodesGetTheLowestNumbersThatAreFree() {
        #expect(nextFreeNumbers(count: 3, taken: []) == [1, 2, 3])
        #expect(nextFreeNumbers(count: 3, taken: [1, 3, 4]) == [2, 5, 6])
        #expect(nextFreeNumbers(count: 0, taken: [1]) == [])
    }

    @Test func nodesAreAtMost1000AndHavePorts() throws {
        #expect(ClusterPlan().nodeNumbers == 1...1000)
        #expect(try plan("base_port: 65500").nodeNumbers == 1...35)
    }
}
