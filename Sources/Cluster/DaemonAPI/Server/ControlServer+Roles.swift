import ClusterConfig
import ControlAPI
import Daemon
import JSON
import Supervision

/// Finds the nodes that a request names. A role stands for its nodes.
extension ControlServer {
    func findNodes(_ name: String) throws(APIError) -> [Node] {
        var found = parts.nodes[typed: name].map { [$0] } ?? parts.nodes.members(ofRole: name)
        if found.isEmpty {
            let labels = parts.nodes.labels
            found = parts.nodes.all.filter { labels.label(of: $0.name) == name }
        }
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

    /// Returns the nodes that a request names, and the function that takes the result of each and responds after the last.
    ///
    /// The response for a role lists the answers, or else is the first error. That for a list such as `1,3` has each
    /// node's answer or error.
    func select(_ name: String, _ reply: Reply) throws(APIError) -> (nodes: [Node], answer: NodeRequests.Answers) {
        if let node = parts.nodes[typed: name] { return ([node], { reply($1) }) }
        let isList = name.contains(",")
        let nodes = isList ? try findNodes(inList: name) : try findNodes(name)
        var results: [NodeName: Result<JSONValue, APIError>] = [:]
        let answer: NodeRequests.Answers = { node, result in
            results[node.name] = result
            guard results.count == nodes.count else { return }
            var answers: [JSONValue] = []
            for result in nodes.compactMap({ results[$0.name] }) {
                switch result {
                case .success(let document): answers.append(document)
                case .failure(let error) where isList: answers.append(reply.json(of: error))
                case .failure: return reply(result)
                }
            }
            reply(.success(["nodes": .array(answers)]))
        }
        return (nodes, answer)
    }

    private func findNodes(inList list: String) throws(APIError) -> [Node] {
        var found: [Node] = []
        for name in list.split(separator: ",", omittingEmptySubsequences: false).map(String.init) {
            guard NodeName(typed: name) != nil else {
                throw APIError(.badRequest, "\"\(name)\" in the list is not a node; expected a list such as 1,node-3")
            }
            guard let node = parts.nodes[typed: name] else { throw .noNode(name) }
            if found.contains(where: { $0 === node }) {
                throw APIError(.badRequest, "the list names \(node.name) twice")
            }
            found.append(node)
        }
        return found
    }

    /// Carries out a request for each node that it names.
    func forEach(named name: String, _ reply: Reply, perform: (Node, Reply) throws(APIError) -> Void) throws(APIError) {
        let (nodes, answer) = try select(name, reply)
        for node in nodes {
            var part = reply
            part.collect = { answer(node, $0) }
            do { try perform(node, part) } catch { part(.failure(error)) }
        }
    }
}
