import Supervision
import Testing

@testable import ClusterConfig

struct StrictHealthTests {
    /// Every subset of the keys, each with its default value.
    private static let sections = ["check: auto", "interval: 1s", "timeout: 5s", "startup: 30s"].reduce([[String]()]) {
        sections,
        key in sections + sections.map { $0 + [key] }
    }

    private func health(_ keys: [String]) throws -> HealthPolicy {
        let read = try plan("health: {\(keys.joined(separator: ", "))}")
        #expect(try plan(read.yaml) == read, "a copy gets its plan from this text")
        return try #require(read.lifecycle.health)
    }

    @Test(arguments: sections)
    func onlyAChangedDeadlineIsStrictWhateverTheOtherKeys(keys: [String]) throws {
        let usual = try health(keys)
        #expect(!usual.isTimeoutStrict && !usual.isStartupStrict)
        let timeout = try health(keys.filter { !$0.hasPrefix("timeout") } + ["timeout: 9s"])
        #expect(timeout.isTimeoutStrict && !timeout.isStartupStrict)
        let startup = try health(keys.filter { !$0.hasPrefix("startup") } + ["startup: 9s"])
        #expect(!startup.isTimeoutStrict && startup.isStartupStrict)
    }

    @Test func aRoleInheritsTheTimesOfASectionWithoutACheck() throws {
        let read = try plan("{health: {check: none, timeout: 9s}, roles: {a: {command: a, health: {check: auto}}}}")
        #expect(read.node(1).lifecycle.health?.timeout == .seconds(9))
        #expect(try plan(read.yaml) == read)
    }
}
