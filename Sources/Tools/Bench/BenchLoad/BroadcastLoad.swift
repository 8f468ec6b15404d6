import Basics
import CommandKit
import JSON
import Supervision

/// The load of a benchmark run.
package struct BroadcastLoad: Equatable, Sendable {
    /// The most transactions of one run; each takes memory.
    package static let maxTransactions = 5_000_000

    /// Transactions per second; nil for as many as possible.
    package let rate: Int?
    package let seconds: Int
    /// The size of each transaction's data in bytes, at least ``BenchTransactions/smallest``.
    package let size: Int
    /// The nodes that receive the transactions in turn; nil for all.
    package let sources: [NodeName]?
    /// Missing transactions count as lost after this time without any arrival.
    package var timeout: Duration = .seconds(5)

    package init(rate: Int?, seconds: Int, size: Int, sources: [NodeName]?) {
        self.rate = rate
        self.seconds = seconds
        self.size = size
        self.sources = sources
    }
}

/// Quantiles of latencies.
package struct LatencyQuantiles: Equatable {
    private let sorted: [Duration]

    /// Returns nil without samples.
    package init?(_ samples: [Duration]) {
        if samples.isEmpty { return nil }
        sorted = samples.sorted()
    }

    /// Returns the quantile by the nearest-rank method.
    ///
    /// - Parameter share: greater than 0, at most 1.
    package func quantile(_ share: Double) -> Duration {
        let rank = Int((share * Double(sorted.count)).rounded(.up))
        return sorted[min(max(rank, 1), sorted.count) - 1]
    }

    package static let shown: [(name: String, key: String, share: Double)] = [
        ("MEDIAN", "p50", 0.5), ("90 %", "p90", 0.9), ("99 %", "p99", 0.99), ("99.9 %", "p999", 0.999),
        ("MOST", "max", 1),
    ]

    /// The quantiles in ``shown``, in milliseconds.
    package var json: JSONValue {
        var members = JSONObject()
        for (_, key, share) in Self.shown { members[key] = Self.milliseconds(quantile(share)) }
        return .object(members)
    }

    private static func milliseconds(_ duration: Duration) -> JSONValue {
        .decimal((duration.seconds * 1_000_000).rounded() / 1_000)
    }
}
