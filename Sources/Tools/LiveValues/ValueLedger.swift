import Basics
import HuntModel
import Supervision

/// Records which node has shown which value, and decides when a node has to be read again.
///
/// A read tells only that a value has arrived since the previous read. So an arrival is a span of time: from the start
/// of the last read that lacked the value to the end of the first that showed it. Reports give the end of that span as
/// the time, and its length as the resolution.
package struct ValueLedger {
    /// A key at a node.
    struct Place: Hashable {
        let node: NodeName
        let key: String
    }

    /// What is known of a node that has not shown a value yet.
    package struct Wait {
        /// The last time at which the node lacked the value.
        package var lacked = Duration.zero
        package var lastRead: Call?
    }

    /// An acknowledged write.
    package struct Value {
        package let text: String
        /// The key to read.
        package let key: String
        /// The number that a counter shows once it includes this write; nil unless the nodes count.
        package var count: Int?
        package let origin: NodeName
        /// From the start of the write to its acknowledgement.
        package let write: ClosedRange<Duration>
        /// In the order of their discovery; the times count from the start of the write.
        package var arrivals: [(node: NodeName, time: ClosedRange<Duration>)] = []
        /// The nodes that are still read.
        package var awaited: [NodeName: Wait] = [:]
        /// The last read of each node that had not shown the value by the timeout.
        package var misses: [Call] = []
        /// The nodes that were removed before the timeout: how long after the write, and the wait that this ended.
        var departures: [NodeName: (age: Duration, wait: Wait?)] = [:]

        package func isAmong(_ shown: Set<String>) -> Bool {
            guard let count else { return shown.contains(text) }
            return shown.count == 1 && shown.allSatisfy { Int($0) ?? .min >= count }
        }
    }

    /// The pairs of a value and a node that count for the figures.
    package struct Tally {
        /// For each value, when nodes had it, and the last reads of the nodes that never did.
        package var values: [(arrivals: [Duration], misses: [Call])] = []
        /// How many of the misses are those of removed nodes.
        package var missedByRemoved = 0
        /// How many pairs are left out, because the node was removed too soon after the write to tell.
        package var leftOut = 0
    }

    /// The pause between reads grows to this part of a value's age, so that a slow spread costs few reads.
    private static let pausesPerAge = 20
    /// A node gets about so many reads in the shortest pause, however many keys are on their way to it.
    private static let maxReadsPerPause = 8

    package let timeout: Duration
    private let minPause: Duration
    package private(set) var values: [Value] = []
    /// The indices of the values for which some node is still read.
    package private(set) var open: Set<Int> = []
    /// The same indices, by node and key.
    private var awaited: [NodeName: [String: [Int]]] = [:]
    package private(set) var arrivalCount = 0
    /// Whether a value stays when the next is written; nil until two writes to one node have shown it.
    package private(set) var keepsValues: Bool?

    init(timeout: Duration, minPause: Duration, keepsValues: Bool?) {
        self.timeout = timeout
        self.minPause = minPause
        self.keepsValues = keepsValues
    }

    mutating func written(_ value: Value, for nodes: [NodeName]) {
        var value = value
        for node in nodes {
            value.awaited[node] = Wait()
            awaited[node, default: [:]][value.key, default: []].append(values.count)
        }
        if !nodes.isEmpty { open.insert(values.count) }
        values.append(value)
    }

    /// Returns the pause before the next read of the place; nil if no value is awaited there.
    mutating func saw(_ read: Call, at place: Place) -> Duration? {
        guard let indices = awaited[place.node]?[place.key] else { return nil }
        let shown = Set(read.answer.values)
        if keepsValues == nil, let index = indices.last, index > 0, values[index].isAmong(shown),
            values[index - 1...index].allSatisfy({ $0.origin == place.node })
        {
            keepsValues = values[index - 1].isAmong(shown)
        }
        for index in indices { apply(read, showing: shown, at: place.node, to: index) }
        let rest = indices.filter { values[$0].awaited[place.node] != nil }
        awaited[place.node]?[place.key] = rest.isEmpty ? nil : rest
        guard let youngest = rest.last else { return nil }
        let keys = max(Self.maxReadsPerPause, awaited[place.node]?.count ?? 0)
        let age = read.ended - values[youngest].write.lowerBound
        return max(minPause * keys / Self.maxReadsPerPause, age / Self.pausesPerAge)
    }

    private mutating func apply(_ read: Call, showing shown: Set<String>, at node: NodeName, to index: Int) {
        guard var wait = values[index].awaited.removeValue(forKey: node) else { return }
        let sent = values[index].write.lowerBound
        // The write that shows whether values stay may overtake the previous one. A node with the newer is up to date.
        let isReplaced = keepsValues == false && index + 1 < values.count && values[index + 1].isAmong(shown)
        if values[index].isAmong(shown) || isReplaced {
            values[index].arrivals.append((node, wait.lacked...read.ended - sent))
            arrivalCount += 1
        } else if read.began - sent >= timeout {
            // Only a read that began after the timeout counts, so slow polling never makes a value look lost.
            values[index].misses.append(read)
        } else {
            if read.isAcknowledged { wait.lacked = max(wait.lacked, read.began - sent) }
            wait.lastRead = read
            values[index].awaited[node] = wait
        }
        if values[index].awaited.isEmpty { open.remove(index) }
    }

    mutating func left(_ node: NodeName, at now: Duration) {
        awaited[node] = nil
        // A newcomer takes the number of a node that has left, but is not expected to have that node's values.
        for index in values.indices where values[index].departures[node] == nil {
            let age = now - values[index].write.lowerBound
            let wait = values[index].awaited.removeValue(forKey: node)
            guard wait != nil || age < timeout && values[index].arrivals.contains(where: { $0.node == node }) else {
                continue
            }
            values[index].departures[node] = (age, wait)
            if values[index].awaited.isEmpty { open.remove(index) }
        }
    }

    /// Decides on the removed nodes. One counts for a value if it stayed for as long as the slowest arrival took, whether
    /// or not it had the value. Leaving out only those that lacked it would keep the successes and drop the failures.
    package var tally: Tally {
        let slowest = values.flatMap(\.arrivals).map(\.time.upperBound).max() ?? .zero
        var tally = Tally()
        for value in values {
            let arrivals = value.arrivals.filter { value.departures[$0.node]?.age ?? slowest >= slowest }
            let lacking = value.departures.sorted(on: \.key).compactMap(\.value.wait)
            let misses = lacking.compactMap(\.lastRead).filter { $0.began - value.write.lowerBound >= slowest }
            tally.values.append((arrivals.map(\.time.upperBound), value.misses + misses))
            tally.missedByRemoved += misses.count
            tally.leftOut += value.arrivals.count - arrivals.count + lacking.count - misses.count
        }
        return tally
    }

    /// The lengths of the spans in which the arrivals lie.
    package var resolutions: [Duration] { values.flatMap(\.arrivals).map { $0.time.upperBound - $0.time.lowerBound } }
}
