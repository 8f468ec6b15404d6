import Basics
import Hashing

/// The results of a run. All times are simulated.
package struct SimulationReport: Equatable, Sendable {
    /// The median and the maximum of a duration over all transactions.
    package struct Spread: Equatable, Sendable {
        package var median: Duration
        package var longest: Duration
    }

    package let seed: UInt64
    /// Number of native nodes that are up at the end.
    package private(set) var nodes = 0
    /// How long the mesh took to form; nil if it did not have to form before the first order. Then the number of links
    /// between native nodes and the number of dials at that time.
    package private(set) var formation: Duration?
    package private(set) var links = 0
    package private(set) var dials = 0
    /// Number of transactions that were submitted, that every native node has that is up, and that a power cut removed
    /// from the last node that had them.
    package private(set) var transactions = 0
    package private(set) var everywhere = 0
    package private(set) var forgotten = 0
    /// How often a native node received a transaction that it lacked.
    package private(set) var deliveries = 0
    /// The traffic after the mesh had formed.
    package private(set) var traffic = TrafficCounts()
    /// The time until 50 %, 99 % and all of the running native nodes have a submitted transaction; nil if no transaction
    /// got that far.
    package private(set) var half: Spread?
    package private(set) var ninetyNinePercent: Spread?
    package private(set) var all: Spread?
    /// The largest number of links that a copy of a transaction crossed: the mean over all transactions, and the
    /// maximum.
    package private(set) var meanLastHop = 0.0
    package private(set) var longestLastHop = 0
    /// Bytes that a node sent: the mean and the maximum.
    package private(set) var meanBytes = 0
    package private(set) var peakBytes = 0
    /// Time from the end of the faults until all pools were equal.
    package private(set) var convergenceTime = Duration.zero
    /// The simulated time, and the number of events in it.
    package private(set) var length = Duration.zero
    package private(set) var steps = 0
    /// A digest of the run. Equal runs have equal digests.
    package private(set) var fingerprint = Digest256.zero

    private var trafficBefore = TrafficCounts()
    private var bytesBefore: [Int] = []

    init(seed: UInt64) {
        self.seed = seed
    }

    /// Number of copies sent to native nodes for each copy that was needed; nil if none was needed.
    package var copiesPerDelivery: Double? {
        deliveries > 0 ? Double(traffic.copiesToNatives) / Double(deliveries) : nil
    }

    // MARK: Recording

    mutating func formed(after duration: Duration) { formation = duration }

    mutating func begins(_ simulator: Simulator) {
        links = simulator.nativeLinkCount
        dials = simulator.traffic.dials
        trafficBefore = simulator.traffic
        bytesBefore = simulator.bytesPerNode.map(\.sent)
    }

    mutating func settled(after duration: Duration) { convergenceTime = duration }

    mutating func ended(_ simulator: Simulator) {
        nodes = simulator.liveNatives
        transactions = simulator.submittedCount
        everywhere = simulator.ledger.entries.count { $0.liveHolders == simulator.liveNatives }
        forgotten = simulator.ledger.forgotten
        deliveries = simulator.ledger.deliveries
        traffic = simulator.traffic - trafficBefore
        length = simulator.now - .origin
        steps = simulator.steps
        fingerprint = simulator.fingerprint
        takeBytes(simulator)
        takeTimes(simulator.ledger.entries)
    }

    private mutating func takeBytes(_ simulator: Simulator) {
        let bytes = zip(simulator.bytesPerNode, bytesBefore).map { $0.sent - $1 }
        meanBytes = bytes.reduce(0, +) / max(bytes.count, 1)
        peakBytes = bytes.max() ?? 0
    }

    private mutating func takeTimes(_ entries: [Ledger.Entry]) {
        half = Self.spread(entries.compactMap { entry in entry.halfAt.map { $0 - entry.submittedAt } })
        ninetyNinePercent = Self.spread(
            entries.compactMap { entry in entry.ninetyNinePercentAt.map { $0 - entry.submittedAt } }
        )
        all = Self.spread(entries.compactMap { entry in entry.allAt.map { $0 - entry.submittedAt } })
        longestLastHop = entries.map(\.lastHop).max() ?? 0
        meanLastHop = Double(entries.reduce(0) { $0 + $1.lastHop }) / Double(max(entries.count, 1))
    }

    private static func spread(_ durations: [Duration]) -> Spread? {
        let sorted = durations.sorted()
        guard let longest = sorted.last else { return nil }
        return Spread(median: sorted[sorted.count / 2], longest: longest)
    }
}
