import ControlAPI
import Posix
import Supervision

/// Keeps the latest dials that have failed, for the page of a finding.
///
/// They are kept apart from the messages: a program that dials in a loop would push those out of their log.
struct FailedDialLog {
    private struct Attempt: Equatable {
        let from: NodeName
        let to: NodeName
        let address: SocketAddress
        let outcome: FailedDial.Outcome
    }

    /// Beyond this number of entries, the older half is dropped.
    static let maxEntries = 4_096
    /// Identical attempts within this interval are merged, so a tight retry loop adds at most ten entries a second.
    private static let repeatMicroseconds: Int64 = 100_000
    /// How many of the latest entries are searched for an equal attempt.
    private static let searchedEntries = 32

    private var entries: [(attempt: Attempt, microseconds: Int64, count: Int)] = []

    /// - Parameter microseconds: the time since 1970.
    mutating func add(
        _ outcome: FailedDial.Outcome,
        from: NodeName,
        to: NodeName,
        at address: SocketAddress,
        microseconds: Int64
    ) {
        let attempt = Attempt(from: from, to: to, address: address, outcome: outcome)
        let equal = entries.indices.suffix(Self.searchedEntries).last { entries[$0].attempt == attempt }
        if let equal, microseconds - entries[equal].microseconds < Self.repeatMicroseconds {
            entries[equal].count += 1
            return
        }
        if entries.count == Self.maxEntries { entries.removeFirst(Self.maxEntries / 2) }
        entries.append((attempt, microseconds, 1))
    }

    var dials: [FailedDial] {
        entries.map { attempt, microseconds, count in
            FailedDial(
                time: Timestamp.text(microseconds: microseconds),
                from: attempt.from,
                to: attempt.to,
                address: "\(attempt.address)",
                outcome: attempt.outcome,
                count: count
            )
        }
    }
}
