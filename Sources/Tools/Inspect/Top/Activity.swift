import Basics
import ControlAPI
import Supervision

/// How busy the nodes are: messages a second, and shares of a processor.
struct Activity {
    /// How long messages are counted for one figure.
    static let period: Duration = .seconds(1)
    /// How many periods are remembered.
    static let historyLength = 20
    /// The heading of the column that shows the history.
    static let historyName = "LAST \(historyLength) s"
    /// The least time between two measurements of a processor's share; nodes use little, so shorter ones tell nothing.
    private static let minUptime = 0.5

    struct Figures: Equatable {
        /// Messages a second.
        var sent = 0.0
        /// Messages a second.
        var received = 0.0
        /// The sums of both, the newest last.
        var history: [Double] = []

        var messages: Double { sent + received }
    }

    private struct Measurement {
        let pid: Int?
        let uptime: Double
        let computed: Double
        /// 1 stands for one whole processor; nil after the first measurement.
        var share: Double?
    }

    private var counts: [String: (sent: Int, received: Int)] = [:]
    private var figures: [String: Figures] = [:]
    private var measurements: [NodeName: Measurement] = [:]
    private var skipped = 0
    /// Messages a second that were too many to read in time.
    private(set) var skippedPerSecond = 0.0
    private var start: Instant
    private var hasFigures = false

    /// - Parameter start: when the first period begins.
    init(since start: Instant) {
        self.start = start
    }

    /// Returns the messages a second of a node; nil before the end of the first period.
    func messages(of node: String) -> Figures? {
        hasFigures ? figures[node] ?? Figures() : nil
    }

    /// Returns the part of a processor that a node uses, 1 for all of one; nil if unknown.
    func processorShare(of node: NodeName) -> Double? {
        measurements[node]?.share
    }

    /// The messages a second that all nodes send together.
    var messagesPerSecond: Double { figures.values.reduce(skippedPerSecond) { $0 + $1.sent } }

    /// The most messages a second of any node in the history.
    var peak: Double { figures.values.lazy.flatMap(\.history).max() ?? 0 }

    mutating func count(_ message: NodeMessage) {
        counts[message.from, default: (0, 0)].sent += message.count
        if !message.isLost { counts[message.to, default: (0, 0)].received += message.count }
    }

    /// Counts messages of which neither sender nor receiver is known.
    mutating func skip(_ count: Int) { skipped += count }

    /// Turns the counts into figures, if the period is over.
    mutating func endPeriod(at now: Instant) {
        let seconds = (now - start).seconds
        guard seconds >= Self.period.seconds else { return }
        for name in Set(figures.keys).union(counts.keys) {
            let count = counts[name] ?? (0, 0)
            var node = figures[name] ?? Figures()
            node.sent = Double(count.sent) / seconds
            node.received = Double(count.received) / seconds
            node.history = (node.history + [node.messages]).suffix(Self.historyLength)
            figures[name] = node
        }
        skippedPerSecond = Double(skipped) / seconds
        (counts, skipped) = ([:], 0)
        start = now
        hasFigures = true
    }

    /// Forgets the messages a second, because nobody counts them any more.
    mutating func forgetMessages(at now: Instant) {
        let measurements = measurements
        self = Activity(since: now)
        self.measurements = measurements
    }

    /// Compares the processor time of each node with that of an earlier status.
    mutating func measure(_ nodes: [NodeStatus]) {
        var newest: [NodeName: Measurement] = [:]
        for node in nodes {
            guard let uptime = node.uptimeSeconds, let computed = node.cpuSeconds else { continue }
            var new = Measurement(pid: node.pid, uptime: uptime, computed: computed)
            if let old = measurements[node.name], old.pid == node.pid {
                if uptime - old.uptime < Self.minUptime {
                    new = old
                } else {
                    new.share = max(0, computed - old.computed) / (uptime - old.uptime)
                }
            }
            newest[node.name] = new
        }
        measurements = newest
    }
}
