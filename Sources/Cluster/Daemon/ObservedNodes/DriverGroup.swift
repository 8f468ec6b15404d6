import ControlAPI
import WireModel

/// The state that the drivers of a cluster's programs share. A group answers for all of these nodes, as a ``NodeDriver``
/// does for one.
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
    /// Makes the wire process drop those pipes and their waiting messages, because the cluster is being reset.
    func reset()
    /// Forgets the pipes, which have closed with the wire process.
    func wireExited()
}
