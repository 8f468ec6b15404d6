import Basics
import ControlAPI
import Testing

@testable import WireModel

private struct Datagrams {
    final class Inbox {
        var texts: [String] = []
    }

    let inbox = Inbox()
    var queue = DatagramQueue()
    let link = LinkDirection(from: "node-1", to: "node-2")
    let recorder = MessageRecorder(maxBatchBytes: 1 << 20)
    let traps = ArmedTraps()
    var now = Instant.origin + .seconds(1)

    init(_ change: (inout LinkImpairment) -> Void = { _ in }) {
        var impairment = LinkImpairment()
        change(&impairment)
        link.apply(impairment, seed: 1)
    }

    @discardableResult
    mutating func send(_ text: String, isCut: Bool = false) -> DatagramQueue.Fate {
        var context = StreamContext(on: link, now: now, microseconds: 7, recorder: recorder, traps: traps)
        context.transit = link.path?.transit(ofBytes: text.utf8.count, now: now)
        let delivery: DatagramQueue.Delivery = { [inbox] in inbox.texts.append(String(decoding: $0, as: UTF8.self)) }
        return Array(text.utf8).withUnsafeBytes { queue.sent($0, isCut: isCut, context, delivery: delivery) }
    }

    mutating func arrived(after time: Duration = .zero) -> [String] {
        now = now + time
        queue.deliverDue(now: now)
        return exchange(&inbox.texts, with: [])
    }
}

@Suite struct DatagramQueueTests {
    @Test func eachDatagramIsReportedAsTextOrByItsFirstBytes() throws {
        var way = Datagrams()
        let binary = String(repeating: "\u{1}", count: 200)
        #expect(
            [way.send(#"{"type":"PING"}"#), way.send("grüß"), way.send(binary), way.send("")] == [
                .passes, .passes, .passes, .passes,
            ]
        )
        #expect(way.send("cut", isCut: true) == .isLost)
        let expected = [
            #"1>2 PING 15 {"type":"PING"}"#, "1>2  6 grüß", "1>2  200 \(binary.prefix(192))", "1>2  0 ", "!1>2  3 cut",
        ]
        #expect(try way.recorder.lines(now: way.now) == expected)
    }

    @Test func nothingSendsALostDatagramAgain() {
        var way = Datagrams { ($0.loss, $0.retransmits) = (1, true) }
        #expect(way.send("a") == .isLost)
        #expect(way.queue.nextArrival == nil)
    }

    @Test func onlyTheFirstOnesOfATypeAreDropped() {
        var way = Datagrams { $0 = LinkImpairment(drops: [MessageDrop(type: "ack", limit: 1)]) }
        let fates = ["PING", "ACK", "ACK"].map { way.send(#"{"type":"\#($0)"}"#) }
        #expect(fates == [.passes, .isLost, .passes])
    }

    @Test func delayedDatagramsKeepTheirOrderWhenTheDelayEnds() {
        var way = Datagrams { $0.delayMilliseconds = 50 }
        way.send("a")
        #expect(way.arrived(after: .milliseconds(49)) == [])
        way.send("b")
        #expect(way.arrived(after: .milliseconds(1)) == ["a"])
        way.link.apply(.none, seed: 1)
        #expect(way.send("c") == .waits(nil))
        way.queue.hasten(way.link, now: way.now)
        #expect(way.arrived() == ["b", "c"])
    }

    @Test(arguments: [0, 500])
    func distanceIsNoFaultAndOutlastsHealing(delay: Int) {
        var way = Datagrams { $0.delayMilliseconds = delay }
        way.link.path = .between(.singapore, .sydney)
        way.send("a")
        #expect(way.queue.nextArrival == way.now + .milliseconds(48 + delay))
        #expect(way.link.takeContacts().isEmpty == (delay == 0))
        way.link.apply(.none, seed: 1)
        way.queue.hasten(way.link, now: way.now)
        #expect(way.arrived(after: .milliseconds(47)) == [])
        #expect(way.arrived(after: .milliseconds(1)) == ["a"])
    }

    @Test func aDuplicatedDatagramArrivesTwice() {
        var way = Datagrams { $0.duplication = 1 }
        way.send("a")
        #expect(way.arrived() == ["a", "a"])
    }

    @Test func aReorderedDatagramFollowsTheNextOneOrGivesUpWaiting() {
        var way = Datagrams { $0.reordering = 1 }
        for text in ["a", "b", "c"] { way.send(text) }
        #expect(way.arrived() == ["b", "a"])
        #expect(way.queue.nextArrival == way.now + DatagramQueue.reorderTimeout)
        #expect(way.arrived(after: DatagramQueue.reorderTimeout) == ["c"])
    }

    @Test func aTrappedDatagramIsOvertaken() {
        var way = Datagrams()
        way.traps.arm(Trap(id: 4))
        let held = TrappedMessage(traps: [Trap(id: 4, nth: 0)], type: "", summary: #"datagram of 1 byte ("a")"#)
        #expect(way.send("a") == .waits(held))
        #expect(way.send("b") == .passes)
        way.queue.releaseTraps(now: way.now) { $0 == 5 }
        #expect(way.arrived() == [])
        way.queue.releaseTraps(now: way.now) { $0 == 4 }
        #expect(way.arrived() == ["a"])
    }

    @Test func onlyWhatHasHitADatagramIsMet() {
        func effects(isCut: Bool = false, _ change: (inout LinkImpairment) -> Void) -> [FaultContact.Effect] {
            var way = Datagrams(change)
            way.send("a", isCut: isCut)
            return way.link.takeContacts().map(\.effect)
        }
        #expect(effects { ($0.loss, $0.duplication, $0.reordering) = (1e-9, 1e-9, 1e-9) } == [])
        #expect(effects { ($0.loss, $0.delayMilliseconds) = (1, 5) } == [.loss])
        #expect(effects(isCut: true) { $0.loss = 1 } == [.cut])
        #expect(effects { ($0.delayMilliseconds, $0.duplication) = (5, 1) } == [.delay, .duplicate])
        #expect(effects { $0.reordering = 1 } == [.reorder])
    }

    @Test func aFullQueueDropsAndHasRoomAgainLater() {
        var way = Datagrams { $0.delayMilliseconds = 1 }
        let large = String(repeating: "x", count: 60_000)
        let fates = (0..<150).map { _ in way.send(large) }
        let kept = fates.count { $0 == .waits(nil) }
        #expect(kept == 139)
        #expect(fates.dropFirst(kept).allSatisfy { $0 == .overflows })
        #expect(way.arrived(after: .milliseconds(1)).count == kept)
        #expect(way.send(large) == .waits(nil))
    }
}
