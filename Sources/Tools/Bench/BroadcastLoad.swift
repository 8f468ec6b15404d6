import Basics
import JSON
import Posix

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
    package let sources: [String]?

    package init(rate: Int?, seconds: Int, size: Int, sources: [String]?) {
        self.rate = rate
        self.seconds = seconds
        self.size = size
        self.sources = sources
    }
}

package enum BroadcastError: Error, Equatable, Sendable {
    case system(SystemCallError)
    case interrupted
    /// The cluster does not have these nodes.
    case noNodes([String])
    /// None of these nodes is ready and accepts WebSocket connections; nil if that holds for all nodes.
    case notReady([String]?)
    /// No node has dialled the bench.
    case nothingWatched
}

/// Converts system errors to ``BroadcastError``.
func measuring<Result: ~Copyable>(
    _ call: @autoclosure () throws(SystemCallError) -> Result
) throws(BroadcastError) -> Result {
    do {
        return try call()
    } catch {
        throw .system(error)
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
        JSONNumber((duration.seconds * 1_000_000).rounded() / 1_000).map(JSONValue.number) ?? .null
    }
}
