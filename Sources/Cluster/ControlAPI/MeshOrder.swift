import Basics
import JSON
import Supervision

/// A message with which the daemon keeps the built-in mesh whole while nodes come and go.
package enum MeshOrder: Equatable, Sendable {
    /// A node of this cluster has this port of `localhost` now; see ``ClusterMark``.
    case member(port: Int)
    /// Dial this member, because the known peers have not led to it.
    case dial(address: String)
    /// Store the transactions of a removed node, and answer with ``WorkerMessage/tookOver(path:failure:)``.
    case takeOver(HandoverOrder)

    /// Returns nil for any other type of message.
    init?(_ fields: FieldReader) throws(DocumentError) {
        switch try fields.string("type") {
        case "member": self = .member(port: try fields.integer("port"))
        case "dial": self = .dial(address: try fields.string("address"))
        case "take_over":
            let pool = fields.has("fingerprint") ? try PoolReport(fields) : nil
            self = .takeOver(HandoverOrder(path: try fields.string("path"), pool: pool))
        default: return nil
        }
    }

    var json: JSONValue {
        switch self {
        case .member(let port): ["type": "member", "port": .integer(port)]
        case .dial(let address): ["type": "dial", "address": .string(address)]
        case .takeOver(let order):
            [
                "type": "take_over", "path": .string(order.path),
                "transactions": .optional(order.pool?.transactions, JSONValue.integer),
                "fingerprint": .optional(order.pool?.fingerprint, JSONValue.string),
            ]
        }
    }
}

package struct HandoverOrder: Equatable, Sendable {
    /// The removed node's pool file.
    package let path: String
    /// What the file holds; nil if that is unknown. A node with the same pool need not read the file.
    package let pool: PoolReport?

    package init(path: String, pool: PoolReport?) {
        self.path = path
        self.pool = pool
    }
}

/// What the built-in node reports together with its pool.
package struct PoolDetails: Equatable, Sendable {
    /// The size of the pool file. The file only grows, so the report describes it for as long as it has this size.
    package let fileBytes: Int?
    /// What the node knows to be wrong with it, in sentences for people.
    package let problems: [String]

    package init(fileBytes: Int? = nil, problems: [String] = []) {
        self.fileBytes = fileBytes
        self.problems = problems
    }

    init(_ fields: FieldReader) throws(DocumentError) {
        fileBytes = try fields.optionalInteger("file_bytes", in: 0...Int.max)
        problems = try fields.optional("problems", fields.strings)?.map { ReadableText.harmless($0) } ?? []
    }
}
