import ControlAPI
import Supervision
import Testing

@testable import CommandKit

@Suite struct ShortfallTests {
    private func node(
        _ number: Int,
        _ state: NodeState = .ready,
        peers: [String]? = nil,
        transactions: Int = 0,
        isPublic: Bool = true
    ) -> NodeStatus {
        var node = NodeStatus(
            name: "node-\(number)",
            state: state,
            port: 4_000 + number,
            isPublic: isPublic,
            directory: ""
        )
        node.peers = peers
        node.transactions = transactions
        return node
    }

    private func cluster(_ nodes: [NodeStatus], isFormed: Bool, isConverged: Bool = false) -> ClusterStatus {
        let mesh = MeshStatus(isFormed: isFormed, isConverged: isConverged, links: 0, linksExpected: 1)
        return ClusterStatus(name: "mesh", directory: "", supervisor: nil, mesh: mesh, nodes: nodes)
    }

    @Test func nodesOnTheirWayKeepTheMeshFromBeingFormed() {
        for state in [NodeState.starting, .unready, .backoff, .stopping] {
            #expect(!Shortfall(cluster([node(1), node(2, state)], isFormed: true)).isFormed)
        }
        for state in [NodeState.created, .paused, .stopped, .failed] {
            #expect(Shortfall(cluster([node(1), node(2, state)], isFormed: true)).isFormed)
        }
    }

