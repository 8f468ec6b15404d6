/// Measures Maelstrom's stable latency: the time until every read returns a value.
///
/// The time counts from the value's acknowledgement, or from an earlier read that has returned it, to the start of the last
/// read that lacks it. It is at least 0. Reads are taken as they end and not kept, because each may hold thousands of values.
package struct StableLatencies: Sendable {
    private struct Value {
        var known: Duration?
        /// When the last read with it began, and the last without it.
        var lastPresent: Duration?
        var lastAbsent: Duration?
        /// The number of the latest read that has returned it.
        var read = 0
    }

    /// The values count from 0.
    private var values: [Value] = []
    private var reads = 0

    /// Takes note of a request that is being sent.
    mutating func asked(_ operation: ClientOperation) {
        guard let number = operation.value.flatMap({ Int($0) }), number >= values.count else { return }
        values += repeatElement(Value(), count: number + 1 - values.count)
    }

    mutating func saw(_ call: Call) {
        guard call.isAcknowledged else { return }
        if let number = call.value.flatMap({ Int($0) }), values.indices.contains(number) {
            values[number].known = values[number].known ?? call.ended
        }
        guard call.isRead else { return }
        reads += 1
        let (began, ended, read) = (call.began, call.ended, reads)
        for text in call.answer.values {
            guard let number = Int(text), values.indices.contains(number) else { continue }
            values[number].read = read
            if values[number].known == nil { values[number].known = ended }
            if values[number].lastPresent.map({ $0 < began }) ?? true { values[number].lastPresent = began }
        }
        for number in values.indices where values[number].read != read {
            if values[number].lastAbsent.map({ $0 < began }) ?? true { values[number].lastAbsent = began }
        }
    }

    /// The latencies of the values that have become stable, in ascending order.
    package var sorted: [Duration] { byValue.compactMap(\.self).sorted() }

    /// The latency of each value that clients have sent; nil if the value has not become stable.
    package var byValue: [Duration?] {
        values.map { value in
            guard let known = value.known, let present = value.lastPresent,
                value.lastAbsent.map({ $0 < present }) ?? true
            else { return nil }
            return max(.zero, (value.lastAbsent ?? known) - known)
        }
    }
}

extension [Duration] {
    /// Returns the element below which this share of a sorted array lies; nil if it is empty.
    package func quantile(_ share: Double) -> Duration? {
        isEmpty ? nil : self[Swift.min(count - 1, Int(Double(count) * share))]
    }
}
