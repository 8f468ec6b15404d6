import ControlAPI
import Supervision

/// Chooses the label of each node from its role and its host name.
extension NodeLabels {
    package init(_ nodes: [NodeName: NodeAliases]) {
        var entries: [NodeName: (label: String, role: String)] = [:]
        var misnamedHosts: [NodeName: NodeName] = [:]
        let sizes = Dictionary(grouping: nodes.values.compactMap(\.role?.name), by: \.self).mapValues(\.count)
        let hosts = Dictionary(grouping: nodes.values.compactMap { $0.hostName?.lowercased() }, by: \.self)
        for (name, node) in nodes {
            let otherName = node.hostName.flatMap(NodeName.init(text:)).flatMap { $0 == name ? nil : $0 }
            if let otherName { misnamedHosts[otherName] = name }
            guard let role = node.role else { continue }
            let indexed = "\(role.name)-\(role.index)"
            let isAlone = sizes[role.name] == 1 && role.index == 1
            let candidates = [
                node.hostName == indexed ? nil : node.hostName, isAlone ? role.name : nil, indexed,
                otherName.map { "node_\($0.number)" },
            ]
            // Every verb takes a label, so it must not mean any other node or role.
            let label = candidates.compactMap(\.self).first { candidate in
                if candidate == role.name { return sizes[candidate] == 1 }
                return Self.canBeLabel(candidate) && sizes[candidate.lowercased()] == nil
                    && candidate != NodeName.client.text
                    && hosts[candidate.lowercased(), default: []].count == (candidate == node.hostName ? 1 : 0)
            }
            // A draft gives the service `node-2` the role `node_2`.
            entries[name] = (role.name == "node_\(name.number)" ? name.text : label ?? name.text, role.name)
        }
        self.init(entries: entries, misnamedHosts: misnamedHosts)
    }

    /// Returns whether a word is allowed as a node's label. Words such as `all`, `3` and `node-2..4` are not allowed,
    /// because they already have a meaning on the command line.
    package static func canBeLabel(_ word: String) -> Bool {
        word == "node-0" || word != "all" && word.trimmingPrefix("node-").first?.isLetter == true
    }
}
