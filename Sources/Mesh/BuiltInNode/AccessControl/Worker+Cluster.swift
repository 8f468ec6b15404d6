import ControlAPI
import Gossip
import HTTP1
import WebSocket

/// Keeps the nodes of two clusters from linking by accident; see ``ControlAPI/ClusterMark``.
///
/// The check is part of the opening request, because a node pushes transactions as soon as a link is open.
extension Worker {
    private static let clusterField = "Gossip-Cluster"

    /// Returns the field that names this node's cluster, if the address is a member's.
    func clusterFields(for address: NodeAddress) -> [(name: String, value: String)] {
        guard let cluster, cluster.ports.contains(Int(address.port)), address.key.hasPrefix("ws://localhost:") else {
            return []
        }
        return [(Self.clusterField, cluster.id)]
    }

    /// Refuses a request that is meant for a node of another cluster.
    ///
    /// A node without a supervisor refuses none, so that a user can stop a member and run it by hand.
    func refusal(ofOtherCluster request: HTTPRequestHead) -> HTTPResponse? {
        guard let cluster, let meant = request.fields[Self.clusterField], meant != cluster.id else { return nil }
        problems.noteIncident(
            "refused a node of another cluster that uses the same ports. The two clusters stay apart; give one of "
                + "them another base_port",
            now: loop.now
        )
        supervisor?.poolChanged()
        return .refusal(status: 421, code: "other_cluster", "this port belongs to a node of another cluster now")
    }
}
