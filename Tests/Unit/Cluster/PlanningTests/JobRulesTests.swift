import ClusterConfig
import ControlAPI
import Supervision
import TestSupport
import Testing

@testable import Planning

@Suite struct JobRulesTests {
    private let shop = """
        roles:
          db: {keep_data: true}
          migrate: {job: always, command: m, after: db}
          seed: {job: once, command: s, after: migrate}
          web: {after: seed}
          mail: {}
        """
    private let db = NodeName(1)
    private let migrate = NodeName(2)
    private let seed = NodeName(3)
    private let web = NodeName(4)
    private let mail = NodeName(5)

    /// The shop after its first `up`.
    private func filled(servers: NodeState = .ready) throws -> DescribedCluster {
        var cluster = try DescribedCluster(shop, [servers, .stopped, .stopped, servers, servers])
        cluster.finish(migrate, seed)
        return cluster
    }

    // MARK: job: once

    @Test func theUpThatCreatesTheClusterRunsAllJobs() throws {
        #expect(try DescribedCluster(shop).plan("up").jobs == [migrate: .always, seed: .newCluster])
    }

    @Test func anUpWithRolesRunsOnlyTheJobsThatTheyComeAfter() throws {
        #expect(try DescribedCluster(shop).plan("up web").jobs == [migrate: .always, seed: .newCluster])
        let plan = try DescribedCluster(shop).plan("up db")
        #expect(plan.jobs.isEmpty && plan.heldJobs.isEmpty)
    }

    @Test func anUpAfterDownHoldsTheSeedBack() throws {
        var cluster = try DescribedCluster(shop)
        cluster.facts.isCreated = true
        let plan = try cluster.plan("up")
        #expect(plan.jobs == [migrate: .always])
        #expect(plan.heldJobs == [seed: .existingCluster] && plan.skips(seed))
    }

    @Test func aSeedThatIsAddedToTheFileWaits() throws {
        #expect(try DescribedCluster(shop, [.ready]).plan("up").heldJobs == [seed: .existingCluster])
    }

    @Test func aFolderThatWasSetAsideIsNotSeededAgain() throws {
        var cluster = try DescribedCluster(shop)
        cluster.facts.folders.entries = [db: .kept]
        cluster.facts.folders.keptRoles = [db: NodeRole("db", index: 1)]
        #expect(try cluster.plan("up").heldJobs == [seed: .existingCluster])
    }

    @Test func oldDataPreventsTheFirstRun() throws {
        var cluster = try DescribedCluster(shop)
        let found = OldData(role: "db", path: "/cluster/data/rows")
        cluster.facts.oldData = ["seed": found]
        #expect(try cluster.plan("up").heldJobs == [seed: .oldData(found)])
    }

    @Test(arguments: ["up", "up --update", "up web", "up seed", "start 4", "start 1 4 5"])
    func aFailedSeedIsNeitherRepeatedNorSkipped(command: String) throws {
        var cluster = try DescribedCluster(shop, [.ready, .stopped, .failed, .stopped, .ready])
        cluster.finish(migrate)
        cluster[seed].hasFailed = true
        let plan = try cluster.plan(command)
        #expect(plan.heldJobs == [seed: .failure] && !plan.skips(seed) && plan.actions[seed] == nil)
    }

    @Test(arguments: ["up", "up --update", "up seed", "save", "add web", "start 4 --update", "restart 1 4 --update"])
    func noEditRunsASeedAgain(command: String) throws {
        var cluster = try filled()
        for number in [db, migrate, web] { cluster.changes[number] = [.setting(.command)] }
        let plan = try cluster.plan(command)
        #expect(plan.actions[seed] == nil && plan.heldJobs.isEmpty)
    }

    @Test func aSeedIsMentionedAgainIfItsDatabaseIsReplaced() throws {
        var cluster = try filled()
        cluster.facts.nodes.removeFirst()
        let plan = try cluster.plan("up")
        #expect(plan.heldJobs == [seed: .existingCluster] && plan.jobs[seed] == nil)
    }

    @Test func aRequestThatNamesASeedRunsIt() throws {
        #expect(try filled().plan("start 3").jobs == [seed: .requested])
        #expect(try filled().plan("restart 3").jobs == [seed: .requested])
        #expect(try filled().plan("add seed").jobs == [6: .requested])
    }

    @Test(arguments: ["up", "up --update", "save"]) func aFailedJobOnRequestIsLeftAlone(command: String) throws {
        var cluster = try DescribedCluster("roles: {db: {}, task: {job: once, nodes: 0, command: t}}", [.ready])
        let task = cluster.facts.cluster.node(2, as: NodeRole("task", index: 1))
        cluster.facts.nodes.append(ExistingNode(task, earlier: task, .failed, .idle))
        cluster[2].hasFailed = true
        let plan = try cluster.plan(command)
        #expect(plan.actions.isEmpty && plan.heldJobs.isEmpty)
    }

    // MARK: job: always

    @Test(arguments: [
        ("up", true), ("up --update", true), ("up web", true), ("up db mail", false), ("save", false),
        ("add web", false),
        ("start 4", false), ("start 4 --update", false), ("restart 4", false), ("restart 1 --update", false),
    ])
    func whenAMigrationRunsAgain(command: String, runs: Bool) throws {
        for state in [NodeState.ready, .stopped] {
            #expect(try filled(servers: state).plan(command).jobs == (runs ? [migrate: .always] : [:]))
        }
    }

    @Test func aSaveRunsAMigrationIfItHasChangedOrALaterRoleRestarts() throws {
        var cluster = try filled()
        cluster.changes = [mail: [.programFile("mail.py")]]
        #expect(try cluster.plan("save").jobs.isEmpty)
        cluster.changes = [web: [.programFile("web.py")]]
        #expect(try cluster.plan("save").jobs == [migrate: .always])
        cluster.changes = [migrate: [.programFile("0002.sql")]]
        #expect(try cluster.plan("save").jobs == [migrate: .changed(["0002.sql"])])
    }

    @Test func aMigrationRunsForADatabaseThatIsAddedAnew() throws {
        var cluster = try filled()
        cluster.facts.nodes.removeFirst()
        #expect(try cluster.plan("add db").jobs == [migrate: .newRole("db")])
    }

    @Test func startRunsAMigrationThatHasNotRunAndSkipsTheSeed() throws {
        let plan = try DescribedCluster(shop, [.ready, .stopped, .stopped, .stopped, .stopped]).plan("start 4")
        #expect(plan.started == [migrate, web])
        #expect(plan.skips(seed))
    }
}
