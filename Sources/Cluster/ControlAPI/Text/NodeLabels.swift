import Basics
import Supervision

/// The names under which people see the nodes of a cluster with roles: the host name that the user has chosen, or else
/// `web` or `worker-2`.
///
/// The folders and the fields of JSON use `node-N`. Code that writes only for people takes the names from here. Text
/// that has to be written both ways is a ``Sentence``.
package struct NodeLabels: Sendable {
    /// The label and the role of each node, by its name.
    private var entries: [NodeName: (label: String, role: String?)] = [:]
    /// The host names that look like the name of a different node. For example, if node-2 has the host name `node-1`,
    /// this maps node-1 to node-2.
    private var misnamedHosts: [NodeName: NodeName] = [:]
    /// When each name was last removed, as RFC 3339. A new node may take that name, and have another role.
    package var removals: [NodeName: String] = [:]

    /// Creates the labels of a cluster without roles, in which each node is called `node-N`.
    package init() {}

    /// - Parameter entries: the label and the role of each node, by its name.
    package init(entries: [NodeName: (label: String, role: String)], misnamedHosts: [NodeName: NodeName]) {
        self.entries = entries.mapValues { ($0.label, $0.role) }
        self.misnamedHosts = misnamedHosts
    }

    /// Creates labels for nodes that have no roles.
    ///
    /// - Parameter labels: the label of each node, by its name.
    package init(_ labels: [NodeName: String]) {
        entries = labels.mapValues { ($0, nil) }
    }

    package init(_ status: ClusterStatus) {
        for node in status.nodes { entries[node.name] = node.role.map { (node.label ?? node.name.text, $0) } }
    }

    /// The nodes that have a label.
    package var nodes: [NodeName] { Array(entries.keys) }

    /// Whether no node has a label, as in a cluster without roles.
    package var isEmpty: Bool { entries.isEmpty }

    /// Takes over newer labels. Removed nodes keep theirs, because their last lines may still be on the way.
    package mutating func update(from newer: NodeLabels) {
        entries.merge(newer.entries) { $1 }
        misnamedHosts = newer.misnamedHosts
    }

    package func node(labelled word: String) -> NodeName? { entries.first { $1.label == word }?.key }

    /// Returns the node that has a word such as `node-1` as its host name, although it has another number.
    package func node(withHostName word: String) -> NodeName? { NodeName(text: word).flatMap { misnamedHosts[$0] } }

    /// - Parameter time: when the node had this name, as RFC 3339; nil for now.
    package func label(of node: NodeName, at time: String? = nil) -> String {
        if let time, wasRemoved(node, after: time) { return node.text }
        return entries[node]?.label ?? node.text
    }

    /// Returns the label of a message's sender or receiver, which may be a node or any other peer.
    package func label(ofPeer peer: String, at time: String? = nil) -> String {
        NodeName(text: peer).map { label(of: $0, at: time) } ?? peer
    }

    /// Returns whether the node that had this name at a time, given as RFC 3339, has been removed since.
    package func wasRemoved(_ node: NodeName, after time: String) -> Bool { removals[node].map { time <= $0 } ?? false }

    /// Returns the labels of these nodes as an English list, such as `db, web-1 and web-2`.
    package func list(_ nodes: [NodeName]) -> String { ReadableText.list(nodes.map { label(of: $0) }) }

    /// Returns a list of at most five labels, followed by the number of the remaining nodes: `a, b, c, d, e and 7 more`.
    package func few(_ nodes: [NodeName]) -> String { ReadableText.few(nodes.map { label(of: $0) }) }

    /// Returns the word for a node in the line about a fault: its label, or its number in a cluster without roles.
    package func shortName(of node: NodeName) -> String { isEmpty ? Faults.short(node) : label(of: node) }

    package func role(of node: NodeName) -> String? { entries[node]?.role }
}
