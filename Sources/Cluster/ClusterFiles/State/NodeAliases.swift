import Basics
import ClusterConfig
import ControlAPI
import JSON
import Supervision

/// The further names and ports that lead to a node, besides `node-N` and its own address.
package struct NodeAliases: Codable, Equatable, Sendable {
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
            role = NodeRole(name, index: try fields.integer("index", in: 1...ConfigLimits.nodes))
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

extension NodeAliases {
    /// `worker-2`; nil if the node's host name counts differently, as in a role whose nodes begin with `worker-0`.
    fileprivate var indexedName: String? {
        guard let role, hostName?[...].behind("\(role.name)-").flatMap({ Int($0) }) == nil else { return nil }
        return "\(role.name)-\(role.index)"
    }

    /// The role with the number of a chosen host name, such as `node2` for the host `raft-2`. This keeps the name of a
    /// service valid after `init --from` has folded it into a role.
    fileprivate var numberedNames: [String] {
        guard let role, role.name.last?.isNumber == false, let hostName, NodeName(text: hostName) == nil,
            let number = hostName.split(whereSeparator: { !$0.isNumber }).last
        else { return [] }
        return ["", "-", "_"].map { role.name + $0 + number }
    }
}

extension [NodeName: NodeAliases] {
    /// Returns the nodes with a host name, which is in lower case. A role called `db-1` hides the first node of a role `db`.
    package func nodes(named name: String) -> [NodeName] {
        if let node = NodeName(text: name) {
            // `node-N` resolves even before that node exists, because its address follows from its number, and a
            // program may resolve its peers only once. If `hostname` gives this name to another node, that node takes
            // precedence.
            return [filter { $0 != node && $1.hostName == name }.keys.min() ?? node]
        }
        var found = filter { $1.role?.name == name || $1.hostName?.lowercased() == name }
        if found.isEmpty { found = filter { $1.indexedName == name } }
        if found.isEmpty { found = filter { $1.numberedNames.contains(name) } }
        return found.keys.sorted()
    }
}

extension ClusterRecord {
    package var aliases: [NodeName: NodeAliases] {
        Dictionary(nodes.map { ($0.name, $0.aliases) }) { first, _ in first }
    }
}
