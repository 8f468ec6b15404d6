import ControlAPI
import Supervision

/// Tracks the connection attempts that a silent cut leaves hanging. The daemon ends them when the link heals, so that the
/// programs dial again.
struct HangingAttempts {
    /// How many attempts from one node to another are remembered. The kernel times older ones out.
    static let maxPerDirection = 1_024

    /// The inodes of the sockets, oldest first.
    private var sockets: [LinkHistory.Ends: [UInt64]] = [:]

    mutating func add(socket inode: UInt64, from: NodeName, to: NodeName) {
        let ends = LinkHistory.Ends(from: from, to: to)
        sockets[ends] = sockets[ends, default: []].suffix(Self.maxPerDirection - 1) + [inode]
    }

    /// Removes the attempts whose link is no longer cut, and returns their sockets by the node that has dialled.
    mutating func removeHealed(under faults: Faults) -> [NodeName: Set<UInt64>] {
        var healed: [NodeName: Set<UInt64>] = [:]
        for (ends, inodes) in sockets where !faults.isCut(ends.from, ends.to) {
            healed[ends.from, default: []].formUnion(inodes)
            sockets[ends] = nil
        }
        return healed
    }
}
