import Basics
import Testing

@Suite struct InstantTests {
    @Test(arguments: [(0, 10, 0, 0), (1, 10, 0, 10), (20, 10, 20, 20), (29, 10, 20, 30), (7, 0, 7, 7), (7, -1, 7, 7)])
    func anInstantIsRoundedToAGrain(time: Int64, grain: Int64, down: Int64, up: Int64) {
        let instant = Instant(nanoseconds: time)
        #expect(instant.roundedDown(to: .nanoseconds(grain)).nanoseconds == down)
        #expect(instant.roundedUp(to: .nanoseconds(grain)).nanoseconds == up)
    }

    @Test func noDeadlineStaysNone() {
        #expect(Instant.distantFuture.roundedUp(to: .seconds(1)) == .distantFuture)
    }
}
