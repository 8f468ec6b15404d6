import Supervision

/// The nodes that the lists in a node's files were made of.
///
/// With the same roster, a template renders differently only if somebody has edited it or cluster.yaml. That tells an edit
/// from an `add` or a `remove`.
package struct NodeRoster: Equatable, Sendable {
    /// The text lists the nodes, separated by tabs. `1-3` means node-1 to node-3, `4p` a private node, and `5=ID` a node
    /// with an id. `2-4@peer:1` means nodes of the role `peer`; each node's index is its number minus 1.
    package let text: String

    package init(text: String) {
        self.text = text
    }

    /// - Parameter nodes: ordered by number.
    package init(_ nodes: [NodeSettings]) {
        var runs: [ClosedRange<Int>] = []
        var start = 0
        for index in nodes.indices where index + 1 == nodes.count || !nodes[index + 1].continues(nodes[index]) {
            runs.append(start...index)
            start = index + 1
        }
        text = runs.map { run in
            let first = nodes[run.lowerBound]
            var entry = "\(first.name.number)" + (run.count > 1 ? "-\(nodes[run.upperBound].name.number)" : "")
            if first.isPrivateByRequest { entry += "p" }
            if let role = first.role { entry += "@\(role.name):\(first.name.number - role.index)" }
            return first.knownID.map { "\(entry)=\($0)" } ?? entry
        }
        .joined(separator: "\t")
    }

    package var names: [NodeName] { runs.flatMap(\.numbers).map { NodeName($0) } }

    /// Returns the settings that a plan gives these nodes.
    package func nodes(in plan: ClusterPlan) -> [NodeSettings] {
        runs.flatMap { run in
            run.numbers.map { number in
                let role = run.role.map { NodeRole($0.name, index: number - $0.offset) }
                var node = plan.node(NodeName(number), as: role, isPrivate: run.isPrivate)
                if let id = run.id { node.id = .known(id) }
                return node
            }
        }
    }

    private struct Run {
        let numbers: ClosedRange<Int>
        let isPrivate: Bool
        let role: (name: String, offset: Int)?
        let id: String?
    }

    /// The entries of the text, without those that are damaged.
    private var runs: [Run] {
        text.split(separator: "\t").compactMap { entry in
            let parts = entry.split(separator: "=", maxSplits: 1)
            let head = (parts.first ?? "").split { $0 == "@" || $0 == ":" }
            let isPrivate = head.first?.last == "p"
            let ends = (head.first ?? "").dropLast(isPrivate ? 1 : 0).split(separator: "-")
                .compactMap { NodeName(typed: String($0))?.number }
            guard let first = ends.min(), let last = ends.max() else { return nil }
            let offset = head.count == 3 ? Int(head[2]).flatMap { $0.magnitude < ConfigLimits.nodes ? $0 : nil } : nil
            return Run(
                numbers: first...last,
                isPrivate: isPrivate,
                role: offset.map { (String(head[1]), $0) },
                id: parts.count == 2 ? String(parts[1]) : nil
            )
        }
    }
}

extension NodeSettings {
    fileprivate var knownID: String? { if case .known(let id) = id { id } else { nil } }

    /// Returns whether this node and the previous one fit into one range of the roster, such as `1-3`.
    fileprivate func continues(_ previous: NodeSettings) -> Bool {
        name.number == previous.name.number + 1 && isPrivateByRequest == previous.isPrivateByRequest
            && role == previous.role.map { NodeRole($0.name, index: $0.index + 1) } && knownID == previous.knownID
    }
}
