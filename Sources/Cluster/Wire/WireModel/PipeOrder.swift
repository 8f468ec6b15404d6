import ControlAPI
import JSON

/// Tells the wire process about a new process that speaks Maelstrom's protocol. The order carries the two pipes.
package struct PipeOrder: Equatable, Sendable {
    package let node: Int
    package let pid: Int
    /// The numbers of all nodes, in ascending order.
    package let members: [Int]
    /// Where the node's clients connect, such as `127.0.0.1:4001`.
    package let address: String
    /// The key `maelstrom` of cluster.yaml.
    package let plan: JSONValue

    package init(node: Int, pid: Int, members: [Int], address: String, plan: JSONValue) {
        (self.node, self.pid, self.members, self.address, self.plan) = (node, pid, members, address, plan)
    }

    init(_ fields: FieldReader) throws(DocumentError) {
        self.init(
            node: try fields.integer("node"),
            pid: try fields.integer("pid"),
            members: try fields.integers("members"),
            address: try fields.string("address"),
            plan: fields.json("plan") ?? .null
        )
    }

    var json: JSONValue {
        [
            "type": "pipes", "node": .integer(node), "pid": .integer(pid),
            "members": .array(members.map(JSONValue.integer)),
            "address": .string(address), "plan": plan,
        ]
    }
}
