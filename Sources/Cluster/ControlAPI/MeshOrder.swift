/// A message with which the daemon keeps the built-in mesh whole while nodes come and go.
package enum MeshOrder: Codable, Equatable, Sendable {
    /// A node of this cluster has this port of `localhost` now; see ``ClusterMark``.
    case member(port: Int)
    /// Link with this member, which is in another part of a split mesh.
    case dial(address: String)
    /// Store the transactions in a removed node's file, and answer with ``WorkerMessage/tookOver(path:failure:)``.
    case takeOver(path: String)
}
