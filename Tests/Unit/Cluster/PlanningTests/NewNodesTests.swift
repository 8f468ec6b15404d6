import ClusterConfig
import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import Planning

@Suite struct NewNodesTests {
    private let foreign = FolderSurvey.Entry.foreign(isUsers: true)

    private func plan(
        _ command: String,
        among states: [NodeState?] = [],
        folders: [NodeName: FolderSurvey.Entry] = [:],
        yaml: String = "nodes: 3"
    ) throws -> ChangePlan {
        var cluster = try DescribedCluster(yaml, states)
        cluster.facts.folders.entries = folders
        return try cluster.plan(command)
    }

    private func seats(_ command: String, among states: [NodeState?] = [], kept: [NodeName: NodeRole] = [:]) throws
        -> [String]
    {
        var cluster = try DescribedCluster("roles: {hub: {}, peer: {nodes: 2}}", states)
        cluster.facts.folders.entries = kept.mapValues { _ in .kept }
        cluster.facts.folders.keptRoles = kept
        return try cluster.plan(command).new.settings.map {
            "\($0.name.number) \($0.role?.name ?? "") \($0.role?.index ?? 0)"
        }
    }

    @Test func eachRoleGetsTheNodesThatItLacks() throws {
        #expect(try seats("up") == ["1 hub 1", "2 peer 1", "3 peer 2"])
        #expect(try seats("up", among: [nil, .ready, .ready, .ready]) == ["1 hub 1"])
        #expect(try seats("add hub", among: [.ready, .ready, .ready]) == ["4 hub 2"])
    }

    @Test func aKeptFolderGoesToItsOwnRoleOnly() throws {
        #expect(try seats("up", kept: [1: NodeRole("peer", index: 2)]) == ["1 peer 2", "2 hub 1", "3 peer 1"])
    }

    @Test func aRequestWithoutARoleMeansTheOneWithSeveralNodes() throws {
        #expect(try seats("add", among: [.ready, .ready, .ready]) == ["4 peer 3"])
        #expect(try seats("up 3") == ["1 hub 1", "2 peer 1", "3 peer 2", "4 peer 3"])
    }

    @Test(arguments: ["add peers", "up peers"]) func aMisspeltRoleIsRefused(command: String) {
        let error = #expect(throws: APIError.self) { try seats(command) }
        #expect(error?.message.plain.hasPrefix("there is no role peers") == true)
    }

    @Test func upToFillsGapsAndStartsWhatIsNotRunning() throws {
        let plan = try plan("up 5", among: [.ready, nil, .failed, .stopping])
        #expect(plan.started == [2, 3, 4, 5])
        #expect(plan.created == [2, 5])
        #expect(plan.new.all.map(\.name) == [1, 2, 3, 4, 5])
    }

    @Test func upToFewerThanThereAreMakesNone() throws {
        let plan = try plan("up 1", among: [nil, .stopped, nil, nil, .stopped])
        #expect(plan.started == [2, 5])
        #expect(plan.created.isEmpty)
    }

    @Test func addTakesTheNextFreeNumbersAndStartsNoOther() throws {
        let plan = try plan("add 2", among: [.stopped, nil, .ready], folders: [2: foreign, 5: .kept])
        #expect(plan.started == [4, 6])
        #expect(plan.created == [4, 6])
        #expect(plan.new.skipped == [2, 5])
    }

    @Test func upTakesKeptFoldersAndClonesAndComparesThemWithTheTemplate() throws {
        let plan = try plan("up --update", folders: [2: .kept, 7: .clone])
        #expect(plan.created == [1, 2, 7])
        #expect(plan.new.nodes.map(\.folder) == [.fromTemplate, .kept, .madeByUser])
        #expect(plan.files == [2: .all, 7: .all])
    }

    @Test func aBareUpMakesDeletedFoldersAgain() throws {
        var cluster = try DescribedCluster("nodes: 3", [.ready, .ready, .ready])
        cluster.facts.deleted = [(5, nil)]
        #expect(try cluster.plan("up").created == [5])
    }

    @Test(arguments: [(2, []), (3, []), (4, [4])]) func aSaveCreatesNodesOnlyIfTheirNumberHasGrown(
        count: Int,
        created: [NodeName]
    ) throws {
        let cluster = try DescribedCluster("nodes: 3", [.ready, .ready, .ready], edited: "nodes: \(count)")
        #expect(try cluster.plan("save").created == created)
    }

    @Test func foreignFolderInRangeIsNamed() {
        let error = #expect(throws: APIError.self) { try plan("up 3", folders: [2: foreign]) }
        #expect(error?.code == .conflict)
        #expect(error?.message.plain.contains("/cluster/node-2") == true)
    }

    @Test func foreignFolderBeyondTheRangeIsNoMatter() throws {
        #expect(try plan("up 3", folders: [9: foreign]).created == [1, 2, 3])
    }

    @Test func moreNodesThanPortsAreRefused() {
        let error = #expect(throws: APIError.self) { try plan("add 3", yaml: "nodes: 1\nbase_port: 65533") }
        #expect(error?.message.plain.contains("node-3") == true)
    }

    @Test func theHookAddingNeedsMembers() throws {
        var cluster = try DescribedCluster("hooks: {adding: [announce]}", [.ready, .failed])
        for name in NodeName.first...2 { cluster[name].membership = .new }
        let error = #expect(throws: APIError.self) { try cluster.plan("add") }
        #expect(error?.message.plain.hasPrefix("cannot add nodes: node-2 has failed") == true)
    }
}
