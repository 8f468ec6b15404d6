import Supervision

/// The key `maelstrom`: the nodes speak Maelstrom's protocol on standard input and output, instead of using sockets.
package struct MaelstromPlan: Equatable, Sendable {
    /// The requests that the nodes understand.
    package enum Workload: String, CaseIterable, Sendable {
        case echo
        case uniqueIDs = "unique-ids"
        case broadcast
        case gSet = "g-set"
        case gCounter = "g-counter"
        case pnCounter = "pn-counter"
        case linKV = "lin-kv"
        case kafka
        case transactions = "txn-rw-register"
        case listAppend = "txn-list-append"

        /// The strongest level that can be checked. A register does not show in which order it was written.
        package var maxIsolation: IsolationLevel { self == .listAppend ? .strictSerializable : .readCommitted }
    }

    /// The neighbours that the workload `broadcast` suggests to each node.
    package enum Topology: String, CaseIterable, Sendable {
        case grid, line, tree, tree2, tree3, tree4, total
    }

    /// How the latencies of single messages spread around their mean.
    package enum Distribution: String, CaseIterable, Sendable {
        case constant, uniform, exponential
    }

    package static let latencies = Duration.zero...Duration.seconds(60)

    package var workload: Workload
    package var topology = Topology.grid
    /// The mean time that a message takes between two nodes, or between a node and a service.
    package var latency = Duration.zero
    package var distribution = Distribution.constant
    /// What transactions have to keep.
    package var isolation: IsolationLevel
    /// The number in the id of node-1, 0 or 1. Many programs rely on a node `n0`.
    package var firstID = 0

    package init(_ workload: Workload) {
        self.workload = workload
        isolation = workload.maxIsolation
    }

    /// Returns a node's id in the protocol, such as `n0` for node-1.
    package func id(of node: NodeName) -> String { "n\(node.number - 1 + firstID)" }
}
