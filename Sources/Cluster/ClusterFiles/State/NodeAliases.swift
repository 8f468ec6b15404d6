import ClusterConfig
import ControlAPI
import JSON

/// The further names and ports that lead to a node, besides `node-N` and its own address.
package struct NodeAliases: Equatable, Sendable {
    package var role: NodeRole?
    /// What `gethostname` returns in the node; nil for the machine's name.
    package var hostName: String?
    /// The node's ports, by the port of the machine's loopback that leads to each.
    package var published: [Int: Int]

    package init(role: NodeRole? = nil, hostName: String? = nil, published: [Int: Int] = [:]) {
        self.role = role
        self.hostName = hostName
        self.published = published
    }

    package init(_ fields: FieldReader) throws(DocumentError) {
        if let name = try fields.optional("role", fields.string) {
            guard RoleName.isValid(name) else { throw fields.bad("role", "the name of a role") }
            role = NodeRole(name, index: try fields.integer("index", in: 1...1_000))
        }
        hostName = try fields.optional("host_name", fields.string)
        published = try fields.publishedPorts()
    }

    /// Returns an object with these members besides its own.
    package func json(addedTo others: JSONObject) -> JSONValue {
        var members = others
        members["role"] = JSONValue.optional(role?.name, JSONValue.string)
        members["index"] = JSONValue.optional(role?.index, JSONValue.integer)
        members["host_name"] = hostName.map(JSONValue.string)
        if !published.isEmpty { members["published"] = .publishedPorts(published) }
        return .object(members)
    }
}
