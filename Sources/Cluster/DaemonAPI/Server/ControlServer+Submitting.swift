import Basics
import ControlAPI
import Daemon

extension ControlServer {
    /// Passes a transaction to a node, and answers as the node's ``Intake`` says.
    func submit(_ request: ControlRequest, _ reply: Reply) {
        deliver([request.body], for: request, waitsForRestart: false) { reply($0[0].map(\.json)) }
    }

    /// Submits all lines of the body at once, so that a node stores them with one write.
    func submitBatch(_ request: ControlRequest, _ reply: Reply) throws(APIError) {
        let lines = request.body[...].nonEmptyLines
        guard (1...BatchReceipt.maxLines).contains(lines.count) else {
            throw APIError(.badRequest, "the batch has \(lines.count) lines; expected 1 to \(BatchReceipt.maxLines)")
        }
        // A batch is usually a part of a long input, which should not fail because a node has crashed between two batches.
        deliver(lines.map(Array.init), for: request, waitsForRestart: true) { reply(BatchReceipt($0)) }
    }

    private func deliver(
        _ bodies: [[UInt8]],
        for request: ControlRequest,
        waitsForRestart: Bool,
        done: @escaping ([Result<Receipt, APIError>]) -> Void
    ) {
        let recipients = Result { () throws(APIError) in try request.query.node.map(findNodes) }
        Delivery(bodies, to: recipients, parts, done: done).begin(waitingForRestart: waitsForRestart)
    }
}
