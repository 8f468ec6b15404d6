import ControlAPI
import Posix

// The daemon keeps the faults of links in one value, Faults, and others apply it. ControlServer+LinkFaults checks a request,
// this file saves and distributes the new value, and the reply waits until everybody has confirmed it.
//
//     links, without a wire   each ReportingNode sends its node's share, and the node applies it
//     links, with a wire      the Connector blocks new connections on cut links; the wire process impairs open ones
//     what they affected      FaultContacts gathers it from both, for the reply to the next change
//     single messages         TrapRequests arms traps in the wire process
//     a node's clock          ClockChange writes a ClockPatch into each of the node's processes
//     a node's disk           SlowDisk delays the answer to intercepted calls of `fsync`
//     a node's power          PowerCut kills the node, and its files lose what was not synchronised

/// Faults between nodes. The daemon keeps them; the workers or the wire process apply them.
extension Cluster {
    /// Replaces the current faults with `new`, saves them and tells the workers.
    func setFaults(_ new: Faults) throws(SystemCallError) {
        let before = faults
        faults = new
        faults.revision = (before.revision ?? 0) + 1
        do {
            if options.savesEachChange { try stateSaver.saveNow() }
        } catch {
            faults = before
            throw error
        }
        distributeFaults(since: before)
    }

    /// Restores the faults of an earlier daemon, without those of nodes that are gone.
    func restoreFaults(_ recorded: Faults) {
        linksCut = nil
        faults = recorded
        for name in recorded.nodes where node(name) == nil { faults.forget(name) }
    }

    /// Removes the faults that name a removed node.
    func forgetFaults(of name: String) {
        guard faults.nodes.contains(name) else { return }
        let before = faults
        faults.forget(name)
        faults.revision = (before.revision ?? 0) + 1
        distributeFaults(since: before)
    }

    /// Passes the faults to the nodes and the wire, and records what has changed.
    private func distributeFaults(since before: Faults) {
        linksCut = nil
        for node in nodes { node.driver.applyFaults() }
        interception.applyFaults()
        let (old, new) = (before.lines, faults.lines)
        let (known, present) = (Set(old), Set(new))
        announce("healed", old.filter { !present.contains($0) })
        announce("set", new.filter { !known.contains($0) })
        stateChanged()
    }

    /// Records an event for each line, up to a limit: more would push all other events out.
    private func announce(_ verb: String, _ lines: [String]) {
        var announced = lines.prefix(Self.maxAnnounced).map { "\(verb): \($0)" }
        let rest = lines.count - Self.maxAnnounced
        if rest > 0 { announced.append("\(verb): faults of \(rest) more links") }
        for message in announced { events.record(.faults, message: message, partition: faults.partition) }
    }

    private static let maxAnnounced = 20

    /// Returns how many expected links are cut by faults. The count visits every pair of nodes, so it is cached until
    /// something changes.
    func countLinksCut() -> Int {
        if faults.isEmpty { return 0 }
        let count = linksCut ?? formation.countExpected(where: faults.isCut)
        linksCut = count
        // In a partial mesh no particular links are expected, only their number.
        return formation.isPartial ? min(count, formation.linksExpected - formation.links) : count
    }
}
