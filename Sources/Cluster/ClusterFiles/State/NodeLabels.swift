import Basics
import ClusterConfig
import ControlAPI

/// The names under which people see the nodes of a cluster with roles: the host name that the user has chosen, or else
/// `web` or `worker-2`.
///
/// The daemon, the folders and all JSON use `node-N`. Code that writes a sentence only for people takes the names from
/// here. ``TextFallback`` puts them into sentences that arrive finished.
package struct NodeLabels {
    /// The label and the role of each node, by its name.
    private var entries: [String: (label: String, role: String)] = [:]
    /// Maps a host name such as `node-1` to the number of the node that has it, if that number is not the one in the
    /// name.
    private var misnamedHosts: [String: Int] = [:]
    /// When each name was last removed, as RFC 3339. A new node may take that name, and have another role.
    package var removals: [String: String] = [:]

    package init(_ nodes: [Int: NodeAliases] = [:]) {
        let sizes = Dictionary(grouping: nodes.values.compactMap(\.role?.name), by: \.self).mapValues(\.count)
        let hosts = Dictionary(grouping: nodes.values.compactMap { $0.hostName?.lowercased() }, by: \.self)
        for (number, node) in nodes {
            let name = NodeName.name(of: number)
            let numberOfHost = node.hostName.flatMap(NodeName.number(ofName:)).flatMap { $0 == number ? nil : $0 }
            if let numberOfHost { misnamedHosts[NodeName.name(of: numberOfHost)] = number }
            guard let role = node.role else { continue }
            let indexed = "\(role.name)-\(role.index)"
            let isAlone = sizes[role.name] == 1 && role.index == 1
            let candidates = [
                node.hostName == indexed ? nil : node.hostName, isAlone ? role.name : nil, indexed,
                numberOfHost.map { "node_\($0)" },
            ]
            // Every verb takes a label, so it must not mean any other node or role.
            let label = candidates.compactMap(\.self).first { candidate in
                if candidate == role.name { return sizes[candidate] == 1 }
                return Self.canBeLabel(candidate) && sizes[candidate.lowercased()] == nil
                    && candidate != NodeName.client
                    && hosts[candidate.lowercased(), default: []].count == (candidate == node.hostName ? 1 : 0)
            }
            // A draft gives the service `node-2` the role `node_2`.
            entries[name] = (role.name == "node_\(number)" ? name : label ?? name, role.name)
        }
    }

    package init(_ status: ClusterStatus) {
        for node in status.nodes { entries[node.name] = node.role.map { (node.label ?? node.name, $0) } }
    }

    /// Returns whether a word can serve as a node's label. Words such as `all`, `3` and `node-2..4` cannot, because
    /// they already select nodes on the command line.
    package static func canBeLabel(_ word: String) -> Bool {
        word == "node-0" || word != "all" && word.trimmingPrefix("node-").first?.isLetter == true
    }

    /// The nodes that have a role.
    package var nodes: [String] { Array(entries.keys) }

    /// Whether no node has a role.
    package var isEmpty: Bool { entries.isEmpty }

    /// Takes over newer labels. Removed nodes keep theirs, because their last lines may still be on the way.
    package mutating func update(from newer: NodeLabels) {
        entries.merge(newer.entries) { $1 }
        misnamedHosts = newer.misnamedHosts
    }

    package func node(labelled word: String) -> String? { entries.first { $1.label == word }?.key }

    /// Returns the number of the node that has a word such as `node-1` as its host name, although it has another number.
    package func number(ofHostNamed word: String) -> Int? { misnamedHosts[word] }

    /// - Parameter time: when the node had this name, as RFC 3339; nil for now.
    package func label(of node: String, at time: String? = nil) -> String {
        if let time, let removal = removals[node], time <= removal { return node }
        return entries[node]?.label ?? node
    }

    /// Names all of these nodes in a sentence: `db, web-1 and web-2`.
    package func list(_ nodes: [String]) -> String { ReadableText.list(nodes.map { label(of: $0) }) }

    /// Names the first five of these nodes in a sentence, and counts the rest.
    package func few(_ nodes: [String]) -> String { ReadableText.few(nodes.map { label(of: $0) }) }

    /// Names a few nodes by ascending number. Without roles, it uses ranges such as `node-1 to node-3`.
    package func text(of nodes: [String]) -> String {
        guard nodes.contains(where: { entries[$0] != nil }) else { return NodeName.text(of: nodes) }
        return few(nodes.sorted(by: NodePair.isBefore))
    }

    /// Returns the nodes as operands of a command. A long list keeps its ranges of numbers, such as `1-3`.
    func operands(for nodes: [String]) -> String {
        NodeName.operands(for: nodes).split(separator: " ").map { label(of: String($0)) }.joined(separator: " ")
    }

    /// Returns the word for a node in the line about a fault: its label, or its number in a cluster without roles.
    package func shortName(of node: String) -> String { isEmpty ? Faults.short(node) : label(of: node) }

    func role(of node: String) -> String? { entries[node]?.role }
}
