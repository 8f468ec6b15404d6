import Supervision
import Testing

@testable import ClusterConfig

struct StrictHealthTests {
    @Test(arguments: [
        ("interval: 2s", false, false), ("timeout: 5s", true, false), ("startup: 30s", false, true),
        ("timeout: 5s, startup: 30s", true, true), ("timeout: 5s, startup: 9s", true, true),
        ("check: auto, interval: 1s, timeout: 5s, startup: 30s", false, false),
        ("check: auto, interval: 1s, timeout: 9s, startup: 30s", true, false),
    ])
    func onlyADeadlineThatTheUserHasChosenIsStrict(keys: String, timeout: Bool, startup: Bool) throws {
        let read = try plan("health: {\(keys)}")
        #expect(try plan(read.yaml) == read, "a copy gets its plan from this text")
        let health = try #require(read.lifecycle.health)
        #expect(health.isTimeoutStrict == timeout && health.isStartupStrict == startup)
    }
}
