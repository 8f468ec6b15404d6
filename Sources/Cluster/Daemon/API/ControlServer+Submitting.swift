import Basics
import ClusterConfig
import ControlAPI
import JSON

extension ControlServer {
    /// Passes a transaction to a node, and answers as the node's ``Intake`` says.
    func submit(_ body: [UInt8], to name: String?, answer: @escaping (Result<Receipt, APIError>) -> Void) {
        do {
            let submission = try Submission(body)
            try recipient(name).driver.submit(submission, answer: answer)
        } catch {
            answer(.failure(error))
        }
    }

    /// Submits all lines of the body at once, so that a node stores them with one write.
    func submitBatch(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let lines = request.body[...].nonEmptyLines
        guard (1...BatchReceipt.maxLines).contains(lines.count) else {
            throw APIError(.badRequest, "the batch has \(lines.count) lines; expected 1 to \(BatchReceipt.maxLines)")
        }
        let node = request.head.query("node")
        var results = [Result<Receipt, APIError>?](repeating: nil, count: lines.count)
        var unanswered = lines.count
        for (index, line) in lines.enumerated() {
            submit(Array(line), to: node) { result in
                results[index] = result
                unanswered -= 1
                if unanswered == 0 { reply(.success(BatchReceipt(results.compactMap(\.self)).json)) }
            }
        }
    }

    /// Returns the named node, or a ready one: preferably one that tells what it has stored.
    private func recipient(_ name: String?) throws(APIError) -> Node {
        if let name {
            let named = try findNodes(name)
            let node = named.first { $0.state == .ready } ?? named[0]
            if node.planned.isJob {
                throw APIError(.conflict, "\(node.planned.nameWithRole) is a job; submit to another node")
            }
            guard node.driver.intake != .never else {
                throw APIError(
                    .conflict,
                    "\(node.name) is private, so nobody can connect to it; submit to another node"
                )
            }
            guard node.state == .ready else {
                throw APIError(.unavailable, "\(node.name) is \(node.state.rawValue), not ready")
            }
            return node
        }
        let able = parts.nodes.all.filter { $0.state == .ready }
        guard
            let node = able.first(where: { $0.driver.intake == .stores })
                ?? able.first(where: { $0.driver.intake == .receives })
        else {
            throw APIError(.unavailable, "no node is ready; check them with: supervisor status")
        }
        return node
    }
}
