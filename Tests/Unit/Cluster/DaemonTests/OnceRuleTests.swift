import ClusterConfig
import Testing

@testable import Daemon

@Suite struct OnceRuleTests {
    /// The state of one node's data.
    private enum Contents: Equatable {
        case empty
        case mayHaveData(path: String)
        case existing(pendingJobs: Set<String>)
    }

    private static let used = Contents.existing(pendingJobs: [])
    private static let waiting = Contents.existing(pendingJobs: ["seed"])

    /// Returns the rule for a cluster whose last node is the job, and that job.
    private func rule(_ roles: String, _ contents: [Contents]) throws -> (OnceRule, NodeSettings) {
        let plan = try ClusterPlan.parse(
            "worker: {command: x}\nroles: {\(roles)}",
            file: "cluster.yaml",
            variables: [:]
        )
        let subjects = zip(1...plan.nodes, contents).map { number, contents in
            let node = plan.node(number)
            let pendingJobs: Set<String>? = if case .existing(let jobs) = contents { jobs } else { nil }
            return OnceRule.Subject(settings: node, isMarked: node.keepsData == true, pendingJobs: pendingJobs)
        }
        let findData: OnceRule.Search = {
            if case .mayHaveData(let path) = contents[$0.number - 1] { path } else { nil }
        }
        return (OnceRule(subjects, findData: findData), plan.node(plan.nodes))
    }

    private func obstacle(_ roles: String, _ contents: Contents...) throws -> OnceRule.Obstacle? {
        let (rule, job) = try rule(roles, contents)
        return rule.obstacle(to: job)
    }

    @Test func onlyTheStoreDecides() throws {
        let roles = "db: {}, seed: {job: once, after: db}"
        for ownFolder in [.empty, Self.used] {
            #expect(try obstacle(roles, .empty, ownFolder) == nil)
            #expect(try obstacle(roles, Self.waiting, ownFolder) == nil)
            #expect(try obstacle(roles, Self.used, ownFolder) == .usedStore("db"))
            #expect(try obstacle(roles, .existing(pendingJobs: ["other"]), ownFolder) == .usedStore("db"))
            #expect(try obstacle(roles, .mayHaveData(path: "a"), ownFolder) == .possibleData(store: "db", path: "a"))
        }
    }

    @Test func aNewCacheIsNoReasonBesideAKeptDatabase() throws {
        let roles = "db: {keep_data: true}, cache: {}, seed: {job: once, after: [db, cache]}"
        #expect(try obstacle(roles, Self.used, .empty, Self.used) == .usedStore("db"))
        #expect(try obstacle(roles, .empty, Self.used, Self.used) == nil)
    }

    @Test func allStoresHaveToBeNew() throws {
        let roles = "a: {keep_data: true}, b: {keep_data: true}, seed: {job: once, after: [a, b]}"
        #expect(try obstacle(roles, .empty, Self.used, .empty) == .usedStore("b"))
        #expect(try rule(roles, [.empty, Self.used, .empty]).0.pendingJobsOfNewNodes == [:])
    }

    @Test func aNewReplicaFollowsTheOtherNodesOfItsRole() throws {
        let roles = "db: {nodes: 2}, seed: {job: once, after: db}"
        #expect(try rule(roles, [Self.used, .empty, Self.used]).0.pendingJobsOfNewNodes == [:])
        #expect(
            try rule(roles, [Self.waiting, .mayHaveData(path: "a"), Self.used]).0.pendingJobsOfNewNodes == [2: ["seed"]]
        )
    }

    @Test func withoutAfterEveryMarkedRoleIsAStore() throws {
        let roles = "db: {keep_data: true}, web: {}, seed: {job: once}"
        #expect(try obstacle(roles, Self.used, .empty, .empty) == .usedStore("db"))
        #expect(try rule(roles, [.empty, Self.used, Self.used]).0.pendingJobsOfNewNodes == [1: ["seed"]])
    }

    @Test func withoutAnyStoreTheWholeClusterHasToBeNew() throws {
        let roles = "web: {}, seed: {job: once}"
        #expect(try obstacle(roles, .empty, .empty) == nil)
        #expect(try obstacle(roles, Self.used, .empty) == .usedStore("web"))
        #expect(try obstacle(roles, .empty, Self.used) == .usedStore("seed"))
    }
}
