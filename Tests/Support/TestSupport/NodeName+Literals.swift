import Supervision

/// Lets a test write a node as `3` or as `"node-3"`.
extension NodeName: ExpressibleByIntegerLiteral, ExpressibleByStringInterpolation {
    package init(integerLiteral number: Int) {
        self.init(number)
    }

    package init(stringLiteral text: String) {
        guard let name = NodeName(linkEnd: text) else { preconditionFailure("\(text) is not the name of a node") }
        self = name
    }
}

/// Lets a test write several nodes as `1...3`.
extension NodeName: Strideable {
    package func distance(to other: NodeName) -> Int { other.number - number }
    package func advanced(by count: Int) -> NodeName { NodeName(number + count) }
}
