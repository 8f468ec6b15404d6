import Basics
import ClusterConfig
import ControlAPI

/// The names under which people see the nodes of a cluster with roles: the host name that the user has chosen, or else
/// `web` or `worker-2`.
///
/// The daemon, the folders and all JSON use `node-N`. A command translates their texts just before it prints them.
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

    package func message(of event: ClusterEvent) -> String {
        guard event.kind == .faults, event.node == nil, let (verb, fault) = event.message[...].cut(at: ": ") else {
            return applied(to: event.message, at: event.time)
        }
        return "\(verb): \(applied(toFault: String(fault), at: event.time))"
    }

    /// Replaces the node numbers in a line such as `partitioned 1 | 2,3` or `1 – 2: delayed by 3 ms`.
    package func applied(toFault line: String, at time: String? = nil) -> String {
        let ends = line.prefix { $0 != ":" }
        guard !entries.isEmpty, ends.contains(where: "|–→".contains) else { return line }
        let words = ends.split(separator: " ").map { list in
            list.split(separator: ",").map { Int($0) == nil ? String($0) : label(of: "node-\($0)", at: time) }
                .joined(separator: ",")
        }
        return words.joined(separator: " ") + line[ends.endIndex...]
    }

    /// Replaces each `node-N` that is a word of its own. Paths, addresses and keys of cluster.yaml stay as they are, and
    /// so do the indented lines that quote a program's log.
    package func applied(to text: String, at time: String? = nil) -> String {
        if entries.isEmpty { return text }
        return text.split(separator: "\n", omittingEmptySubsequences: false).map { line in
            if line.hasPrefix("    ") { return String(line) }
            var result = ""
            var rest = line
            while let character = rest.first {
                let beginsWord = " (,".contains(result.last ?? " ")
                if beginsWord, let label = takeNodes(from: &rest, at: time) {
                    result += label
                } else {
                    result.append(character)
                    rest.removeFirst()
                }
            }
            return result
        }.joined(separator: "\n")
    }

    /// Removes `node-2`, `node-2 (web)` or `node-2 to node-5` from the start of a text, and returns its replacement.
    private func takeNodes(from text: inout Substring, at time: String?) -> String? {
        guard let (first, rest) = Self.node(beginning: text), let role = entries[NodeName.name(of: first)]?.role else {
            return nil
        }
        text = rest.trimmingPrefix(" (\(role))")
        guard let (last, end) = rest.behind(" to ").flatMap(Self.node), last > first + 1,
            !text.base[..<rest.startIndex].hasSuffix("from node-\(first)")
        else { return label(of: NodeName.name(of: first), at: time) }
        text = end
        return ReadableText.few((first...last).map { label(of: NodeName.name(of: $0), at: time) })
    }

    private static func node(beginning text: Substring) -> (number: Int, rest: Substring)? {
        guard let digits = text.behind("node-")?.prefix(while: \.isNumber),
            let number = NodeName.number(in: String(digits))
        else { return nil }
        let rest = text[digits.endIndex...]
        let next = rest.dropFirst(":.".contains(rest.first ?? " ") ? 1 : 0)
        return " ,;)'".contains(next.first ?? " ") && !rest.hasPrefix(": {") ? (number, rest) : nil
    }
}
