import Supervision

/// Nodes that one StatefulSet runs, because they have the same settings: its pods differ only in their names.
///
/// Kubernetes names a volume after its pod, and a pod after its set. The name of a set therefore must not depend on how
/// many nodes there are: the sets get their letters in the order of their nodes, and only the first three nodes decide
/// which set has none. Each role has sets of its own, and its first one has no letter.
struct NodeSet: Sendable {
    /// How many nodes decide which set is called `node`.
    static let decidingCount = 3

    /// `node`, `node-b` and so on, with a role's name in place of `node`. The pod of node-4 is called `node-4` or `node-b-4`.
    let name: String
    /// Consecutive nodes; never empty.
    let nodes: [ExportedNode]

    /// `node-1 to node-3`, and what is special about them.
    var description: String {
        let numbers = nodes.count == 1 ? nodes[0].name : "\(nodes[0].name) to \(nodes[nodes.count - 1].name)"
        if nodes[0].isPublic { return numbers }
        return numbers + (nodes[0].isBuiltIn ? ", private: no other node can connect" : ", private")
    }

    /// Whether each node gets a Job, in place of the StatefulSet.
    var isJob: Bool { nodes[0].isJob }

    /// The name of each node's pod.
    var pods: [String] { nodes.map { "\(name)-\($0.ordinal)" } }

    /// Returns as few sets as possible.
    ///
    /// - Parameter main: the number of the node whose set is called `node`. It need not exist yet.
    static func all(of nodes: [ExportedNode], main: NodeName) -> [NodeSet] {
        let runs = runs(of: nodes)
        let mainIndex = runs.firstIndex { $0.contains { $0.settings.name == main } } ?? runs.count
        return runs.enumerated().map { index, nodes in
            if let role = nodes[0].role?.name {
                let earlier = runs[..<index].count { $0[0].role?.name == role }
                return NodeSet(name: role.asHostName + (earlier == 0 ? "" : "-\(letters(earlier))"), nodes: nodes)
            }
            // The sets before the main one begin with b, too.
            let letter = index < mainIndex ? index + 1 : index
            return NodeSet(name: index == mainIndex ? "node" : "node-\(letters(letter))", nodes: nodes)
        }
    }

    /// Returns the number of the first node in the largest set; of several, the first set counts.
    static func startOfLargest(among nodes: [ExportedNode]) -> NodeName {
        let runs = runs(of: nodes)
        let most = runs.map(\.count).max()
        return runs.first { $0.count == most }?[0].settings.name ?? .first
    }

    private static func runs(of nodes: [ExportedNode]) -> [[ExportedNode]] {
        var runs: [[ExportedNode]] = []
        for node in nodes {
            if runs.last?.last?.hasSameSettings(as: node) == true {
                runs[runs.count - 1].append(node)
            } else {
                runs.append([node])
            }
        }
        return runs
    }

    /// Returns `b` for 1, `z` for 25 and `ba` for 26.
    private static func letters(_ number: Int) -> String {
        let letter = String(UnicodeScalar(UInt8(ascii: "a") + UInt8(number % 26)))
        return number < 26 ? letter : letters(number / 26) + letter
    }
}

extension ExportedNode {
    func hasSameSettings(as other: ExportedNode) -> Bool {
        (role?.name, isBuiltIn, isPublic, command, readiness, variables)
            == (other.role?.name, other.isBuiltIn, other.isPublic, other.command, other.readiness, other.variables)
            && directory == other.directory && folderScript == other.folderScript
    }
}
