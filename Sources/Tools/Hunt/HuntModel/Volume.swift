import Basics
import ControlAPI
import HuntStories
import JSON

/// How many writes a life can have: what the user allows, what the program manages, and what a read can show.
///
/// Each larger size is first tried without faults. That measures the program's speed, and finds out whether its reads are
/// complete, before a missing value can be blamed on a fault.
package struct Volume: Sendable {
    /// The burst sizes to try. The first measures the program's speed. The others exceed common snapshot thresholds:
    /// 1,000, 5,000, 8,192 and 10,000 writes.
    private static let usualSizes = [250, 1_500, 6_000, 12_000]
    /// How many values have to be missing before a read counts as one page of several.
    static let pageMargin = 10

    /// The `volume` of hunt.yaml; nil for the usual sizes.
    private let wanted: Int?
    /// Half of the smallest volume whose reads were incomplete.
    private var readable = Int.max
    /// The most writes that a life without faults has been given.
    package private(set) var tested = 0
    private var writesPerSecond: Double?
    /// How much each write adds to the time of reading all nodes. With a key for each write, that can exceed the burst's time.
    package private(set) var readTimePerWrite = Duration.zero

    package init(wanted: Int? = nil) {
        self.wanted = wanted
    }

    /// Returns whether programs often limit an answer to this many values.
    static func isUsualPageSize(_ size: Int) -> Bool {
        var digits = size
        while digits > 0, digits.isMultiple(of: 10) { digits /= 10 }
        return size >= 50 && (size.nonzeroBitCount == 1 || [1, 2, 25, 5].contains(digits))
    }

    /// Returns a number with two significant digits.
    package static func rounded(_ count: Int) -> Int {
        var unit = 1
        while count / unit >= 100 { unit *= 10 }
        return count / unit * unit
    }

    /// Returns the size of a burst that safely passes a threshold.
    package static func enough(for threshold: Int) -> Int { rounded(threshold * 6 / 5 + 10) }

    package mutating func learn(from history: History, of story: Story) {
        guard story.volume > 0 else { return }
        let written = history.calls.count { $0.isOfBurst && $0.isAcknowledged }
        let reads = FinalReads(history)
        if reads.incompleteness != nil {
            readable = min(readable, (reads.holders.first?.reads.first?.answer.values.count ?? written) / 2)
        }
        guard story.faults.isEmpty, !story.requests.contains(where: \.isRepeatedRead) else { return }
        tested = max(tested, story.volume)
        writesPerSecond = Double(written) / max(0.001, history.burstTime.seconds)
        readTimePerWrite =
            (History.period(of: history.after).map { $0.upperBound - $0.lowerBound } ?? .zero) / story.volume
    }

    /// Returns the size of a burst of transactions that lasts about this long. A few hundred show most anomalies.
    package func transactions(in time: Duration) -> Int {
        min(max(50, Self.rounded(writes(in: time))), 400, wanted.flatMap { $0 > 1 ? $0 : nil } ?? .max)
    }

    /// Returns the largest burst up to this size that hunt.yaml allows, and whose reads are complete.
    package func allowed(upTo count: Int) -> Int { min(count, wanted ?? .max, readable) }

    package var allowsBursts: Bool { !sizes.isEmpty }

    package func allows(burstOf count: Int) -> Bool { sizes.contains { $0 >= count } }

    /// The sizes that have been tried, and whose reads are complete.
    package var testedSizes: [Int] {
        let sizes = sizes.map { min($0, tested, readable) }.filter { $0 > 1 }.distinct
        return sizes.count > 1 ? Array(sizes.dropFirst()) : sizes
    }

    /// Returns the size to try next without faults; nil if no clearly larger one fits into the time.
    package func nextProbe(within time: Duration, requestTime: Duration) -> Int? {
        guard let size = sizes.first(where: { $0 > tested }) else { return nil }
        let rate = writesPerSecond ?? 1 / max(0.000_1, requestTime.seconds)
        // Double the estimate after the first burst. Clients start one by one, so a small burst makes the program look
        // slow.
        let fitting = Self.rounded(Int(rate * time.seconds * (tested <= Self.usualSizes[0] ? 2 : 1)))
        let count = min(size, readable, Self.isUsualPageSize(fitting) ? fitting * 9 / 10 : fitting)
        return count == size || count > max(Self.usualSizes[0] / 5, tested * 5 / 4) ? count : nil
    }

    /// Returns about how long a burst takes.
    package func duration(ofBurst count: Int) -> Duration { .seconds(Double(count) / max(1, writesPerSecond ?? 1_000)) }

    /// Returns about how many writes a burst makes in this time.
    package func writes(in time: Duration) -> Int { Int(time / duration(ofBurst: 1)) }

    var json: JSONValue {
        [
            "tested": .integer(tested), "readable": .integer(min(readable, Story.maxVolume)),
            "writes_per_second": .integer(writes(in: .seconds(1))),
            "read_nanoseconds": .integer(readTimePerWrite.nanoseconds),
        ]
    }

    mutating func restore(from fields: FieldReader) throws(DocumentError) {
        tested = try fields.integer("tested", in: 0...Story.maxVolume)
        readable = try fields.integer("readable")
        writesPerSecond = tested == 0 ? nil : Double(try fields.integer("writes_per_second"))
        readTimePerWrite = .nanoseconds(try fields.integer("read_nanoseconds", in: 0...1 << 40))
    }

    private var sizes: [Int] {
        guard let wanted else { return Self.usualSizes }
        return (Self.usualSizes.filter { $0 < wanted } + [wanted]).filter { $0 > 1 }
    }
}
