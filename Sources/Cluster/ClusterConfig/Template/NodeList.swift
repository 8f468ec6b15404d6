import JSON

/// A list of nodes, as `lists` in cluster.yaml defines it. Its text has a part for each node.
package struct NodeList: Equatable, Sendable {
    /// Which nodes are in the list. That can depend on the node that uses it.
    package enum Members: String, CaseIterable, Sendable {
        case all
        /// All but the node itself.
        case others
        /// The known peers of the node, except the node itself.
        case known
        /// Those with a lower number.
        case earlier
    }

    package var members = Members.all
    /// The role to which the list is limited; nil for all but the jobs.
    package var role: String?
    /// The text for one node, with placeholders for its name, number and ports.
    package var each = ""
    /// The text between two parts; nil for a JSON array of strings.
    package var separator: String?

    package init() {}

    func includes(_ node: NodeSettings) -> Bool { role == nil ? !node.isJob : role == node.role?.name }

    func joined(_ parts: [String]) -> String {
        if let separator { return parts.joined(separator: separator) }
        return "[" + parts.map { JSONValue.string($0).text() }.joined(separator: ", ") + "]"
    }
}
