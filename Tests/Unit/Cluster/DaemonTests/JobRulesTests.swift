import ClusterConfig
import ClusterFiles
import ControlAPI
import Supervision
import Testing

@testable import Daemon

@Suite struct JobRulesTests {
    private let plan: ClusterPlan
    private let db = 1
    private let migrate = 2
    private let seed = 3

    init() throws {
        let roles = "db: {}, migrate: {job: always, command: m, after: db}, seed: {job: once, command: s, after: db}"
        plan = try ClusterPlan.parse("roles: {\(roles)}", file: "cluster.yaml", variables: [:])
    }

    private func node(_ number: Int, _ state: NodeState) -> UpPlanner.ExistingNode {
        let settings = plan.node(number)
        let activity: NodeStep.Subject.Activity = state == .ready ? .running : .idle
        return .init(settings: settings, earlier: settings, state: state, activity: activity, membership: .member)
    }

    private func decide(
        _ request: AddNodes = AddNodes(.configured),
        among nodes: [UpPlanner.ExistingNode] = [],
        prepare: (inout UpPlanner) -> Void = { _ in }
    ) throws -> UpPlan {
        var planner = UpPlanner(cluster: plan, layout: Layout(directory: "/c"), nodes: nodes, folders: FolderSurvey())
        prepare(&planner)
        return planner.plan(for: request, with: try planner.additions(for: request))
    }

    @Test func theUpThatCreatesTheClusterRunsAllJobs() throws {
        #expect(try decide().jobs == [migrate: .always, seed: .newCluster])
    }

    @Test func anUpAfterDownHoldsTheSeedBack() throws {
        let result = try decide { $0.isCreated = true }
        #expect(result.jobs == [migrate: .always])
        #expect(result.heldJobs == [seed: .existingCluster] && result.skips(seed))
    }

    @Test func aSeedThatIsAddedToTheFileWaits() throws {
        #expect(try decide(among: [node(db, .ready)]).heldJobs == [seed: .existingCluster])
    }

    @Test func oldDataPreventsTheFirstRun() throws {
        let found = OldData(role: "db", path: "/c/data/rows")
        #expect(try decide { $0.oldData = ["seed": found] }.heldJobs == [seed: .oldData(found)])
    }

    @Test func aFailedSeedIsNeitherRepeatedNorSkipped() throws {
        var failed = node(seed, .failed)
        failed.hasFailed = true
        let result = try decide(among: [node(db, .ready), node(migrate, .stopped), failed])
        #expect(result.heldJobs == [seed: .failure] && !result.skips(seed) && !result.starts(seed))
    }

    @Test func aSeedIsMentionedAgainOnlyIfItsDatabaseIsReplaced() throws {
        var done = node(seed, .stopped)
        done.isDone = true
        done.hasSucceeded = true
        #expect(try decide(among: [node(db, .ready), node(migrate, .stopped), done]).heldJobs.isEmpty)
        let replaced = try decide(among: [node(migrate, .stopped), done])
        #expect(replaced.heldJobs == [seed: .existingCluster] && replaced.jobs[seed] == nil)
    }

    @Test func addRunsTheJobThatItNames() throws {
        #expect(try decide(AddNodes(.more(1), role: "seed"), among: [node(db, .ready)]).jobs == [2: .requested])
    }
}
