import ClusterConfig
import Supervision
import TestSupport
import Testing

@testable import Planning

/// Node 1 is a store, node 2 an app that comes after it, and node 3 a proxy that comes after both.
@Suite struct NodeStepTests {
    private let cluster: ClusterPlan

    init() throws {
        let yaml = "roles: {store: {}, app: {after: [store]}, proxy: {after: [store, app]}}"
        cluster = try ClusterPlan.parse(yaml, file: "cluster.yaml", variables: [:])
    }

    private func plan(
        _ action: NodeStep.Action,
        for chosen: [NodeName],
        _ activities: [NodeName: NodeStep.Subject.Activity] = [:]
    ) -> [NodeStep] {
        let nodes = (1...3).map(cluster.node).map {
            NodeStep.Subject(present: $0, next: $0, activity: activities[$0.name] ?? .running)
        }
        return NodeStep.plan(Dictionary(uniqueKeysWithValues: chosen.map { ($0, action) }), among: nodes)
    }

    @Test func everyKindOfStopWaitsForTheLaterRoles() {
        for action in [NodeStep.Action.stop(.request), .stop(.shutdown), .remove, .restart] {
            #expect(plan(action, for: [1, 2, 3]).map(\.awaitedExits) == [[2, 3], [3], []])
        }
    }

    @Test func startsWaitForTheEarlierRoles() {
        #expect(plan(.restart, for: [1, 2, 3]).map(\.awaitedStarts) == [[], [1], [1, 2]])
        #expect(plan(.start, for: [1, 2, 3], [2: .idle, 3: .idle]).map(\.awaitedStarts) == [[], [], [2]])
    }

    @Test func aStopWaitsForAStoreThatIsComingBackButForNoNodeThatKeepsRunning() {
        var pendingSteps = PendingSteps()
        pendingSteps.add(plan(.restart, for: [2]))
        #expect(pendingSteps.takeDueSteps(ending: [], returning: [1]) == [])
        #expect(pendingSteps.takeDueSteps(ending: [7]).map(\.node) == [2])
    }

    @Test func anAppThatIsStillRestartingEndsBeforeTheStoreAndStartsAfterIt() {
        let steps = [
            NodeStep(node: .first, action: .restart, awaitedExits: [2, 3]),
            NodeStep(node: 2, action: .start, awaitedStarts: [1]),
        ]
        #expect(plan(.restart, for: [1], [2: .restarting]) == steps)
    }

    @Test func aLaterRequestChangesWhatFollowsButNotTheWait() {
        var pendingSteps = PendingSteps()
        pendingSteps.add(plan(.stop(.request), for: [1, 2]))
        #expect(pendingSteps.takeDueSteps(ending: []).map(\.node) == [2])
        pendingSteps.add([NodeStep(node: .first, action: .start)])
        #expect(pendingSteps.takeDueSteps(ending: [2]) == [])
        #expect(pendingSteps.takeDueSteps(ending: []).map(\.action) == [.restart])
    }

    @Test func nodesThatWaitForEachOtherStopTogether() {
        var pendingSteps = PendingSteps()
        pendingSteps.add(
            [1, 2].map { NodeStep(node: NodeName($0), action: .restart, awaitedExits: [NodeName(3 - $0)]) }
        )
        #expect(pendingSteps.takeDueSteps(ending: []).map(\.node) == [1, 2])
    }
}
