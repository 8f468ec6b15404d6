import Basics
import ControlAPI
import Testing

@Suite struct LinkConditionsTests {
    private func conditions(
        _ impairment: LinkImpairment,
        seed: UInt64 = 1,
        replacing before: LinkConditions? = nil
    ) -> LinkConditions {
        LinkConditions(impairment, seed: seed, from: "node-1", to: "node-2", replacing: before)
    }

    private func losses(_ conditions: inout LinkConditions, _ types: [String]) -> [Bool] {
        types.map { type in Array(type.utf8).withUnsafeBytes { conditions.loses(type: $0) } }
    }

    private static func after(_ milliseconds: Int) -> Instant { .origin + .milliseconds(milliseconds) }

    @Test func aLinkWithoutFaultsLosesAndDelaysNothing() {
        var link = conditions(.none)
        #expect(losses(&link, ["A", "", "A"]) == [false, false, false])
        #expect(link.arrival(ofBytes: 1 << 20, now: .origin) == .origin)
    }

    @Test func theFirstMessagesOfATypeAreDropped() {
        let rule = LinkImpairment(drops: [MessageDrop(type: "B"), MessageDrop(type: "A", limit: 2)])
        var link = conditions(rule)
        #expect(losses(&link, ["A", "C", "b", "A", "A", "B", ""]) == [true, false, true, true, false, true, false])
        var later = conditions(LinkImpairment(delayMilliseconds: 5, drops: rule.drops), replacing: link)
        #expect(losses(&later, ["A"]) == [false], "a change of another rule does not begin to count again")
        var healed = conditions(.none, replacing: later)
        #expect(losses(&healed, ["B"]) == [false])
        var again = conditions(rule, replacing: healed)
        #expect(losses(&again, ["A"]) == [true])
    }

    @Test func theSeedChoosesWhatIsLost() {
        func lost(seed: UInt64) -> [Bool] {
            var link = conditions(LinkImpairment(loss: 0.5), seed: seed)
            return (0..<64).map { _ in link.drawLoss() }
        }
        #expect(lost(seed: 1) == lost(seed: 1))
        #expect(lost(seed: 1) != lost(seed: 2))
        #expect((16...48).contains(lost(seed: 3).count { $0 }))
    }

    @Test func aChangedFaultDoesNotLoseTheSameMessagesAgain() {
        var whole = conditions(LinkImpairment(loss: 0.5))
        let all = (0..<32).map { _ in whole.drawLoss() }
        var first = conditions(LinkImpairment(loss: 0.5))
        let begin = (0..<16).map { _ in first.drawLoss() }
        var second = conditions(LinkImpairment(delayMilliseconds: 1, loss: 0.5), replacing: first)
        #expect(begin + (0..<16).map { _ in second.drawLoss() } == all)
    }

    @Test func aNewRateBeginsWithAnIdleLink() {
        var slow = conditions(LinkImpairment(bytesPerSecond: 100))
        _ = slow.arrival(ofBytes: 10_000, now: .origin)
        var delayed = conditions(LinkImpairment(delayMilliseconds: 5, bytesPerSecond: 100), replacing: slow)
        #expect(delayed.arrival(ofBytes: 1, now: .origin) == Self.after(100_015), "the same rate is still busy")
        var fast = conditions(LinkImpairment(bytesPerSecond: 1_000), replacing: slow)
        #expect(fast.arrival(ofBytes: 1, now: .origin) == Self.after(1))
    }

    @Test func aRateSpreadsMessagesOverTime() {
        var link = conditions(LinkImpairment(delayMilliseconds: 10, bytesPerSecond: 1_000))
        #expect(link.arrival(ofBytes: 100, now: .origin) == Self.after(110))
        #expect(link.arrival(ofBytes: 50, now: .origin) == Self.after(160), "the second waits for the first")
        #expect(link.arrival(ofBytes: 50, now: Self.after(1_000)) == Self.after(1_060), "an idle link saves nothing up")
    }
}
