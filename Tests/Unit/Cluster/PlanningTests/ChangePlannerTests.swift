import ClusterConfig
import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import Planning

@Suite struct ChangePlannerTests {
    private let edit: [Change] = [.setting(.command)]
    private let shop = "roles: {db: {}, api: {after: db}, web: {after: api}, mail: {}}"

    // MARK: Who starts, and with what

    /// One node in each state, all out of date.
    private func outOfDate() throws -> DescribedCluster {
        var cluster = try DescribedCluster("nodes: 5", [.ready, .stopped, .failed, .paused, .stopping])
        for name in NodeName.first...5 { cluster.changes[name] = edit }
        return cluster
    }

    @Test(
        arguments: [
            ("up", [2, 3, 5], [], [2, 3, 5]),
            ("up --update", [2, 3, 5], [1], [1, 2, 3, 5]),
            ("save", [3], [1], [1, 2, 3, 5]),
            ("add", [6], [], []),
            ("start 1 2", [1, 2], [], []),
            ("start 1 2 --update", [1, 2], [], [2]),
            ("restart 1 4", [], [1, 4], []),
            ("restart 1 4 --update", [], [1, 4], [1, 4]),
        ] as [(String, [NodeName], [NodeName], [NodeName])]
    )
    func eachCommandChangesItsOwnNodes(
        command: String,
        started: [NodeName],
        restarted: [NodeName],
        withNewSettings: [NodeName]
    ) throws {
        let plan = try outOfDate().plan(command)
        #expect(plan.started == started)
        #expect(plan.restarted == restarted)
        #expect(plan.withNewSettings == withNewSettings)
    }

    @Test func anUpdateRestartsOnlyTheNodesThatDiffer() throws {
        var cluster = try DescribedCluster("nodes: 3", [.ready, .ready, .ready])
        cluster.changes[2] = edit
        let plan = try cluster.plan("up --update")
        #expect(plan.actions == [2: .restart])
        #expect(plan.liveUpdates.map(\.wanted.name) == [1, 3])
    }

    @Test(arguments: ["up --update", "save", "restart 1 --update"])
    func aProgramThatIsGoneRefusesAnUpdate(command: String) throws {
        var cluster = try DescribedCluster("nodes: 1", [.ready])
        cluster.facts.diffs[.first] = NodeDiff(wanted: cluster[1].settings)
        cluster.facts.diffs[.first]?.program.missing = ["../server.py"]
        let error = #expect(throws: APIError.self) { try cluster.plan(command) }
        #expect(error?.message.plain.contains("refers to ../server.py, which does not exist") == true)
        #expect(try cluster.plan("restart 1").restarted == [1])
    }

    // MARK: Order

