import JSON
import Testing

@testable import BenchLoad

@Suite struct LatencyQuantilesTests {
    @Test func quantilesAreTakenByNearestRank() throws {
        let quantiles = try #require(LatencyQuantiles((1...1_000).reversed().map { .milliseconds($0) }))
        let shown = LatencyQuantiles.shown.map { quantiles.quantile($0.share) }
        #expect(shown == [500, 900, 990, 999, 1_000].map { .milliseconds($0) })
        #expect(quantiles.json["p99"]?.number?.double == 990)
    }

    @Test func quantilesNeedAtLeastOneSample() throws {
        #expect(LatencyQuantiles([]) == nil)
        let one = try #require(LatencyQuantiles([.microseconds(1_234)]))
        #expect(one.quantile(0.5) == .microseconds(1_234) && one.quantile(1) == .microseconds(1_234))
        #expect(one.json["max"]?.number?.double == 1.234)
    }
}
