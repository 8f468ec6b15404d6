import ClusterConfig
import ClusterFiles
import Supervision
import Testing

@testable import Daemon

@Suite struct AdmissionTests {
    private struct Fake: AdmissionCandidate {
        var isDone = false
        var wanted: NodeSettings
        var state: NodeState
        var membership: Membership
        var isWanted = true
        var hasProcess = false
        var hasRun = false
        var skipsTurn = false
        var startCondition: StartCondition?
    }

    private static let hooks = "hooks: {ready: [r], adding: [a], added: [b]}"

    private func nodes(_ yaml: String, _ nodes: (NodeState, Membership)...) throws -> [Fake] {
        let plan = try ClusterPlan.parse(yaml, file: "cluster.yaml", variables: [:])
        return nodes.enumerated().map { Fake(wanted: plan.node(NodeName($0 + 1)), state: $1.0, membership: $1.1) }
    }

    private func lastStarts(_ nodes: [Fake]) -> Bool {
        if case .start = Admission(nodes: nodes).decision(on: nodes[nodes.count - 1]) { true } else { false }
    }

    private func hook(_ nodes: [Fake], failed: [NodeName] = []) -> String? {
        Admission(nodes: nodes).nextHook(failed: failed).map { hook, node, admitted in
            "\(hook.rawValue) in \(node.wanted.name.number) for \(admitted.map(\.wanted.name.number))"
        }
    }

    @Test(arguments: [
        (NodeState.starting, false), (.backoff, false), (.stopping, false), (.ready, true), (.failed, true),
    ])
    func inTurnANodeWaitsForEarlierOnesThatWillCome(earlier: NodeState, starts: Bool) throws {
        #expect(lastStarts(try nodes("mesh: {start: in turn}", (earlier, .new), (.starting, .new))) == starts)
    }

    @Test func aProgramThatDialsOnceWaitsForItsKnownPeer() throws {
        var nodes = try nodes("worker: {command: [p]}", (.starting, .new), (.starting, .new))
        #expect(lastStarts(nodes))
        nodes[1].startCondition = .knownPeer
        #expect(!lastStarts(nodes))
        nodes[0].state = .failed
        #expect(lastStarts(nodes))
    }

    @Test func theFirstNodesShareOneHookWhenAllAreReady() throws {
        #expect(hook(try nodes(Self.hooks, (.ready, .new), (.starting, .new))) == nil)
        let ready = try nodes(Self.hooks, (.ready, .new), (.ready, .new))
        #expect(hook(ready) == "ready in 1 for [1, 2]")
        #expect(hook(ready, failed: ["node-1"]) == nil)
    }

    @Test func newcomersJoinOneAtATime() throws {
        var nodes = try nodes(Self.hooks, (.ready, .member), (.starting, .new), (.starting, .new))
        #expect(!lastStarts(nodes))
        #expect(hook(nodes) == "adding in 2 for [2]")
        nodes[1].membership = .prepared
        #expect(hook(nodes) == nil)
        nodes[1].state = .ready
        #expect(hook(nodes) == "added in 2 for [2]")
        #expect(hook(nodes, failed: ["node-2"]) == "adding in 3 for [3]")
    }

    @Test func aNewcomerWaitsForMembersThatAreStarting() throws {
        #expect(hook(try nodes(Self.hooks, (.starting, .member), (.starting, .new))) == nil)
    }
}
