/// Describes how messages travel between nodes. Code that runs before any driver exists, or in another
/// process, reads these facts instead of asking what the nodes speak.
package struct Carrier: Sendable {
    /// Whether the nodes connect to each other. They then have links, and faults need their calls to be intercepted.
    package var hasConnections: Bool = true
    /// True if only the wire process can deliver messages.
    package var needsWireProcess: Bool = false
    /// How many open files each node costs at least, in the process that needs the most.
    package var descriptorsPerNode: Int = 2
    fileprivate var workload: MaelstromPlan.Workload?

    /// The protocol that the nodes must speak, and the command that tests them; nil if they may speak any.
    package var onlyProtocol: (name: String, test: String)? {
        workload.map { ("Maelstrom's protocol", "supervisor maelstrom test -w \($0.rawValue) --bin PROGRAM") }
    }
}

extension ClusterPlan {
    package var carrier: Carrier {
        guard let maelstrom else { return Carrier() }
        return Carrier(
            hasConnections: false,
            needsWireProcess: true,
            // The wire process has two pipes, a port, the node's calls, and two descriptors for a client.
            descriptorsPerNode: 6,
            workload: maelstrom.workload
        )
    }
}
