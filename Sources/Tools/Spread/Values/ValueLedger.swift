import HuntModel

/// Records which node has shown which value, and decides when a node has to be read again.
///
/// A read tells only that a value has arrived since the previous read. So an arrival is a span of time: from the start
/// of the last read that lacked the value to the end of the first that showed it. Reports give the end of that span as
/// the time, and its length as the resolution.
struct ValueLedger {
    /// A key at a node.
    struct Place: Hashable {
        let node: Int
        let key: String
    }

    /// An acknowledged write.
    struct Value {
        let text: String
        /// The key to read.
        let key: String
        /// The number that a counter shows once it includes this write; nil unless the nodes count.
        var count: Int?
        let origin: Int
        /// From the start of the write to its acknowledgement.
        let write: ClosedRange<Duration>
        /// In the order of their discovery; the times count from the start of the write.
        var arrivals: [(node: Int, time: ClosedRange<Duration>)] = []
        /// The nodes that are still read, each with the last time at which it lacked the value.
        var awaited: [Int: Duration] = [:]
        /// The last read of each node that had not shown the value by the timeout.
        var misses: [Call] = []

        func isShown(by read: Call) -> Bool {
            guard let count else { return read.answer.values.contains(text) }
            return read.found.flatMap { Int($0) }.map { $0 >= count } ?? false
        }
    }

    /// The pause between reads grows to this part of a value's age, so that a slow spread costs few reads.
    private static let pausesPerAge = 20

    let timeout: Duration
    private let minPause: Duration
    private(set) var values: [Value] = []
    /// The indices of the values for which some node is still read.
    private(set) var open: [Int] = []
    /// Whether a value stays when the next is written; nil until two writes to one node have shown it.
    private(set) var keepsValues: Bool?
    /// How often a node has left while a value was on its way to it. Such a node does not count for that value.
    private(set) var departures = 0

    init(timeout: Duration, minPause: Duration, keepsValues: Bool?) {
        self.timeout = timeout
        self.minPause = minPause
        self.keepsValues = keepsValues
    }

    mutating func written(_ value: Value, for nodes: [Int]) {
        var value = value
        for node in nodes { value.awaited[node] = .zero }
        if !nodes.isEmpty { open.append(values.count) }
        values.append(value)
    }

    /// Returns the pause before the next read of the place; nil if no value is awaited there.
    mutating func saw(_ read: Call, at place: Place) -> Duration? {
        var youngest: Duration?
        for index in open where values[index].key == place.key {
            guard let lacked = values[index].awaited.removeValue(forKey: place.node) else { continue }
            let sent = values[index].write.lowerBound
            if values[index].isShown(by: read) {
                values[index].arrivals.append((place.node, lacked...read.ended - sent))
                if keepsValues == nil, index > 0, values[index - 1...index].allSatisfy({ $0.origin == place.node }) {
                    keepsValues = values[index - 1].isShown(by: read)
                }
            } else if read.began - sent >= timeout {
                // Only a read that began after the timeout counts, so slow polling never makes a value look lost.
                values[index].misses.append(read)
            } else {
                values[index].awaited[place.node] = read.isAcknowledged ? max(lacked, read.began - sent) : lacked
                youngest = read.ended - sent
            }
        }
        closeFinished()
        return youngest.map { max(minPause, $0 / Self.pausesPerAge) }
    }

    mutating func left(_ node: Int) {
        for index in open where values[index].awaited[node] != nil {
            values[index].awaited[node] = nil
            departures += 1
        }
        closeFinished()
    }

    private mutating func closeFinished() {
        open = open.filter { !values[$0].awaited.isEmpty }
    }

    /// The lengths of the spans in which the arrivals lie.
    var resolutions: [Duration] { values.flatMap(\.arrivals).map { $0.time.upperBound - $0.time.lowerBound } }
}
