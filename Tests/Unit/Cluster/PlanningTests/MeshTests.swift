import Basics
import ClusterConfig
import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import Planning

@Suite struct MeshTests {
    private var mesh: Mesh
    private var traffic = Mesh.Traffic()

    init() throws { try self.init("worker: {command: [program]}") }

    private init(_ text: String) throws {
        let plan = try ClusterPlan.parse(text, file: "cluster.yaml", variables: [:])
        mesh = Mesh(plan)
        for node in (1...3).map({ plan.node($0) }) {
            mesh.add(node)
            mesh.launched(node.name, at: .origin)
            mesh.update(node.name, state: .ready)
        }
    }

    private mutating func link(_ a: Int, _ b: Int, isOpen: Bool = true) {
        mesh.observed(from: "node-\(a)", to: "node-\(b)", isOpen: isOpen, at: .origin)
        mesh.observed(from: "node-\(b)", to: "node-\(a)", isOpen: isOpen, at: .origin)
    }

    private mutating func isFormed(atSecond second: Int64) -> Bool {
        mesh.advance(to: Instant(nanoseconds: second * 1_000_000_000), traffic)
        return mesh.progress(during: nil).mesh.isFormed
    }

    @Test mutating func aStarIsFormedOnceItsLinksHaveSettled() {
        link(1, 2)
        link(1, 3)
        #expect([isFormed(atSecond: 0), isFormed(atSecond: 1), isFormed(atSecond: 2)] == [false, false, true])
    }

    @Test mutating func linksThatLeaveANodeOutNeverSettle() {
        link(1, 2)
        #expect([isFormed(atSecond: 0), isFormed(atSecond: 60)] == [false, false])
    }

    private mutating func linkAll() {
        for (a, b) in [(1, 2), (1, 3), (2, 3)] { link(a, b) }
        _ = isFormed(atSecond: 0)
    }

    /// A process closes its connections before the daemon learns of its exit.
    private mutating func crashAndRestart(_ node: Int, linkedWith peers: [Int], onDemand: Set<NodeName> = []) {
        for peer in peers { link(node, peer, isOpen: false) }
        _ = isFormed(atSecond: 0)
        mesh.processEnded(of: "node-\(node)", .signal(.kill), by: .crash, onDemandPeers: onDemand, at: .origin)
        mesh.update("node-\(node)", state: .starting)
        _ = isFormed(atSecond: 0)
        mesh.update("node-\(node)", state: .ready)
    }

    @Test mutating func aLinkThatAProgramClosesIsNotMissingWhileTheMeshIsConnected() {
        linkAll()
        link(2, 3, isOpen: false)
        let wasFormed = isFormed(atSecond: 1)
        link(1, 3, isOpen: false)
        #expect([wasFormed, isFormed(atSecond: 2), isFormed(atSecond: 60)] == [true, false, false])
    }

    @Test(arguments: [false, true])
    mutating func aFullMeshOfLastingConnectionsHasToBeFullAgainAfterACrash(isOnDemand: Bool) {
        traffic.isOnDemand = isOnDemand
        linkAll()
        crashAndRestart(3, linkedWith: [1, 2])
        link(1, 3)
        #expect([isFormed(atSecond: 1), isFormed(atSecond: 60)] == [false, isOnDemand])
    }

    @Test(arguments: [("[]", false), ("[hub]", true)])
    mutating func aSplitIsReportedAndOnlyClientsMayStayApart(after: String, isAccepted: Bool) throws {
        let text = "{worker: {command: [program]}, roles: {hub: {}, peer: {nodes: 2, after: \(after)}}}"
        self = try MeshTests(text)
        link(2, 1)
        link(3, 1)
        crashAndRestart(1, linkedWith: [2, 3])
        #expect([isFormed(atSecond: 1), isFormed(atSecond: 60)] == [false, isAccepted])
        #expect(mesh.notes.first?.plain.contains("After node-1 crashed, node-2 and node-3") == true)
    }

    @Test mutating func aLinkOnDemandDoesNotExcuseTheOtherLinksOfACrashedNode() throws {
        self = try MeshTests("{worker: {command: [program]}, roles: {hub: {}, peer: {nodes: 2}}}")
        traffic.isOnDemand = true
        link(2, 1)
        link(3, 1)
        crashAndRestart(1, linkedWith: [2, 3], onDemand: ["node-3"])
        #expect([isFormed(atSecond: 1), isFormed(atSecond: 60)] == [false, false])
        link(2, 1)
        #expect([isFormed(atSecond: 61)] == [true])
    }

    private static let peersAndOther = "{worker: {command: [program]}, roles: {peer: {nodes: 2}, other: {}}}"

    /// Separates node-1 from node-2, and heals the partition.
    private mutating func partitionAndHeal(onDemand: Set<NodePair> = []) throws {
        var faults = Faults()
        try faults.divide(into: [["node-1"], ["node-2"]])
        mesh.apply(faults, onDemandLinks: onDemand)
        _ = isFormed(atSecond: 0)
        link(1, 2, isOpen: false)
        _ = isFormed(atSecond: 0)
        mesh.apply(Faults(), onDemandLinks: [])
    }