    @Test func aTimeoutCountsTheLinksOnlyIfSomeAreMissing() {
        var status = cluster([node(1, .starting), node(2), node(3)], isFormed: false)
        #expect(Shortfall(status).timeout().message.plain.contains("not formed; 0 of 1 link connected\n"))
        status.mesh.links = 1
        #expect(
            Shortfall(status).timeout().message.plain.contains("not formed; 2 of 3 nodes ready\n  node-1 is starting")
        )
        status.nodes[0].state = .ready
        status.mesh.hook = "ready"
        #expect(Shortfall(status).timeout().message.plain.contains("not formed; a hook is still running\n"))
    }

    @Test(arguments: [true, false]) func aSlowStartNeedsTimeAndNoFix(isSlow: Bool) {
        var starting = node(1, .starting)
        starting.reason = "any text"
        starting.isSlowToStart = isSlow
        let advice: String? = Shortfall(cluster([starting], isFormed: false)).timeout().advice?.plain
        #expect(advice?.contains("Wait longer") == isSlow)
    }

    @Test(arguments: [nil, 0]) func aProgramWithoutPoolsMayConnectOnlyOnDemand(transactions: Int?) {
        var ready = node(1, .ready)
        ready.transactions = transactions
        let advice: String? = Shortfall(cluster([ready], isFormed: false)).timeout().advice?.plain
        #expect(advice?.contains("links: none") == (transactions == nil))
    }

    @Test func onlyAFailedNodeMakesAWaitUseless() {
        var nodes = [node(1), node(2, .failed), node(3, .stopped), node(4, .paused)]
        nodes[1].reason = "gave up after 2 restarts in 30 s"
        let failure = Shortfall(cluster(nodes, isFormed: true)).failedNodes
        #expect(failure?.message.plain == "node-2 failed: gave up after 2 restarts in 30 s")
        #expect(failure?.advice?.plain.contains("supervisor start node-2") == true)
        nodes.remove(at: 1)
        #expect(Shortfall(cluster(nodes, isFormed: true)).failedNodes == nil)
    }

    @Test func aNodeWithTheWrongPortIsNamedWithAdvice() {
        var nodes = [node(1), node(2, .starting)]
        nodes[1].reason = "listens on 8099, not on its PORT 4002"
        let failure = Shortfall(cluster(nodes, isFormed: false)).timeout()
        #expect(failure.message.plain.contains("\n  node-2 is starting: listens on 8099, not on its PORT 4002"))
        #expect(failure.advice?.plain.contains("environment variable PORT") == true)
    }

    @Test func noLinksAreMissedBetweenNodesThatMakeNone() {
        var status = cluster([node(1), node(2)], isFormed: false)
        #expect(!Shortfall(status).isLinkless, "one is expected")
        status.mesh.linksExpected = 0
        #expect(Shortfall(status).isLinkless && Shortfall(status).isAsFormedAsCanBe)
        status.nodes[1].state = .starting
        #expect(!Shortfall(status).isLinkless, "it may bring links")
    }

    @Test func poolsThatNobodyKnowsAreNotConverged() {
        var status = cluster([node(1), node(2)], isFormed: true, isConverged: true)
        #expect(Shortfall(status).isConverged)
        status.mesh.isConverged = nil
        status.nodes[1].transactions = nil
        #expect(!Shortfall(status).isConverged)
        let message = Shortfall(status).unknownPools.message.plain
        #expect(message.hasSuffix("node-2 keeps no JSON array of transactions in transactions.json"))
    }

    @Test func nodesAndMissingLinksAreNamed() {
        let nodes = [node(1, peers: ["node-3"]), node(2, .backoff), node(3, peers: ["node-1"]), node(4, peers: [])]
        let lines = Shortfall(cluster(nodes, isFormed: false)).lines(includingPools: true).map(\.plain)
        #expect(
            lines == [
                "node-2 is waiting to restart", "node-1 is not connected to node-4",
                "node-3 is not connected to node-4",
            ]
        )
    }

    @Test func aCrashWithoutOutputIsNamedByItsExit() {
        var silent = node(1, .backoff)
        silent.lastExit = LastExit(.code(1), at: "2027-01-05T06:00:00.000Z")
        #expect(silent.stateText == "node-1 is waiting to restart (last exit: code 1)")
    }

    @Test func thePartsOfAPartialMeshAreNamed() {
        let nodes = [node(1, peers: ["node-3"]), node(2, peers: []), node(3, peers: ["node-1"])]
        let mesh = MeshStatus(isFormed: false, isConverged: false, links: 1, linksExpected: 2, degree: 8)
        let status = ClusterStatus(name: "mesh", directory: "", supervisor: nil, mesh: mesh, nodes: nodes)
        let lines = Shortfall(status).lines(includingPools: false).map(\.plain)
        #expect(
            lines == [
                "node-1 and 1 other node are linked with each other, but not with the rest", "node-2 has no links",
            ]
        )
    }

    @Test func twoPrivateNodesNeedNoLink() {
        let nodes = [node(1, peers: [], isPublic: false), node(2, peers: [], isPublic: false)]
        #expect(Shortfall(cluster(nodes, isFormed: false)).lines(includingPools: false).isEmpty)
    }

    /// A private node cannot dial a node without WebSocket, and nobody can dial it.
    @Test func aPrivateNodeAndOneWithoutWebSocketNeedNoLink() {
        var nodes = [
            node(1, peers: ["node-2"], transactions: 5, isPublic: false),
            node(2, peers: ["node-1", "node-3", "node-4"], transactions: 5),
            node(3, peers: ["node-2"], transactions: 4), node(4, peers: ["node-2"], transactions: 5),
        ]
        nodes[1].address = "ws://localhost:4002"
        nodes[2].address = "http://localhost:4003"
        nodes[3].address = "http://localhost:4004"
        let links = Shortfall(cluster(nodes, isFormed: false)).lines(includingPools: true).map(\.plain)
        #expect(links == ["node-3 is not connected to node-4"])
        nodes[3].peers = ["node-2", "node-3"]
        nodes[2].peers = ["node-2", "node-4"]
        let pools = Shortfall(cluster(nodes, isFormed: true)).lines(includingPools: true).map(\.plain)
        #expect(pools == ["node-3 has 4 of 5 transactions"])
    }

    @Test func poolsThatAreBehindAreNamed() {
        let nodes = [node(1, transactions: 5), node(2, transactions: 3)]
        let lines = Shortfall(cluster(nodes, isFormed: true)).lines(includingPools: true).map(\.plain)
        #expect(lines == ["node-2 has 3 of 5 transactions"])
    }

    @Test func underAPartitionEachSideIsNamedWithWhatItHas() throws {
        let nodes = [
            node(1, peers: ["node-4"], transactions: 5), node(2, peers: [], transactions: 3),
            node(3, peers: ["node-4"], transactions: 5), node(4, peers: ["node-1", "node-3"], transactions: 1),
        ]
        var status = cluster(nodes, isFormed: false)
        try status.mesh.faults.divide(into: [["node-1"], ["node-2", "node-3"]])
        let lines = Shortfall(status).lines(includingPools: true).map(\.plain)
        #expect(
            lines == ["partitioned 1 | 2,3", "node-2 is not connected to node-3", "node-2 is not connected to node-4"]
        )

        status.nodes[1].peers = ["node-3", "node-4"]
        #expect(
            Shortfall(status).lines(includingPools: true).map(\.plain) == [
                "partitioned 1 | 2,3", "node-1 has 5 transactions",
                "node-2 has 3 transactions, 2 fewer than the node with the most; node-3 has 5 transactions",
                "node-4 has 1 transaction, 4 fewer than the node with the most",
            ]
        )
        #expect(Shortfall(status).timeout().advice?.plain.contains("supervisor heal") == true)
    }

    @Test func linksThatAreDownAreNotMissed() throws {
        var status = cluster([node(1, peers: []), node(2, peers: [])], isFormed: false)
        status.mesh.linksCut = 1
        try status.mesh.faults.takeDown("node-1", "node-2")
        #expect(Shortfall(status).lines(includingPools: false).map(\.plain) == ["1 – 2: down"])
        #expect(!Shortfall(status).isFormed && Shortfall(status).isAsFormedAsCanBe)
    }

    @Test func theAdviceIsWhatHelps() {
        let advice = { (nodes: [NodeStatus]) in
            Shortfall(cluster(nodes, isFormed: false)).timeout().advice?.plain ?? ""
        }
        #expect(advice([node(1), node(2, .starting)]).contains("supervisor wait --timeout"))
        #expect(advice([node(1, .starting), node(2, .failed)]).contains("supervisor logs node-2"))
    }

    @Test func aLongListIsCutShort() {
        let nodes = (1...30).map { node($0, .starting) }
        let lines = Shortfall(cluster(nodes, isFormed: false)).lines(includingPools: false).map(\.plain)
        #expect(lines.count == 11)
        #expect(lines.last == "and 20 more")
    }
}
