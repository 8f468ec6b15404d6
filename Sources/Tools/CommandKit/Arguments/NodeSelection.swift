import ClusterConfig
import Supervision

/// The nodes that a command line names.
package enum NodeSelection: Equatable, Sendable {
    case all
    /// Without duplicates, in the order of the command line.
    case names([NodeName])

    package init(_ invocation: Invocation) throws(Failure) {
        try self.init(invocation.expandingRoles(in: invocation.arguments.operands), of: invocation.verb)
    }

    /// Reads operands such as `node-3`, `3`, `2-4`, `1,3` or `all`.
    package init(_ operands: [String], of verb: Verb, orClient: Bool = false) throws(Failure) {
        var (names, isAll): ([NodeName], Bool) = ([], false)
        for operand in Self.lists(in: operands) {
            let words = operand.split { $0 == "," || $0 == " " }.map(String.init)
            for word in words.isEmpty ? [operand] : words {
                if word == "all" {
                    isAll = true
                    continue
                }
                for name in try Self.names(word, of: verb, orAll: true, orClient: orClient) where !names.contains(name)
                {
                    names.append(name)
                }
            }
        }
        if isAll, names.contains(NodeName.client) {
            throw .usage("`all` cannot be combined with `client`; list the nodes, as in client,1-3", of: verb)
        }
        self = isAll ? .all : .names(names)
    }

    /// Joins the words that the shell has made of a list with spaces at its commas, such as `1, 2`.
    package static func lists(in operands: [String]) -> [String] {
        operands.reduce(into: []) { lists, word in
            if let last = lists.last, last.hasSuffix(",") || word.hasPrefix(",") {
                lists[lists.count - 1] += word
            } else {
                lists.append(word)
            }
        }
    }

    /// Returns the full name of a node typed as `node-3` or `3`.
    package static func name(_ text: String, of verb: Verb) throws(Failure) -> NodeName {
        guard let name = NodeName(typed: text) else {
            throw .usage("\"\(text)\" is not a node; expected node-3 or 3", of: verb)
        }
        return name
    }

    /// Returns the full names of one node, or of a range such as `2-4` or `node-2..node-4`.
    ///
    /// - Parameter all: whether the error mentions `all`.
    package static func names(_ text: String, of verb: Verb, orAll all: Bool = false, orClient: Bool = false)
        throws(Failure) -> [NodeName]
    {
        if orClient, text == NodeName.client.text { return [.client] }
        if let name = NodeName(typed: text) { return [name] }
        guard let ends = ends(of: text) else {
            throw .usage("\"\(text)\" is not a node; expected node-3, 3\(all ? ", 2-4 or all" : " or 2-4")", of: verb)
        }
        for end in [ends.first, ends.last] where NodeName(typed: end) == nil {
            throw .usage("\"\(text)\" names node \(end); nodes have the numbers 1 to \(ConfigLimits.nodes)", of: verb)
        }
        guard let first = NodeName(typed: ends.first), let last = NodeName(typed: ends.last), first <= last
        else { throw .usage("\"\(text)\" ends before it begins; write \(ends.last)-\(ends.first)", of: verb) }
        return (first.number...last.number).map { NodeName($0) }
    }

    /// Returns the nodes that the command line selects with a range, and does not name by themselves as well.
    package static func namesOnlyInRanges(of invocation: Invocation) throws(Failure) -> Set<NodeName> {
        var (inRanges, single) = (Set<NodeName>(), Set<NodeName>())
        for operand in try invocation.expandingRoles(in: invocation.arguments.operands) {
            for word in operand.split(whereSeparator: ", ".contains).map(String.init) where word != "all" {
                let names = try names(word, of: invocation.verb)
                if ends(of: word) == nil { single.formUnion(names) } else { inRanges.formUnion(names) }
            }
        }
        return inRanges.subtracting(single)
    }

    /// Returns the digits on both sides of a range; nil if the text is none.
    private static func ends(of text: String) -> (first: String, last: String)? {
        let rest = text.trimmingPrefix("node-")
        let first = rest.prefix(while: isDigit)
        let separated = rest[first.endIndex...]
        guard let separator = ["..", "-"].first(where: separated.hasPrefix) else { return nil }
        let last = separated.dropFirst(separator.count).trimmingPrefix("node-")
        guard !first.isEmpty, !last.isEmpty, last.allSatisfy(isDigit) else { return nil }
        return (String(first), String(last))
    }

    private static func isDigit(_ character: Character) -> Bool { ("0"..."9").contains(character) }

    /// The named nodes; nil for all.
    package var typedNames: [NodeName]? {
        if case .names(let names) = self { names } else { nil }
    }

    package func contains(_ name: NodeName) -> Bool { typedNames?.contains(name) ?? true }

    /// Returns the named nodes, whether they exist or not, or all of `nodes`.
    package func names(outOf nodes: [NodeName]) -> [NodeName] { typedNames ?? nodes }

    /// Returns the named nodes, or all nodes of the cluster.
    package func names(in client: ControlClient) throws(Failure) -> [NodeName] {
        if let typedNames { return typedNames }
        return try client.status().nodes.map(\.name)
    }
}
