import Basics
import Testing

@testable import Daemon

@Suite struct PoolHistoryTests {
    @Test func aBurstOfWritesDoesNotPushOutTheContentBeforeIt() {
        var history = PoolHistory()
        history.read([0], now: .origin)
        #expect(history.earlier(now: .origin) == [0])
        history.read([1], now: .origin + .seconds(10))
        let burst = Instant.origin + .seconds(20)
        for number in UInt8(2)...20 { history.read([number], now: burst) }
        #expect(history.earlier(now: burst + .seconds(1)) == [1])
        #expect(history.earlier(now: burst + PoolHistory.reach) == [20])
    }
}
