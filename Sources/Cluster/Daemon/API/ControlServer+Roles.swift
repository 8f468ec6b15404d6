import ClusterConfig
import ControlAPI
import JSON

/// Finds the nodes that a request names. A role stands for its nodes.
extension ControlServer {
    func findNodes(_ name: String) throws(APIError) -> [Node] {
        let found = parts.nodes[name].map { [$0] } ?? parts.nodes.members(ofRole: name)
        guard found.isEmpty else { return found }
        throw parts.plan.roleNames.contains(name)
            ? APIError(.nodeNotFound, "the role \(name) has no nodes") : .noNode(name)
    }

    /// - Throws: also for a role with several nodes.
    func findNode(_ name: String) throws(APIError) -> Node {
        let found = try findNodes(name)
        guard found.count == 1 else { throw needOfNode(inPlaceOf: name, found) }
        return found[0]
    }

    func needOfNode(inPlaceOf role: String, _ nodes: [Node]) -> APIError {
        APIError(
            .badRequest,
            "\(role) is the role of \(NodeName.text(of: nodes.map(\.name))); this request takes one node by its name"
        )
    }

    /// Carries out a request for a node, or for each node of a role. The response for a role comes when all are done, and
    /// lists their answers, or else is the first error.
    func forEach(named name: String, _ reply: Reply, perform: (Node, Reply) throws(APIError) -> Void) throws(APIError) {
        if let node = parts.nodes[name] { return try perform(node, reply) }
        let nodes = try findNodes(name)
        var results = [Result<JSONValue, APIError>?](repeating: nil, count: nodes.count)
        for (index, node) in nodes.enumerated() {
            var part = reply
            part.collect = { result in
                results[index] = result
                guard !results.contains(where: { $0 == nil }) else { return }
                reply(
                    Result { () throws(APIError) in
                        [
                            "nodes": .array(
                                try results.compactMap(\.self).map { result throws(APIError) in try result.get() }
                            )
                        ]
                    }
                )
            }
            do { try perform(node, part) } catch { part(.failure(error)) }
        }
    }
}