    @Test func upStartsARoleAfterTheEarlierOnes() throws {
        let steps = try DescribedCluster("roles: {db: {}, web: {after: db}}", [.stopped]).plan("up").steps
        #expect(
            steps == [NodeStep(node: .first, action: .start), NodeStep(node: 2, action: .start, awaitedStarts: [1])]
        )
    }

    @Test func anUpdateStopsTheStoreLastAndStartsItFirst() throws {
        var cluster = try DescribedCluster("roles: {db: {}, web: {after: db}}", [.ready, .ready])
        cluster.changes = [1: edit, 2: edit]
        #expect(
            try cluster.plan("up --update").steps == [
                NodeStep(node: .first, action: .restart, awaitedExits: [2]),
                NodeStep(node: 2, action: .restart, awaitedReturns: [1], awaitedStarts: [1]),
            ]
        )
        #expect(try cluster.plan("restart 1").steps == [NodeStep(node: .first, action: .restart)])
    }

    // MARK: A part of the cluster

    @Test(arguments: [("db", [1]), ("web", [1, 2, 3]), ("api mail", [1, 2, 4])])
    func upWithRolesStartsThemAndWhatTheyComeAfter(roles: String, started: [NodeName]) throws {
        let new = try DescribedCluster(shop).plan("up \(roles)")
        #expect(new.created == [1, 2, 3, 4])
        #expect(new.started == started)
        #expect(new.newStopped == Set(1...4).subtracting(started))
        #expect(new.needs?.programs.map(\.name) == started)
        #expect(new.needs?.withNewPorts.map(\.name) == started)
        #expect(
            try DescribedCluster(shop, [.stopped, .stopped, .stopped, .stopped]).plan("up \(roles)").started == started
        )
    }

    @Test(arguments: ["{nodes: 0}", "{nodes: 0, job: once, command: x}"])
    func upRefusesARoleThatItWouldNotStart(role: String) throws {
        let cluster = try DescribedCluster("roles: {db: {}, extra: \(role)}")
        let error = #expect(throws: APIError.self) { try cluster.plan("up extra") }
        #expect(error?.message.plain.hasSuffix("supervisor add extra") == true)
    }

    @Test func theHookOfANewClusterNeedsAllRoles() throws {
        let hooked = shop + "\nhooks: {ready: [join]}"
        #expect(throws: APIError.self) { try DescribedCluster(hooked).plan("up web") }
        #expect(try DescribedCluster(hooked).plan("up web mail").started == [1, 2, 3, 4])
        #expect(try DescribedCluster(hooked, [.stopped]).plan("up db").started == [1])
    }

    @Test func anUpdateAlsoStartsARoleThatWasJustAddedToAfter() throws {
        let edited = "roles: {db: {}, web: {after: db}}"
        let cluster = try DescribedCluster("roles: {db: {}, web: {}}", [.stopped, .stopped], edited: edited)
        #expect(try cluster.plan("start 2 --update").started == [1, 2])
        #expect(try cluster.plan("start 2").started == [2])
    }

    @Test func anUpdateOfSomeRolesRestartsNoOther() throws {
        var cluster = try DescribedCluster(shop, [.ready, .ready, .ready, .ready])
        for name in NodeName.first...4 { cluster.changes[name] = edit }
        #expect(try cluster.plan("up api --update").actions == [1: .restart, 2: .restart])
    }

    @Test func startAlsoStartsWhatANodeComesAfterAndWaitsForIt() throws {
        var cluster = try DescribedCluster(shop, [.failed, .ready, .stopped, .stopped])
        cluster.changes[2] = edit
        for command in ["start 3", "start 3 --update"] {
            #expect(
                try cluster.plan(command).steps == [
                    NodeStep(node: .first, action: .start), NodeStep(node: 3, action: .start, awaitedStarts: [1]),
                ]
            )
        }
        #expect(try cluster.plan("restart 3").actions == [3: .restart])
    }

    @Test func theNodesThatUndeleteBringsBackStartWithWhatTheyComeAfter() throws {
        let cluster = try DescribedCluster(shop, [.stopped, .stopped, .stopped, .stopped])
        let request = ChangeRequest(returning: [cluster[2].settings], shell: nil)
        #expect(try cluster.plan(request).started == [1, 2])
    }

    // MARK: Files

    @Test(arguments: [
        ("up", "nodes: 1", FileChanges.Selection.nothing),
        ("start 1", "nodes: 1", .nothing),
        ("up --update", "nodes: 1", .all),
        ("start 1 --update", "nodes: 1", .all),
        ("start 1", "{nodes: 1, template: node-1}", .all),
        ("start 1", "roles: {migrate: {job: always, command: m}}", .all),
    ])
    func whichFilesAStartingNodeGets(command: String, yaml: String, files: FileChanges.Selection) throws {
        #expect(try DescribedCluster(yaml, [.stopped]).plan(command).files == [1: files])
    }

    @Test func whenPortsMoveEveryNodeGetsTheFilesThatNameThem() throws {
        let cluster = try DescribedCluster(
            "nodes: 2",
            [.stopped, .stopped],
            edited: "{nodes: 2, overrides: {node-2: {port: 9000}}}"
        )
        #expect(try cluster.plan("up").files == [1: .withPlaceholders, 2: .withPlaceholders])
    }

    @Test func aPlainStartKeepsThePromiseOfAnEarlierUpdate() throws {
        var cluster = try DescribedCluster("nodes: 1", [.stopping])
        cluster[1].awaitsAllFiles = true
        #expect(try cluster.plan("up").files == [1: .all])
    }

    // MARK: The cluster as a whole

    @Test(arguments: [
        ("up", NodeState.ready, "{nodes: 2, name: other}", false),
        ("add", .ready, "{nodes: 2, name: other}", false),
        ("restart 1", .ready, "{nodes: 2, name: other}", false),
        ("up", .stopped, "{nodes: 2, name: other}", true),
        ("up", .ready, "nodes: 3", true),
        ("up --update", .ready, "{nodes: 2, name: other}", true),
        ("restart 1 --update", .ready, "{nodes: 2, name: other}", true),
        ("up --update", .ready, "nodes: 2", false),
    ])
    func whenTheFileComesIntoForce(command: String, state: NodeState, edited: String, applies: Bool) throws {
        #expect(
            try DescribedCluster("nodes: 2", [state, state], edited: edited).plan(command).appliesClusterFile == applies
        )
    }

    @Test func nodesMayMoveOntoThePortsThatTheyAndThePageLeave() throws {
        var cluster = try DescribedCluster(
            "{nodes: 2, base_port: 5000}",
            [.ready, .ready],
            edited: "{nodes: 2, base_port: 4999}"
        )
        cluster.changes = [1: [.setting(.port)], 2: [.setting(.port)]]
        let needs = try #require(try cluster.plan("up --update").needs)
        #expect(needs.withNewPorts.map(\.port) == [5000, 5001])
        #expect(needs.vacated == [5000, 5001, 5002])
    }

    @Test func aPlainRestartChecksNothing() throws {
        #expect(try DescribedCluster("nodes: 1", [.ready]).plan("restart 1").needs == nil)
    }
}
