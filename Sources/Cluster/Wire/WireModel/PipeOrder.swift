import JSON
import Supervision

/// Tells the wire process about a new process that speaks Maelstrom's protocol. The order carries the two pipes.
package struct PipeOrder: Codable, Equatable, Sendable {
    package let node: NodeName
    package let pid: Int
    /// The numbers of all nodes, in ascending order.
    package let members: [NodeName]
    /// Where the node's clients connect, such as `127.0.0.1:4001`.
    package let address: String
    /// The key `maelstrom` of cluster.yaml.
    package let plan: JSONValue

    package init(node: NodeName, pid: Int, members: [NodeName], address: String, plan: JSONValue) {
        (self.node, self.pid, self.members, self.address, self.plan) = (node, pid, members, address, plan)
    }
}
