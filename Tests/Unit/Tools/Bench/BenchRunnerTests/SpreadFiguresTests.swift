import BenchLoad
import Testing

@testable import BenchRunner

struct SpreadFiguresTests {
    @Test func theCurveIsThatOfTheMedianValue() {
        let curve = SpreadCurve([([3, 1, 2], 3), ([10, 20, 30], 3), ([4, 5], 3), ([], 0)])
        #expect(curve.points.map(\.seconds) == [4, 5, 30] && curve.points.map(\.percent) == [33, 66, 100])
        #expect(curve.seconds(toPercent: 50, quantile: 1) == 20)
        #expect(curve.seconds(toPercent: 90, quantile: 1) == nil)
        #expect(SpreadCurve([]).points.isEmpty)
    }

    @Test func churnIsAShareInATime() {
        #expect(["50%/min", "50 % / m", "3000%/h", "5%/s"].map(BenchOptions.sharePerMinute) == [0.5, 0.5, 0.5, 3])
        #expect(
            ["50%", "5/min", "-1%/min", "nan%/s", "101%/s", "%/", ""].compactMap(BenchOptions.sharePerMinute).isEmpty
        )
    }
}
