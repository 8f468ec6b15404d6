import ControlAPI
import Posix
import Supervision
import WireCalls

/// Collects the evidence that the supervisor has let a signal interrupt a call of a node.
struct InterruptedNodes {
    /// A node with programs that need a ``SignalGuard`` and have none.
    private struct Entry {
        let reason: String
        /// The paths of the executables; nil for one that may not be read.
        var programs: Set<String?> = []
        var hasLostCall = false
    }

    private static let maxPrograms = 64
    private static let reasonOfClock = "the supervisor briefly stops a process to change its clock"

    private var entries: [NodeName: Entry] = [:]
    private let earlierStrays = GuardThread.strayInterruptions
    private let earlierShortWrites = GuardThread.shortenedWrites
    /// The nodes that were stopped and resumed for a change of their clock, which ends waits such as `epoll_wait`.
    var stoppedForClock: Set<NodeName> = []
    /// The nodes that such a stop has met in a blocking write.
    var stoppedInWrite: Set<NodeName> = []

    mutating func add(_ program: String?, of node: NodeName, because reason: String) {
        if entries[node]?.programs.count == Self.maxPrograms { return }
        entries[node, default: Entry(reason: reason)].programs.insert(program)
    }

    /// Notes that a number is missing in the sequence of a node's calls, so that a call has ended before it was received.
    ///
    /// - Parameter program: that of the next call. A start script may be unguarded while its server needs no guard.
    mutating func missedCall(of node: NodeName, before program: @autoclosure () -> String?) {
        if entries[node]?.programs.contains(program()) == true { entries[node]?.hasLostCall = true }
    }

    mutating func forget(_ node: NodeName) {
        entries[node] = nil
        stoppedForClock.remove(node)
        stoppedInWrite.remove(node)
    }

    /// Returns a warning for each node that may have had a call interrupted. A gap in the numbers of calls shows only
    /// at the next call. A node that crashes at once makes no further call, so we also search its log for EINTR.
    func sentences(among nodes: [Endpoint], log: (_ node: NodeName) -> [String]) -> [Sentence] {
        var found: [Sentence] = []
        for node in nodes {
            guard let doubt = doubt(about: node.name) else { continue }
            if entries[node.name]?.hasLostCall == true || SignalGuard.isInterruption(in: log(node.name)) {
                found.append(doubt)
            }
        }
        for node in stoppedInWrite.sorted() {
            found.append("a blocking write of \(node: node) may have returned early, because \(Self.reasonOfClock)")
        }
        if GuardThread.shortenedWrites > earlierShortWrites { found.append(Sentence(SignalGuard.doubtOnWrites)) }
        return found
    }

    /// Returns how the supervisor may have caused an EINTR in a node; nil if it knows of no way.
    private func doubt(about node: NodeName) -> Sentence? {
        if let reason = entries[node]?.reason {
            return Sentence { SignalGuard.doubt(about: $0.label(of: node), because: reason) }
        }
        if GuardThread.strayInterruptions > earlierStrays {
            return Sentence { SignalGuard.doubtOnTracing($0.label(of: node)) }
        }
        guard stoppedForClock.contains(node) else { return nil }
        return "a blocking call of \(node: node) may have failed with EINTR, because \(Self.reasonOfClock)"
    }
}
