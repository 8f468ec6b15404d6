import Basics
import Supervision
import Testing

@testable import WireModel

extension NetworkPath {
    static func between(_ one: Region?, _ other: Region?, uplink: Uplink? = nil, jitter: Duration = .zero) -> Self? {
        var (sender, receiver) = (NetworkPlace(), NetworkPlace())
        (sender.region, receiver.region) = (one, other)
        sender.jitter = jitter
        return NetworkPath(from: sender, to: receiver, uplink: uplink, downlink: nil, seed: 1)
    }
}

/// An uplink of 1 MB/s, whose senders note the millisecond at which their last byte arrives.
private final class Line {
    private let uplink = Uplink(bytesPerSecond: 1_000_000)
    var now = Instant.origin
    private(set) var ends: [Int64] = []
    private(set) var worstLag = Duration.zero

    func send(_ count: Int) throws {
        var path = try #require(NetworkPath.between(nil, nil, uplink: uplink))
        var rest = count
        uplink.enqueue(now: now) { [unowned self] maxBytes in
            let transit = path.transit(ofBytes: min(rest, maxBytes), now: now)
            worstLag = max(worstLag, transit.lag)
            rest -= maxBytes
            if rest <= 0 { ends.append(((now + transit.latency).nanoseconds + 500_000) / 1_000_000) }
            return rest > 0
        }
    }

    func run(untilMillisecond last: Int) {
        let end = Instant.origin + .milliseconds(last)
        while let turn = uplink.nextTurn, turn <= end {
            now = max(now, turn)
            uplink.serve(now: now)
        }
        now = end
    }
}

@Suite struct NetworkPathTests {
    private let now = Instant.origin + .seconds(1)

    @Test func eachWayTakesHalfOfTheRoundTrip() {
        #expect(NetworkPath.between(.frankfurt, .virginia)?.distance == .microseconds(47_500))
        #expect(NetworkPath.between(.johannesburg, .sydney)?.distance == .milliseconds(136))
        #expect(Region.allCases.allSatisfy { $0.roundTrip(to: $0) == .milliseconds(2) })
        #expect(NetworkPath.between(.tokyo, nil) == nil)
    }

    @Test func sendersShareADownlink() {
        let downlink = Downlink(bytesPerSecond: 1_000)
        let latencies = (0..<3).map { _ in
            var path = NetworkPath(from: NetworkPlace(), to: NetworkPlace(), uplink: nil, downlink: downlink, seed: 1)
            return path?.transit(ofBytes: 500, now: now).latency
        }
        #expect(latencies == [.milliseconds(500), .seconds(1), .milliseconds(1_500)])
        #expect(downlink.isFull(now: now) && !downlink.isFull(now: now + .seconds(1)))
    }

    @Test(arguments: [1, 10, 333])
    func jitterIsTheSameAtAnyRate(pause: Int) throws {
        var path = try #require(NetworkPath.between(nil, nil, jitter: .milliseconds(50)))
        let latencies = (0..<10_000).map { path.transit(ofBytes: 1, now: now + .milliseconds(pause * $0)).latency }
            .sorted()
        #expect(latencies[1_000] < .milliseconds(13) && latencies[9_000] > .milliseconds(37))
    }

    @Test func jitterIsBoundedAndKeepsTheOrder() throws {
        var path = try #require(NetworkPath.between(.tokyo, .tokyo, jitter: .milliseconds(10)))
        let starts = (0..<200).map { now + .milliseconds(3 * $0) }
        let latencies = starts.map { path.transit(ofBytes: 1, now: $0).latency }
        let arrivals = zip(starts, latencies).map { $0 + $1 }
        #expect(arrivals == arrivals.sorted())
        #expect(Set(latencies).count > 100)
        #expect(latencies.allSatisfy((Duration.milliseconds(1) ... .milliseconds(11)).contains))
    }

    @Test(arguments: [1, 20])
    func peersShareTheUplinkWhichSavesNothingUp(peers: Int64) throws {
        let line = Line()
        line.run(untilMillisecond: 1_000)
        for _ in 0..<peers { try line.send(100_000) }
        line.run(untilMillisecond: 9_000)
        #expect(line.ends.last == 1_000 + peers * 100)
        #expect(line.worstLag == .zero)
    }

    @Test func aHeartbeatWaitsForOneTurnOfADownload() throws {
        let line = Line()
        try line.send(5_000_000)
        line.run(untilMillisecond: 101)
        try line.send(1_000)
        line.run(untilMillisecond: 9_000)
        #expect(line.ends == [106, 5_001])
    }

    @Test(arguments: [(50, 1_000), (600, 1_500)])
    func onlyAShortStallIsMadeUpFor(stall: Int, end: Int) throws {
        let line = Line()
        try line.send(1_000_000)
        line.now = .origin + .milliseconds(stall)
        line.run(untilMillisecond: 9_000)
        #expect(line.ends == [Int64(end)])
        #expect(line.worstLag > .milliseconds(40))
    }
}
