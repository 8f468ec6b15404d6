import ClusterConfig
import ControlAPI
import Posix

/// The number of open files that the cluster's processes need. All of them have the same limit.
package struct DescriptorNeed {
    /// Open files besides those of the nodes: the event loop, the socket, the lock, clients and temporary files.
    private static let reserve = 32

    let nodes: Int
    /// Whether the wire process carries the connections between nodes.
    let isObserved: Bool
    private let carrier: Carrier
    /// The daemon's descriptors for the output of a node: a pipe and the pidfd of its copier, unless it is built in.
    private let forOutput: Int

    package init(_ nodes: Int, of plan: ClusterPlan) {
        self.nodes = nodes
        (isObserved, carrier) = (plan.observesConnections, plan.carrier)
        forOutput = plan.runsOwnPrograms ? 2 : 0
    }

    /// The need of the process that needs the most.
    ///
    /// The daemon needs four descriptors per node: a pidfd, a connection, one to intercept its calls, and one to redirect
    /// connections to it. In a full mesh a node has one link to each other node, or two while both have dialled. The
    /// wire process has two sockets for each link, and each node's calls.
    var count: Int {
        guard isObserved && carrier.hasConnections else {
            return Self.reserve + nodes * max(2 + forOutput, carrier.descriptorsPerNode)
        }
        return Self.reserve + nodes * max(4 + forOutput, nodes)
    }

    /// Whether the cluster is small enough for the hard limit (`ulimit -Hn`).
    package func fits(_ limit: Int = CurrentProcess.maxDescriptors) -> Bool { count <= limit }

    /// Throws if the cluster is too large for the hard limit.
    ///
    /// - Parameters:
    ///   - isInUse: whether nodes run under this daemon already. It keeps its limit, so it has to be replaced.
    ///   - isRoot: whether the user may raise the hard limit of a shell without further rights.
    func check(
        limit: Int = CurrentProcess.maxDescriptors,
        isInUse: Bool = false,
        isRoot: Bool = CurrentProcess.uid == 0
    ) throws(APIError) {
        if fits(limit) { return }
        let raise = isRoot ? "ulimit -n \(count)" : "sudo prlimit --pid $$ --nofile=\(count)"
        let advice =
            isInUse
            ? "Raise the limit, and restart the cluster so that the new limit takes effect: "
                + "supervisor down --keep && \(raise) && supervisor up \(nodes)"
            : "Use a shell with a higher limit, or raise the limit of this shell with: \(raise)"
        let alternative =
            isObserved
            ? "\nOr write `wire: off` in cluster.yaml, which needs fewer files, because connections are not observed"
            : ""
        throw APIError(
            .unavailable,
            "\(nodes) nodes need \(count) open files in one process, "
                + "but a process may open only \(limit) files (`ulimit -Hn`)\n\(advice)\(alternative)"
        )
    }
}
