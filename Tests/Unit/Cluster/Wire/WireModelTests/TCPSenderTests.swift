import Basics
import ControlAPI
import TestSupport
import Testing

@testable import WireModel

/// One direction of a connection, in simulated time.
private struct Flow {
    let link = LinkDirection(from: "node-1", to: "node-2")
    var sender = TCPSender()
    var now = Instant.origin + .seconds(1)

    init(roundTrip: Int, megabits: Int? = nil, loss: Double = 0, seed: UInt64 = 1) {
        let line = LinkImpairment(
            delayMilliseconds: roundTrip / 2,
            loss: loss,
            bytesPerSecond: megabits.map { $0 * 125_000 }
        )
        link.apply(line, back: line, seed: seed)
    }

    /// Returns the milliseconds until the last byte arrives.
    @discardableResult
    mutating func send(_ bytes: Int) -> Double {
        let began = now
        let recorder = MessageRecorder(maxBatchBytes: 0)
        var arrival = now
        var rest = bytes
        while rest > 0 {
            while let next = sender.advance(on: link, now: now) { now = next }
            let count = min(rest, sender.allowance(on: link, upTo: 64 << 10))
            let context = StreamContext(on: link, now: now, microseconds: 0, recorder: recorder, traps: ArmedTraps())
            sender.send(bytes: count, of: .bytes, context) { arrival = max(arrival, $0.arrival(ofBytes: count)) }
            rest -= count
        }
        return (arrival - began) / .milliseconds(1)
    }
}

@Suite struct TCPSenderTests {
    @Test(arguments: [(10, 50.0), (11, 150), (30, 150), (31, 250), (70, 250), (71, 350)])
    func theWindowBeginsWithTenSegmentsAndDoubles(segments: Int, milliseconds: Double) {
        var flow = Flow(roundTrip: 100)
        #expect(flow.send(segments * 1_448) == milliseconds)
    }

    @Test(arguments: [(200, 50.0), (5_000, 250)])
    func anIdleConnectionStartsAgain(pause: Int, milliseconds: Double) {
        var flow = Flow(roundTrip: 100)
        flow.send(1_000_000)
        flow.now = flow.now + .milliseconds(pause)
        #expect(flow.send(100_000) == milliseconds)
    }

    @Test func heartbeatsDoNotOpenTheWindow() {
        var flow = Flow(roundTrip: 100)
        for _ in 0..<500 {
            #expect(flow.send(1_000) == 50)
            flow.now = flow.now + .milliseconds(100)
        }
        #expect(flow.send(100_000) == 250)
    }

    /// The kernel's milliseconds are from `Benchmarks/run tcp`, without the handshake.
    @Test(arguments: [(20, 10, 8_309.0), (96, 40, 2_515), (96, 100, 1_404), (338, 10, 9_790), (338, 100, 3_527)])
    func tenMegabytesTakeAsLongAsInTheKernel(roundTrip: Int, megabits: Int, kernel: Double) {
        var flow = Flow(roundTrip: roundTrip, megabits: megabits)
        #expect(abs(flow.send(10_000_000) / kernel - 1) < 0.1)
    }

    /// The mean windows are from RFC 9438, section 5.1, table 1.
    @Test(arguments: [(0.01, 12.0), (0.001, 38), (0.000_1, 187)].prefix(amount(quick: 2, full: 3)))
    func lossLimitsTheWindow(loss: Double, segments: Double) {
        var flow = Flow(roundTrip: 100, loss: loss)
        flow.send(Int(20 / loss) * 1_448)
        let count = 60 / loss
        let window = count / (flow.send(Int(count) * 1_448) / 100)
        #expect((0.65...1.5).contains(window / segments))
    }

    @Test func aLoneSegmentWaitsForTimeoutsThatDouble() {
        let times = (1...40).map { seed in
            var flow = Flow(roundTrip: 100, loss: 0.5, seed: UInt64(seed))
            return flow.send(100)
        }
        #expect(Set(times).sorted().starts(with: [50, 350, 950]))
    }

    @Test func healingOpensAWindowThatTotalLossHasClosed() {
        var flow = Flow(roundTrip: 100, loss: 1)
        flow.send(14_480)
        #expect(flow.sender.advance(on: flow.link, now: flow.now) == .distantFuture)
        flow.link.apply(LinkImpairment(delayMilliseconds: 5), seed: 1)
        flow.sender.hasten(flow.link, now: flow.now)
        #expect(flow.send(1) == 10)
    }

    @Test(arguments: [(1_472, true, 950), (1_473, true, 902), (30_000, true, 341), (30_000, false, 950)])
    func aDatagramNeedsAllItsFragments(bytes: Int, losesPackets: Bool, perThousand: Int) {
        let link = LinkDirection(from: "node-1", to: "node-2")
        var impairment = LinkImpairment(loss: 0.05)
        impairment.retransmits = losesPackets
        link.apply(impairment, seed: 1)
        let arrived = (0..<10_000).count { _ in !link.losesDatagram(type: .empty, ofBytes: bytes) }
        #expect(abs(arrived / 10 - perThousand) < 15)
    }
}
