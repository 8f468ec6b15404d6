import Basics
import ClusterConfig
import Testing

@testable import HuntModel
@testable import MaelstromModel

/// Compares our stable latencies with those in Maelstrom's tutorial (doc/03-broadcast/02-performance.md).
///
/// The requests, the topologies and the measurement are those of a real test. The nodes and the time are simulated, so
/// the load of the machine does not matter.
@Suite struct TutorialFigureTests {
    private let nodes = 25
    private let latency = Duration.milliseconds(100)

    /// The tutorial has one run for each topology. Our medians are a little higher.
    /// `total` has the shortest latencies, so it needs the widest tolerance.
    @Test(arguments: [
        (MaelstromPlan.Topology.tree4, [386.0, 489, 505], 0.03), (.grid, [452, 656, 791], 0.08),
        (.total, [77, 95, 97], 0.17),
    ])
    func stableLatenciesAgree(topology: MaelstromPlan.Topology, published: [Double], tolerance: Double) throws {
        let latencies = try #require(flood(topology).latencies).sorted
        for (share, expected) in zip([0.5, 0.95, 1], published) {
            let milliseconds = try #require(latencies.quantile(share)).seconds * 1_000
            #expect(abs(milliseconds - expected) <= tolerance * expected, "quantile \(share) is \(milliseconds) ms")
        }
    }

    /// Returns the record of 20 s at 100 requests a second, with nodes that forward each new value at once.
    private func flood(_ topology: MaelstromPlan.Topology) -> TestRecord {
        var record = TestRecord(SetWorkload(.broadcast, .plain), seed: 1)
        var random = SeededGenerator(seed: 2)
        var arrivals = Array(repeating: [(value: String, time: Duration)](), count: nodes)
        var now = Duration.zero
        while now < .seconds(20) {
            let node = Int.random(in: 0..<nodes, using: &random)
            let request = record.draw(for: node)
            var values: [String] = []
            if let value = request.operation.value {
                for (other, count) in hops(from: node, topology) {
                    arrivals[other].append((value, now + latency * count))
                }
            } else {
                values = arrivals[node].compactMap { $0.time <= now ? $0.value : nil }
            }
            let answer = NodeAnswer(.acknowledged, "", values: values)
            record.add(
                Call(request.operation, key: request.key, node: "n\(node)", time: now...now, answer),
                for: request
            )
            now += .microseconds(Int.random(in: 0..<20_000, using: &random))
        }
        return record
    }

    private func hops(from start: Int, _ topology: MaelstromPlan.Topology) -> [Int: Int] {
        var hops = [start: 0]
        var queue: ArraySlice = [start]
        while hops.count < nodes, let node = queue.popFirst() {
            for next in topology.neighbours(of: node, among: nodes) where hops[next] == nil {
                hops[next] = hops[node, default: 0] + 1
                queue.append(next)
            }
        }
        return hops
    }
}
