import ControlAPI
import WireModel

/// Holds the state that all drivers of a cluster share. The daemon asks a ``NodeDriver`` about one node, and the group
/// about all nodes.
protocol DriverGroup: AnyObject {
    /// Returns nil for a node that reports itself.
    func makeDriver(for node: Node, _ observer: MeshObserver) -> (any NodeDriver)?
    /// Fills in the members and notes that concern all nodes.
    func describe(in status: inout ClusterStatus)

    // MARK: The wire process

    /// - Throws: if the programs need a wire process, and it is missing or too old.
    func requireWire() throws(APIError)
    /// Takes a report about the pipes that the drivers have handed to the wire process.
    func received(_ report: PipeReport)
    /// Tells the wire process to close the nodes' pipes and to drop undelivered messages. A ``Reset`` calls this.
    func reset()
    /// Forgets the pipes, which have closed with the wire process.
    func wireExited()
}
