import Basics
import ControlAPI

/// LatenessHistory detects an overloaded machine. It adds up how far the wire process exceeds the requested delays.
struct LatenessHistory {
    /// How long a report counts as recent.
    private static let window = Duration.seconds(5)

    private(set) var total = Lateness()
    private var recent: [(at: Instant, lateness: Lateness)] = []

    mutating func reported(_ lateness: Lateness, now: Instant) {
        total.add(lateness)
        recent.removeAll { now - $0.at >= Self.window }
        recent.append((now, lateness))
    }

    /// Returns what `status` says about the last seconds.
    func notes(now: Instant) -> [Sentence] {
        let sum = recent.filter { now - $0.at < Self.window }.reduce(into: Lateness()) { $0.add($1.lateness) }
        return sum.complaint.map { [Sentence($0)] } ?? []
    }
}