    @Test mutating func peersThatAFaultHasSplitHaveToReconnect() throws {
        self = try MeshTests(Self.peersAndOther)
        link(1, 2)
        try partitionAndHeal()
        #expect([isFormed(atSecond: 1), isFormed(atSecond: 60)] == [false, false])
        #expect(mesh.notes.first?.plain.contains("After a fault cut links, node-2 did not") == true)
        link(1, 2)
        #expect([isFormed(atSecond: 61)] == [true])
    }

    @Test(arguments: [("[]", false, true), ("[]", true, false), ("[peer]", false, false)])
    mutating func onlyAPeerConnectsPeers(after: String, isOnDemand: Bool, connects: Bool) throws {
        self = try MeshTests("{worker: {command: [program]}, roles: {peer: {nodes: 2}, other: {after: \(after)}}}")
        if isOnDemand { traffic.onDemandLinks = [NodePair("node-1", "node-3"), NodePair("node-2", "node-3")] }
        linkAll()
        try partitionAndHeal()
        #expect([isFormed(atSecond: 1), isFormed(atSecond: 60)] == [connects, connects])
    }

    @Test(arguments: [("[]", true), ("[db]", false)])
    mutating func aClientNeedNotReconnectAfterAFault(after: String, isOnDemand: Bool) throws {
        self = try MeshTests("{worker: {command: [program]}, roles: {db: {}, web: {nodes: 2, after: \(after)}}}")
        link(1, 2)
        try partitionAndHeal(onDemand: isOnDemand ? [NodePair("node-1", "node-2")] : [])
        #expect([isFormed(atSecond: 1), isFormed(atSecond: 60)] == [false, true])
    }

    @Test mutating func aPeerThatWasStoppedHasToReconnectUnlessAllBeginAnew() throws {
        self = try MeshTests(Self.peersAndOther)
        link(1, 2)
        mesh.update("node-1", state: .stopping)
        mesh.processEnded(of: "node-1", .code(0), by: .other, onDemandPeers: [], at: .origin)
        mesh.update("node-1", state: .stopped)
        link(1, 2, isOpen: false)
        #expect([isFormed(atSecond: 0), isFormed(atSecond: 20)] == [false, true])
        mesh.update("node-1", state: .ready)
        #expect([isFormed(atSecond: 21), isFormed(atSecond: 60)] == [false, false])
        mesh.forgetSplits()
        #expect([isFormed(atSecond: 61), isFormed(atSecond: 90)].last == true)
    }

    /// Lets node-1 exit, and start again at once.
    private mutating func exit(_ status: Basics.ExitStatus, atSecond second: Int64) {
        let now = Instant(nanoseconds: second * 1_000_000_000)
        mesh.processEnded(of: "node-1", status, by: .crash, onDemandPeers: [], at: now)
        mesh.update("node-1", state: .starting)
        mesh.launched("node-1", at: now)
        mesh.update("node-1", state: .ready)
    }

    private static let linkless = "{worker: {command: [program]}, mesh: {links: none}}"

    @Test mutating func aCrashBeforeTheMeshHasFormedHasToBeOutlasted() throws {
        self = try MeshTests(Self.linkless)
        exit(.code(1), atSecond: 3)
        #expect([isFormed(atSecond: 3), isFormed(atSecond: 9), isFormed(atSecond: 10)] == [false, false, true])
    }

    @Test mutating func aFormedMeshNeedsTwoCrashesInARowForALoop() throws {
        self = try MeshTests(Self.linkless)
        _ = isFormed(atSecond: 0)
        exit(.code(1), atSecond: 8)
        let wasFormed = isFormed(atSecond: 9)
        exit(.code(1), atSecond: 16)
        #expect([wasFormed, isFormed(atSecond: 17)] == [true, false])
        #expect(mesh.notes == ["node-1 crashed 2 times after getting ready, and may crash again"])
        #expect([isFormed(atSecond: 32), isFormed(atSecond: 33)] == [false, true])
    }

    @Test(arguments: [Basics.ExitStatus.signal(.kill), .signal(.terminate), .unknown])
    mutating func signalsFromOutsideMakeNoLoop(status: Basics.ExitStatus) throws {
        self = try MeshTests(Self.linkless)
        for second: Int64 in 1...3 { exit(status, atSecond: second) }
        #expect([isFormed(atSecond: 3)] == [true])
    }

    @Test mutating func aStopEndsALoop() throws {
        self = try MeshTests(Self.linkless)
        exit(.code(1), atSecond: 3)
        mesh.update("node-1", state: .stopped)
        #expect([isFormed(atSecond: 3)] == [true])
    }

    @Test mutating func programsThatMakeNoLinksAreFormedAfterAWhile() {
        mesh.awaitFirstLink(from: Instant(nanoseconds: 0))
        #expect([isFormed(atSecond: 1), isFormed(atSecond: 2)] == [false, true])
    }

    @Test(arguments: ["full", "connected"])
    mutating func linksThatTheUserDemandsAreAwaitedEvenIfNoneHasAppeared(links: String) throws {
        self = try MeshTests("{worker: {command: [program]}, mesh: {links: \(links)}}")
        mesh.awaitFirstLink(from: Instant(nanoseconds: 0))
        let wasFormed = isFormed(atSecond: 60)
        link(1, 2)
        link(1, 3)
        link(2, 3)
        #expect([wasFormed, isFormed(atSecond: 61)] == [false, true])
    }
}
