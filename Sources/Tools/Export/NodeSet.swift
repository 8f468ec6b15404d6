/// Nodes that one StatefulSet runs, because they have the same settings: its pods differ only in their names.
struct NodeSet: Sendable {
    /// `node`, `node-b` and so on, with a role's name in place of `node`. The pod of node-4 is called `node-4` or `node-b-4`.
    let name: String
    /// Consecutive nodes; never empty.
    var nodes: [ExportedNode]
    /// The volume of the only node, if another set has created it.
    var claim: String?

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

    /// Returns as few sets as possible. Each node keeps its volume.
    ///
    /// If the nodes of an existing set differ now, the longest run of equal ones stays in it. Each of the others gets a set
    /// of its own, because a set can refer to an existing volume only with all of its pods.
    static func all(of nodes: [ExportedNode], keeping claims: VolumeClaims) -> [NodeSet] {
        let runs = runs(of: nodes, claims)
        var taken = Set(claims.sets.values)
        let roles = Set(nodes.map(\.baseOfSets))
        func newSet(of nodes: [ExportedNode]) -> NodeSet {
            let base = nodes[0].baseOfSets
            let lettered = (1...).lazy.map { "\(base)-\(letters($0))" }.filter { !roles.contains($0) }
            let name = taken.contains(base) ? lettered.first { !taken.contains($0) } ?? base : base
            taken.insert(name)
            return NodeSet(name: name, nodes: nodes)
        }
        return runs.flatMap { run -> [NodeSet] in
            guard let name = run.set else { return [newSet(of: run.nodes)] }
            let longest = runs.filter { $0.set == name }.max { $0.nodes.count < $1.nodes.count }
            if longest?.nodes[0].name == run.nodes[0].name { return [NodeSet(name: name, nodes: run.nodes)] }
            return run.nodes.map { node in
                guard claims.sets[node.name] != nil else { return newSet(of: [node]) }
                return NodeSet(name: "\(name)-n\(node.ordinal)", nodes: [node], claim: "data-\(name)-\(node.ordinal)")
            }
        }
    }

    /// Groups consecutive nodes that have the same settings, and no volumes from different sets.
    private static func runs(of nodes: [ExportedNode], _ claims: VolumeClaims) -> [(
        set: String?, nodes: [ExportedNode]
    )] {
        var runs: [(set: String?, nodes: [ExportedNode])] = []
        for node in nodes {
            let set = node.isJob ? nil : claims.sets[node.name]
            if let last = runs.last, last.nodes[0].hasSameSettings(as: node), (last.set ?? set) == (set ?? last.set) {
                runs[runs.count - 1] = (last.set ?? set, last.nodes + [node])
            } else {
                runs.append((set, [node]))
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
    /// The name of the first set of the node's role.
    var baseOfSets: String { role?.name.asHostName ?? "node" }

    func hasSameSettings(as other: ExportedNode) -> Bool {
        (role?.name, isBuiltIn, isPublic, command, readiness, variables)
            == (other.role?.name, other.isBuiltIn, other.isPublic, other.command, other.readiness, other.variables)
            && directory == other.directory && fillCommand == other.fillCommand
    }
}
