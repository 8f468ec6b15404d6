import ClusterConfig
import ControlAPI
import Posix
import Supervision

// One value, Faults, describes all faults of links. ControlServer+LinkFaults validates a change, and ClusterFaults
// saves it. The client gets its reply when the nodes and the wire process have applied the change.
//
//     links, without a wire   each ReportingNode sends its node's share, and the node applies it
//     links, with a wire      the Connector blocks new connections on cut links; the wire process impairs open ones
//     what they affected      FaultContacts gathers it from both, for the reply to the next change
//     single messages         TrapRequests arms traps in the wire process
//     a node's clock          ClockChange writes a ClockPatch into each of the node's processes
//     a node's disk           NodeDisk delays or fails intercepted calls such as `fsync`
//     a node's power          PowerCut kills the node, and its files lose what was not synchronised

/// Keeps the faults between nodes, saves them, and reports each change.
package final class ClusterFaults {
    /// More events at once would push all others out.
    private static let maxAnnounced = 20

    private let nodes: NodeRegistry
    private let events: EventLog
    private let saver: StateSaver
    private let changed: (Faults) -> Void
    package private(set) var current = Faults()

    init(_ nodes: NodeRegistry, _ events: EventLog, _ saver: StateSaver, changed: @escaping (Faults) -> Void) {
        self.nodes = nodes
        self.events = events
        self.saver = saver
        self.changed = changed
    }

    /// Replaces the faults. Nothing changes if they cannot be saved.
    package func set(_ new: Faults) throws(SystemCallError) {
        let before = exchange(&current, with: new)
        current.revision = (before.revision ?? 0) + 1
        do {
            if saver.followsChanges { try saver.saveNow() }
        } catch {
            current = before
            throw error
        }
        announce(since: before)
    }

    /// Restores the faults of an earlier daemon, without those of nodes that are gone.
    func restore(_ recorded: Faults) {
        current = recorded
        for name in recorded.nodes where nodes[name] == nil && name != .client { current.forget(name) }
        changed(current)
    }

    /// Puts a new node on one side of the partition. A node in no group would connect the sides.
    func admit(_ node: Node) {
        guard !current.partition.isEmpty, !node.wanted.isJob else { return }
        let before = current
        current.assignGroup(to: node.name) { nodes[$0].map { $0.role == node.role } ?? false }
        current.revision = (before.revision ?? 0) + 1
        announce(since: before)
    }

    /// Removes the faults that name a removed node.
    func forget(_ name: NodeName) {
        guard current.nodes.contains(name) else { return }
        let before = current
        current.forget(name)
        current.revision = (before.revision ?? 0) + 1
        announce(since: before)
    }

    private func announce(since before: Faults) {
        changed(current)
        saver.changed()
        let (old, new) = (before.lines, current.lines)
        let (known, present) = (Set(old), Set(new))
        announce("healed", old.filter { !present.contains($0) })
        announce("set", new.filter { !known.contains($0) })
    }

    private func announce(_ verb: String, _ lines: [Sentence]) {
        var announced: [Sentence] = lines.prefix(Self.maxAnnounced).map { "\(verb): \($0)" }
        let rest = lines.count - Self.maxAnnounced
        if rest > 0 { announced.append("\(verb): faults of \(rest) more links") }
        for message in announced { events.record(.faults, message: message, partition: current.partition) }
    }
}
