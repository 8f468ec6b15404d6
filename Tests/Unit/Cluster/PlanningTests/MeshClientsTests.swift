import Basics
import ClusterConfig
import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import Planning

/// node-1 and node-2 run the user's program, node-3 and node-4 the built-in node.
@Suite struct MeshClientsTests {
    private let plan: ClusterPlan
    private var mesh: Mesh

    init() throws {
        let text = "roles: {own: {nodes: 2, command: [program]}, peer: {nodes: 2, command: [node-worker]}}"
        plan = try ClusterPlan.parse(text, file: "cluster.yaml", variables: [:])
        mesh = Mesh(plan)
        for node in (1...4).map({ [plan] in plan.node($0) }) {
            mesh.add(node)
            mesh.update(node.name, state: .ready)
        }
    }

    private mutating func link(_ a: Int, _ b: Int) {
        mesh.observed(from: "node-\(a)", to: "node-\(b)", isOpen: true, at: .origin)
    }

    private mutating func progress(atSecond second: Int64) -> MeshProgress {
        mesh.advance(to: Instant(nanoseconds: second * 1_000_000_000), Mesh.Traffic())
        return mesh.progress(during: nil)
    }

    @Test func onlyBuiltInNodesAreKnownPeersUnlessTheUserChoosesOthers() {
        #expect((1...4).map { plan.knownNodes(of: $0, existing: 1...4) } == [[3], [3], [3, 4], [3]])
        var chosen = plan
        chosen.mesh.knownPeers = [2]
        #expect(chosen.knownNodes(of: 4, existing: 1...4) == [2])
    }

    @Test mutating func connectionsToAClientDoNotFormTheMesh() {
        link(1, 3)
        link(1, 4)
        #expect([progress(atSecond: 0).isUp, progress(atSecond: 60).isUp] == [false, false])
    }

    @Test mutating func theMeshIsUpOnceTheClientsHaveHadTimeToJoin() {
        link(3, 4)
        #expect([progress(atSecond: 0).isUp, progress(atSecond: 1).isUp] == [false, true])
        mesh.update("node-1", state: .starting)
        let waiting = progress(atSecond: 2)
        #expect(waiting.mesh.isFormed && !waiting.isUp && waiting.mesh.clients == 1)
    }

    @Test mutating func aRoleThatJoinsBringsItsLinksAndNeedsTheOthers() {
        link(3, 4)
        link(1, 3)
        mesh.admit("node-1")
        let joined = progress(atSecond: 0).mesh
        #expect((joined.links, joined.linksExpected, joined.clients) == (2, 6, 0))
    }

    @Test func aPoolThatARunningNodeHasHadIsNotMissedLater() {
        let reports = (1...3).map { PoolReport(transactions: $0, fingerprint: "\($0)") }
        var pools = LastPools()
        pools.reported(by: 1, reports[0], isAgreed: false)
        pools.reported(by: 2, reports[0], isAgreed: true)
        pools.update(2, isReady: false)
        pools.reported(by: 1, reports[2], isAgreed: false)
        #expect(!pools.mayHaveMore(than: 1))
        pools.reported(by: 2, reports[1], isAgreed: false)
        #expect(pools.mayHaveMore(than: 1))
    }
}
