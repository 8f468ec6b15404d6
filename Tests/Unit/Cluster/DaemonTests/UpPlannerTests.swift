import ClusterConfig
import ControlAPI
import Supervision
import Testing

@testable import ClusterFiles
@testable import Daemon

@Suite struct UpPlannerTests {
    private func changes(
        _ amount: AddNodes.Amount,
        known: [Int: NodeState] = [:],
        folders: [Int: FolderSurvey.Entry] = [:],
        deleted: Set<Int> = [],
        outOfDate: Set<Int> = [],
        yaml: String = "nodes: 3"
    ) throws -> UpPlan {
        let plan = try ClusterPlan.parse(yaml, file: "cluster.yaml", variables: [:])
        var nodes = known.sorted { $0.key < $1.key }.map { present(plan.node($0.key), $0.value, .new) }
        for index in nodes.indices where outOfDate.contains(nodes[index].settings.number) {
            nodes[index].changes = [.setting(.command)]
        }
        let (layout, survey) = (Layout(directory: "/cluster"), FolderSurvey(entries: folders))
        let planner = UpPlanner(
            cluster: plan,
            layout: layout,
            nodes: nodes,
            folders: survey,
            deleted: deleted.map { ($0, nil) }
        )
        let request = AddNodes(amount)
        return planner.plan(for: request, with: try planner.additions(for: request))
    }

    private func present(_ node: NodeSettings, _ state: NodeState, _ membership: Membership) -> UpPlanner.ExistingNode {
        let activity: NodeStep.Subject.Activity = state == .ready ? .running : state == .stopping ? .stopping : .idle
        return .init(settings: node, earlier: node, state: state, activity: activity, membership: membership)
    }

    private let shop = "roles: {store: {}, app: {after: [store]}}"

    @Test func upStartsARoleAfterTheEarlierOnes() throws {
        let steps = try changes(.configured, known: [1: .stopped], yaml: shop).steps
        #expect(steps == [NodeStep(node: 1, action: .start), NodeStep(node: 2, action: .start, awaitedStarts: [1])])
    }

    @Test func anUpdateStopsTheStoreLastAndStartsItFirst() throws {
        let steps = try changes(.configured, known: [1: .ready, 2: .ready], outOfDate: [1, 2], yaml: shop).steps
        #expect(
            steps == [
                NodeStep(node: 1, action: .restart, awaitedExits: [2]),
                NodeStep(node: 2, action: .restart, awaitedReturns: [1], awaitedStarts: [1]),
            ]
        )
    }

    @Test func aSaveStartsAFailedNodeButNoStoppedOne() throws {
        let steps = try changes(.present, known: [1: .stopped, 2: .failed, 3: .ready], outOfDate: [1, 2]).steps
        #expect(steps == [NodeStep(node: 2, action: .start)])
    }

    private let foreign = FolderSurvey.Entry.foreign(isUsers: true)

    private func seats(_ request: AddNodes, known: [Int] = [], kept: [Int: NodeRole] = [:]) throws -> [String] {
        let plan = try ClusterPlan.parse("roles: {hub: {}, peer: {nodes: 2}}", file: "cluster.yaml", variables: [:])
        let survey = FolderSurvey(entries: kept.mapValues { _ in .kept(.id("a")) }, keptRoles: kept)
        let nodes = known.map { present(plan.node($0), .ready, .member) }
        return try UpPlanner(cluster: plan, layout: Layout(directory: "/cluster"), nodes: nodes, folders: survey)
            .additions(for: request).create.map(\.settings)
            .map { "\($0.number) \($0.role?.name ?? "") \($0.role?.index ?? 0)" }
    }

    @Test func eachRoleGetsTheNodesThatItLacks() throws {
        #expect(try seats(AddNodes(.configured)) == ["1 hub 1", "2 peer 1", "3 peer 2"])
        #expect(try seats(AddNodes(.configured), known: [2, 3, 4]) == ["1 hub 1"])
        #expect(try seats(AddNodes(.more(1), role: "hub"), known: [1, 2, 3]) == ["4 hub 2"])
    }

    @Test func aKeptFolderGoesToItsOwnRoleOnly() throws {
        let kept = [1: NodeRole("peer", index: 2)]
        #expect(try seats(AddNodes(.configured), kept: kept) == ["1 peer 2", "2 hub 1", "3 peer 1"])
    }

    @Test func aRequestWithoutARoleMeansTheOneWithSeveralNodes() throws {
        #expect(try seats(AddNodes(.more(1)), known: [1, 2, 3]) == ["4 peer 3"])
        #expect(try seats(AddNodes(.upTo(3))) == ["1 hub 1", "2 peer 1", "3 peer 2", "4 peer 3"])
        #expect(throws: APIError.self) { try seats(AddNodes(.more(1), role: "peers")) }
    }

    @Test func upToFillsGapsAndStartsWhatIsNotRunning() throws {
        let changes = try changes(.upTo(5), known: [1: .ready, 3: .failed, 4: .stopping])
        #expect(changes.start == [3, 4])
        #expect(changes.new == [2, 5])
        #expect(changes.all.map(\.number) == [1, 2, 3, 4, 5])
    }

    @Test func upToFewerThanThereAreMakesNone() throws {
        let changes = try changes(.upTo(1), known: [2: .stopped, 5: .stopped])
        #expect(changes.start == [2, 5])
        #expect(changes.new.isEmpty)
    }

    @Test func moreTakesTheNextFreeNumbersAndStartsNoOther() throws {
        let changes = try changes(
            .more(2),
            known: [1: .stopped, 3: .ready],
            folders: [2: foreign, 5: .kept(.id("a"))]
        )
        #expect(changes.start.isEmpty)
        #expect(changes.new == [4, 6])
        #expect(changes.skipped == [2, 5])
    }

    @Test func upTakesKeptFoldersAndClones() throws {
        let changes = try changes(.configured, folders: [2: .kept(.id("a")), 7: .clone])
        #expect(changes.new == [1, 2, 7])
        #expect(changes.create.map(\.folder) == [.fromTemplate, .kept(.id("a")), .madeByUser])
    }

    @Test func aBareUpMakesDeletedFoldersAgain() throws {
        #expect(try changes(.configured, known: [1: .ready, 2: .ready, 3: .ready], deleted: [5]).new == [5])
    }

    @Test func foreignFolderInRangeIsNamed() {
        let error = #expect(throws: APIError.self) { try changes(.upTo(3), folders: [2: foreign]) }
        #expect(error?.code == .conflict)
        #expect(error?.message.plain.contains("/cluster/node-2") == true)
    }

    @Test func foreignFolderBeyondTheRangeIsNoMatter() throws {
        #expect(try changes(.upTo(3), folders: [9: foreign]).new == [1, 2, 3])
    }

    @Test func moreNodesThanPortsAreRefused() {
        let error = #expect(throws: APIError.self) { try changes(.more(3), yaml: "nodes: 1\nbase_port: 65533") }
        #expect(error?.message.plain.contains("node-3") == true)
    }

    @Test func theHookAddingNeedsMembers() {
        let error = #expect(throws: APIError.self) {
            try changes(.more(1), known: [1: .ready, 2: .failed], yaml: "hooks: {adding: [announce]}")
        }
        #expect(error?.message.plain.hasPrefix("cannot add nodes: node-2 has failed") == true)
    }
}

extension UpPlan {
    fileprivate var new: [Int] { create.map(\.settings.number) }
}
