import Supervision
import Testing

@testable import ClusterConfig

struct StrictHealthTests {
    @Test(arguments: [
        ("interval: 2s", false, false), ("timeout: 5s", true, false), ("startup: 30s", false, true),
        ("check: auto, interval: 1s, timeout: 5s, startup: 30s", false, false),
        ("check: auto, interval: 1s, timeout: 9s, startup: 30s", true, false),
    ])
    func onlyADeadlineThatTheUserHasChosenIsStrict(keys: String, timeout: Bool, startup: Bool) throws {
        let health = try #require(try plan("health: {\(keys)}").lifecycle.health)
        #expect(health.isTimeoutStrict == timeout && health.isStartupStrict == startup)
    }
}
