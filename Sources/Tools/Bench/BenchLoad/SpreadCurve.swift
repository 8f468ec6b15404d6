/// How long values have taken to reach each share of the nodes.
package struct SpreadCurve {
    /// For each value, the seconds until each node had it, ascending; infinite for a node that was not seen to get it.
    private let arrivals: [[Double]]

    /// - Parameter values: the times at which nodes got a value, in any order, and how many nodes should have got it.
    package init(_ values: [(seconds: [Double], nodes: Int)]) {
        arrivals = values.filter { $0.nodes > 0 }.map {
            $0.seconds.sorted() + repeatElement(.infinity, count: $0.nodes - $0.seconds.count)
        }
    }

    package var valueCount: Int { arrivals.count }

    /// Returns the time in which a quantile of the values has reached a share of the nodes; nil if too few ever have.
    ///
    /// Both shares are rounded up: half of three nodes are two.
    package func seconds(toPercent percent: Int, quantile: Double = 0.5) -> Double? {
        if arrivals.isEmpty { return nil }
        let times = arrivals.map { $0[Self.rank(percent, among: $0.count)] }.sorted()
        let time = times[Int((quantile * Double(times.count)).rounded(.up)) - 1]
        return time.isFinite ? time : nil
    }

    /// The steps of the median value, ascending.
    package var points: [(seconds: Double, percent: Int)] {
        let sizes = Set(arrivals.map(\.count))
        let steps = (1...100).filter { percent in
            sizes.contains { Self.rank(percent, among: $0) != Self.rank(percent + 1, among: $0) }
        }
        return steps.compactMap { percent in seconds(toPercent: percent).map { ($0, percent) } }
    }

    private static func rank(_ percent: Int, among nodes: Int) -> Int { (percent * nodes + 99) / 100 - 1 }
}
