import Basics
import Gossip
import Testing

@testable import BuiltInNode

@Suite struct FlowControlTests {
    private let slow = LinkID(number: 1)
    private let other = LinkID(number: 2)
    private let patience = FlowControl.patience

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
        flow.fellBehind(slow, now: .origin + patience / 2)
        #expect(flow.deadline == .origin + patience, "more to read gives it no more time")
        flow.leaveBehind(now: .origin + patience / 2)
        #expect(flow.isAwaiting(slow))
        flow.wait(7)
        flow.leaveBehind(now: .origin + patience)
        #expect(flow.takeReleased() == [7])

        flow.fellBehind(slow, now: .origin + patience)
        #expect(!flow.isAwaiting(slow), "nobody waits for it again")
        flow.caughtUp(slow)
        flow.fellBehind(slow, now: .origin + patience * 2)
        #expect(flow.isAwaiting(slow))
    }

    @Test func eachPeerHasItsOwnTime() {
        var flow = FlowControl()
        flow.fellBehind(slow, now: .origin)
        flow.fellBehind(other, now: .origin + patience / 2)
        flow.leaveBehind(now: .origin + patience)
        #expect(!flow.isAwaiting(slow) && flow.isAwaiting(other))
        #expect(flow.deadline == .origin + patience * 3 / 2)
    }
}
