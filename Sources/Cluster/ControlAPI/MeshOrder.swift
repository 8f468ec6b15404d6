import JSON

/// A message with which the daemon keeps the built-in mesh whole while nodes come and go.
///
/// This type is encoded by hand. Every node receives such a message at start-up, and the first use of `Codable` would add
/// a tenth to the instructions of that start.
package enum MeshOrder: Equatable, Sendable {
    /// A node of this cluster has this port of `localhost` now; see ``ClusterMark``.
    case member(port: Int)
    /// Link with this member, which is in another part of a split mesh.
    case dial(address: String)
    /// Store the transactions in a removed node's file, and answer with ``WorkerMessage/tookOver(path:failure:)``.
    case takeOver(path: String)

    /// Returns nil for any other type of message.
    init?(_ fields: FieldReader) throws(DocumentError) {
        switch try fields.string("type") {
        case "member": self = .member(port: try fields.integer("port"))
        case "dial": self = .dial(address: try fields.string("address"))
        case "take_over": self = .takeOver(path: try fields.string("path"))
        default: return nil
        }
    }

    var json: JSONValue {
        switch self {
        case .member(let port): ["type": "member", "port": .integer(port)]
        case .dial(let address): ["type": "dial", "address": .string(address)]
        case .takeOver(let path): ["type": "take_over", "path": .string(path)]
        }
    }
}
