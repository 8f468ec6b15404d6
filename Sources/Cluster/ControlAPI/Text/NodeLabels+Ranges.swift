import Supervision

/// Names many nodes at once. In a cluster without roles, consecutive nodes become a range.
extension NodeLabels {
    /// Names a few nodes by ascending number. Without roles, it uses ranges such as `node-1 to node-3`.
    package func text(of nodes: [NodeName]) -> String {
        guard nodes.contains(where: { role(of: $0) != nil }) else { return NodeName.text(of: nodes) }
        return few(nodes.sorted())
    }

    /// Returns the nodes as operands of a command. A long list keeps its ranges of numbers, such as `1-3`.
    package func operands(for nodes: [NodeName]) -> String {
        NodeName.operands(for: nodes) { label(of: $0) }
    }
}

extension Sentence.StringInterpolation {
    /// Names a few nodes, as ``NodeLabels/text(of:)`` does.
    package mutating func appendInterpolation(nodes names: [NodeName]) {
        appendInterpolation(Sentence { $0.text(of: names) })
    }

    /// Names nodes as the operands of a command, as ``NodeLabels/operands(for:)`` does.
    package mutating func appendInterpolation(operands names: [NodeName]) {
        appendInterpolation(Sentence { $0.operands(for: names) })
    }
}
