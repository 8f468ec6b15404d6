import ControlAPI
import WireModel

/// What the drivers of a cluster's observed programs share. It answers for all of them, as a ``NodeDriver`` does for one.
protocol DriverGroup: AnyObject {
    /// Returns nil for a node that reports itself.
    func makeDriver(for node: Node, _ observer: MeshObserver) -> (any NodeDriver)?
    /// Fills in what holds for all nodes.
    func describe(in status: inout ClusterStatus)

    // MARK: The wire process

    /// - Throws: if the programs cannot run with the wire process that there is, or without one.
    func requireWire() throws(APIError)
    /// Takes a report about what the drivers have handed to the wire process.
    func received(_ report: PipeReport)
    /// Makes the wire process forget that, because the cluster is being reset.
    func reset()
    /// The wire process has exited, and that is lost with it.
    func wireExited()
}
