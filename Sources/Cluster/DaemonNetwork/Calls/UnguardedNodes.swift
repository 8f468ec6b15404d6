import Posix
import WireCalls

/// The nodes with a program that needs a ``SignalGuard`` and has none, and the evidence that a signal has interrupted it.
struct UnguardedNodes {
    private struct Entry {
        let reason: String
        /// The paths of the executables; nil for one that may not be read.
        var programs: Set<String?> = []
        var hasLostCall = false
    }

    private static let maxPrograms = 64

    private var entries: [String: Entry] = [:]
    private let earlierStrays = GuardThread.strayInterruptions

    mutating func add(_ program: String?, of node: String, because reason: String) {
        if entries[node]?.programs.count == Self.maxPrograms { return }
        entries[node, default: Entry(reason: reason)].programs.insert(program)
    }

    /// Notes that a number is missing in the sequence of a node's calls, so that a call has ended before it was received.
    ///
    /// - Parameter program: that of the next call. A start script may be unguarded while its server needs no guard.
    mutating func missedCall(of node: String, before program: @autoclosure () -> String?) {
        if entries[node]?.programs.contains(program()) == true { entries[node]?.hasLostCall = true }
    }

    mutating func forget(_ node: String) { entries[node] = nil }

    /// Returns a sentence for each node that has lost a call. The log tells of a loss that no further call has followed.
    func interruptions(among nodes: [Endpoint], log: (_ node: String) -> [String]) -> [String] {
        let hasStrays = GuardThread.strayInterruptions > earlierStrays
        guard hasStrays || !entries.isEmpty else { return [] }
        return nodes.map(\.name).compactMap { node in
            let entry = entries[node]
            guard entry != nil || hasStrays, entry?.hasLostCall == true || SignalGuard.isInterruption(in: log(node))
            else { return nil }
            return entry.map { SignalGuard.doubt(about: node, because: $0.reason) } ?? SignalGuard.doubtOnTracing(node)
        }
    }
}
