import Basics
import Gossip
import WebSocket

/// Describes a simulated network.
package struct SimulationSettings: Sendable {
    /// Number of native nodes: node-1, node-2, and so on.
    package var natives: Int
    /// Number of private nodes, which are the last of the native ones. They dial others but cannot be dialled.
    package var privates = 0
    /// Number of naive nodes, numbered after the native ones.
    package var naives = 0
    /// Numbers of the nodes that every node knows from the start.
    package var knownPeers = [1, 3]
    package var latency = Latency.uniform(.microseconds(50) ... .milliseconds(2))
    package var topology = Topology.full
    /// How often links lose, duplicate and reorder messages.
    package var quality = LinkQuality.perfect
    /// Whether nodes synchronise every transaction at once, and not only those that they acknowledge.
    package var isStrict = false
    /// Minimum size of a transaction's `data` in bytes.
    package var transactionBytes = 0
    /// How long an attempt to open a connection may take.
    package var dialTimeout = Duration.seconds(5)
    /// How long both nodes keep a link that a partition cuts: three pings of ten seconds.
    package var silenceTimeout = Duration.seconds(30)
    /// Limits and delays of every node.
    package var limits = GossipLimits()

    /// Creates the settings of a network of native nodes with perfect links.
    package init(natives: Int) {
        self.natives = natives
    }

    /// Returns the address of a node. Numbers start at 1.
    package static func address(_ number: Int) throws(WebSocketURLError) -> NodeAddress {
        try NodeAddress("ws://node-\(number):4000")
    }
}

/// The latency of a message, drawn at random for each.
package enum Latency: Equatable, Sendable {
    /// Every duration in the range is equally likely.
    case uniform(ClosedRange<Duration>)
    /// A Pareto distribution with exponent two. Half of the messages take longer than `median`, one in a hundred takes
    /// at least seven times as long, and none takes more than a hundred times as long.
    case longTailed(median: Duration)

    func draw(using random: inout SeededGenerator) -> Duration {
        switch self {
        case .uniform(let range):
            let nanoseconds = range.lowerBound.nanoseconds...range.upperBound.nanoseconds
            return .nanoseconds(Int64.random(in: nanoseconds, using: &random))
        case .longTailed(let median):
            let share = Double.random(in: 0.000_05...1, using: &random)
            return .nanoseconds(Int64(Double(median.nanoseconds) * (0.5 / share).squareRoot()))
        }
    }

    /// The latency of the slowest messages.
    var upperBound: Duration {
        switch self {
        case .uniform(let range): range.upperBound
        case .longTailed(let median): median * 100
        }
    }
}

/// How often links lose, duplicate and reorder messages, as shares from 0 to 1.
///
/// The worker uses TCP, which does none of this while a link lasts. The state machine has to tolerate all of it anyway:
/// a slow peer misses messages, and a link that breaks and returns repeats and reorders them.
package struct LinkQuality: Equatable, Sendable {
    /// Share of messages that do not arrive.
    package var loss: Double
    /// Share of messages that arrive twice. The copy has a latency of its own.
    package var duplication: Double
    /// Share of messages that may overtake earlier ones.
    package var reordering: Double

    /// Creates a link quality. Links are perfect by default.
    package init(loss: Double = 0, duplication: Double = 0, reordering: Double = 0) {
        self.loss = loss
        self.duplication = duplication
        self.reordering = reordering
    }

    /// Every message arrives once and in order.
    package static let perfect = LinkQuality()
}
