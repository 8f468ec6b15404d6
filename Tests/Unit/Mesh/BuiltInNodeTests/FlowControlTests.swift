import Basics
import Gossip
import Testing

@testable import BuiltInNode

@Suite struct FlowControlTests {
    private let slow = LinkID(number: 1)
    private let other = LinkID(number: 2)
    private let timeout = FlowControl.timeout

    @Test func clientsWaitUntilEveryPeerHasCaughtUp() {
        var flow = FlowControl()
        flow.fellBehind(slow, now: .origin)
        flow.fellBehind(other, now: .origin)
        flow.wait(7)
        flow.wait(8)
        flow.caughtUp(slow)
        #expect(flow.isAwaiting && flow.takeReleased().isEmpty)
        flow.caughtUp(other)
        #expect(!flow.isAwaiting && flow.takeReleased() == [7, 8])
        #expect(flow.takeReleased().isEmpty && flow.deadline == .distantFuture)
    }

    @Test func aPeerThatTakesTooLongIsLeftBehindUntilItHasCaughtUp() {
        var flow = FlowControl()
        flow.fellBehind(slow, now: .origin)
        flow.fellBehind(slow, now: .origin + timeout / 2)
        #expect(flow.deadline == .origin + timeout, "more to read gives it no more time")
        flow.leaveBehind(now: .origin + timeout / 2)
        #expect(flow.isAwaiting(slow))
        flow.wait(7)
        flow.leaveBehind(now: .origin + timeout)
        #expect(flow.takeReleased() == [7])

        flow.fellBehind(slow, now: .origin + timeout)
        #expect(!flow.isAwaiting(slow), "nobody waits for it again")
        flow.caughtUp(slow)
        flow.fellBehind(slow, now: .origin + timeout * 2)
        #expect(flow.isAwaiting(slow))
    }

    @Test func eachPeerHasItsOwnTime() {
        var flow = FlowControl()
        flow.fellBehind(slow, now: .origin)
        flow.fellBehind(other, now: .origin + timeout / 2)
        flow.leaveBehind(now: .origin + timeout)
        #expect(!flow.isAwaiting(slow) && flow.isAwaiting(other))
        #expect(flow.deadline == .origin + timeout * 3 / 2)
    }
}
