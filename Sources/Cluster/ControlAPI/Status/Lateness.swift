import Basics

/// How well this machine has kept the times of the network: the member `lateness` of the status.
///
/// The figures only grow while a daemon runs, so two of them tell what has happened in between.
package struct Lateness: Codable, Equatable, Sendable {
    /// A message is late if it misses its time by more than this, and by more than a twentieth of its latency.
    private static let tolerance = Duration.milliseconds(2)
    /// Less lateness than this in all is not worth a complaint: an idle machine has such hiccups, too.
    private static let negligible = Duration.milliseconds(50)

    /// The datagrams and the pieces of streams that the network has delivered.
    package private(set) var messages = 0
    package private(set) var late = 0
    /// The sum of the times by which the late ones were late.
    private var total = Duration.zero

    package init() {}

    /// Counts a message that should have taken `latency`, and has taken `excess` more.
    package mutating func count(excess: Duration, over latency: Duration) {
        messages += 1
        guard excess > Self.tolerance, excess * 20 > latency else { return }
        late += 1
        total += excess
    }

    package mutating func add(_ other: Lateness) {
        messages += other.messages
        late += other.late
        total += other.total
    }

    /// Returns what was counted after an earlier status; everything, if a new daemon has begun to count since.
    package func since(_ earlier: Lateness?) -> Lateness {
        guard let earlier, earlier.late <= late, earlier.messages - earlier.late <= messages - late else { return self }
        var rest = self
        rest.messages -= earlier.messages
        rest.late -= earlier.late
        rest.total = max(.zero, total - earlier.total)
        return rest
    }

    /// A sentence for the user if at least one message in twenty was late.
    package var complaint: String? {
        guard late > 0, late * 20 >= messages, total >= Self.negligible else { return nil }
        return "this machine did not keep up with the network: \(late * 100 / messages) % of the messages came late, "
            + "by about \(ReadableText.span(total / late)); use fewer nodes, less traffic or an idle machine"
    }
}

extension Lateness: APIDocument {
    package static var blank: Self { Lateness() }

    package mutating func declareFields(_ fields: inout FieldCoder) {
        fields.required("messages", &messages, .largeCount)
        fields.required("late", &late, .count(in: 0...messages))
        fields.required("late_seconds", &total, .duration(.seconds(in: 0...1e15)).described(as: JSONSchema.number))
    }
}
